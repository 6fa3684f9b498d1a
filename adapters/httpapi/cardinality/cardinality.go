// Package cardinality counts the distinct values of tags across shards, for the native API and that of Prometheus.
package cardinality

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// TagsMax is how many tags a request counts the values of. Each takes a listing.
const TagsMax = 256

// Tag is a tag key with its cardinality.
type Tag struct {
	Key    string `json:"tag"`
	Values int    `json:"values"`
	// Exact is false if Values is a lower bound, as it is beyond metric.ListingMax.
	Exact bool `json:"exact"`
	// ValuesPerShard is the most values in the index of one shard. It is known only across all metrics.
	ValuesPerShard *int `json:"values_per_shard,omitempty"`
}

// Counter counts for one request.
type Counter struct {
	Queries     inbound.Queries
	Requirement consistency.Requirement
}

// List returns a listing. Its memory is accounted for until ctx ends.
func (c Counter) List(ctx context.Context, spec metric.ListingSpec) (inbound.Listed, error) {
	listing, err := metric.NewListing(spec)
	if err != nil {
		return inbound.Listed{}, err
	}
	return c.Queries.ListSeries(ctx, inbound.ListRequest{Listing: listing, Requirement: c.Requirement})
}

// Top returns the tags of the series that of selects, those with the most values first. It counts as many as of.Limit,
// or TagsMax if that is more: across all metrics, those with the most values in one shard. truncated reports that there
// are others.
func (c Counter) Top(ctx context.Context, of metric.ListingSpec) (tags []Tag, truncated bool, err error) {
	of.Limit = max(of.Limit, TagsMax)
	if tags, truncated, err = c.keys(ctx, of); err != nil {
		return nil, false, err
	}
	if err := c.countAll(ctx, of, tags); err != nil {
		return nil, false, err
	}
	tags = slices.DeleteFunc(tags, func(t Tag) bool { return t.Values == 0 }) // only other series have them
	slices.SortStableFunc(tags, func(a, b Tag) int { return cmp.Compare(b.Values, a.Values) })
	return tags, truncated, nil
}

// keys returns of.Limit tags, with lower bounds for their values.
func (c Counter) keys(ctx context.Context, of metric.ListingSpec) (tags []Tag, truncated bool, err error) {
	of.Kind = metric.ListTagKeys
	if of.Metric.IsZero() {
		of.Kind = metric.RankTags
	}
	listed, err := c.List(ctx, of)
	if err != nil {
		return nil, false, err
	}
	tags = make([]Tag, len(listed.Items))
	for i, item := range listed.Items {
		tags[i].Key = item
		if of.Kind == metric.RankTags {
			ranked := metric.ParseRanked(item)
			tags[i] = Tag{Key: ranked.Name, Values: ranked.Count, ValuesPerShard: &ranked.Count}
		}
	}
	return tags, listed.Truncated, nil
}

func (c Counter) countAll(ctx context.Context, of metric.ListingSpec, tags []Tag) error {
	for i := range tags {
		if err := c.count(ctx, of, &tags[i]); err != nil {
			return err
		}
	}
	return nil
}

// count lists the values of a tag. Shards may share values, so their counts do not add up.
func (c Counter) count(ctx context.Context, of metric.ListingSpec, tag *Tag) error {
	ctx, release := context.WithCancel(ctx) // Canceling releases the items' memory.
	defer release()
	of.Kind, of.Key, of.Limit = metric.ListTagValues, tag.Key, metric.ListingMax
	listed, err := c.List(ctx, of)
	tag.Values, tag.Exact = len(listed.Items), !listed.Truncated
	return err
}
