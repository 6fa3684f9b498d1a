package query

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/spelling"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// tagCheckTimeout bounds the search for a tag, which may wait for an archive that the query itself did not need.
	tagCheckTimeout = 3 * time.Second
	// knownTagsMax bounds the entries of knownTags.
	knownTagsMax = 4096
)

// checkTags reports the tags that a request names and that no series of its metric has, as req.UnknownTags asks.
func (s *Service) checkTags(ctx context.Context, req *inbound.AggregateRequest, result *aggregate.Result) error {
	name := req.Query.Metric()
	// What is known of all series must not reach a caller who may read only some.
	seesAll := readsAllSeries(ctx)
	doubted := slices.DeleteFunc(unprovenTags(&req.Request, result), func(key string) bool {
		return seesAll && s.knownTags.has(name, key)
	})
	if len(doubted) == 0 {
		return nil
	}
	// Such a caller cannot tell a typo from a tag that only other series have, as error_type before a first error.
	rejects := req.UnknownTags == aggregate.RejectUnknownTags && seesAll
	keys, isComplete := s.tagKeys(ctx, req, doubted)
	for _, key := range doubted {
		switch {
		case slices.Contains(keys, key):
			s.knownTags.add(name, key)
		case !isComplete: // The result is right as it was asked for, so it need not fail.
			result.Warnings = append(
				result.Warnings,
				fmt.Sprintf("could not check whether %s has the tag %s", name, key),
			)
		case rejects && slices.Contains(req.Of, key):
			return fault.New(fault.Invalid, "unknown_tag", "of: "+describeUnknownTag(name, key, keys))
		case rejects && isCompared(req.Conditions, key):
			return fault.New(fault.Invalid, "unknown_tag", "where: "+describeUnknownTag(name, key, keys))
		default:
			result.Warnings = append(result.Warnings, describeUnknownTag(name, key, keys))
		}
	}
	return nil
}

func readsAllSeries(ctx context.Context) bool {
	permission, err := inbound.PermissionOf(ctx)
	return err == nil && permission.Reads.IsAll()
}

// unprovenTags returns the tags of a request, except those that a series must have had to be in the result.
func unprovenTags(req *aggregate.Request, result *aggregate.Result) []string {
	keys := slices.Clone(req.Of)
	matchers := req.Query.Matchers()
	for i, m := range matchers.List() {
		if !result.HasPassed || matchers.MatchValue(i, "", false) {
			keys = append(keys, m.Key)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func isCompared(conditions []metric.Matcher, key string) bool {
	return slices.ContainsFunc(conditions, func(m metric.Matcher) bool { return m.Key == key })
}

// tagKeys lists the tags of a request's metric. It reads ended series and the archive only if the active series lack a
// wanted one. isComplete is false if that fails.
func (s *Service) tagKeys(
	ctx context.Context, req *inbound.AggregateRequest, wanted []string,
) (keys []string, isComplete bool) {
	ctx, cancel := context.WithTimeout(ctx, tagCheckTimeout)
	defer cancel()
	for _, active := range []bool{true, false} {
		listing, err := metric.NewListing(metric.ListingSpec{
			Kind: metric.ListTagKeys, Metric: req.Query.Metric(), Active: active,
		})
		if err != nil {
			return keys, false
		}
		listed, err := read(ctx, s, req.Requirement, reads.List{Listing: listing})
		if err != nil {
			return keys, false
		}
		keys = listed
		if !slices.ContainsFunc(wanted, func(key string) bool { return !slices.Contains(keys, key) }) {
			break
		}
	}
	return keys, len(keys) <= metric.ListingDefault
}

func describeUnknownTag(name metric.Metric, key string, keys []string) string {
	text := fmt.Sprintf("no series of %s has the tag %s", name, key)
	if key == "value" {
		return text + "; to compare the value of samples, write value==5 or value>5 in where"
	}
	if near := spelling.Suggest(key, append(slices.Clip(keys), "value")); near != "" {
		return text + "; the nearest is " + near
	}
	return text
}

// knownTags remembers tags that metrics were found to have, so that repeated queries list nothing. If such a tag is
// deleted later, a query misses its warning, but not its result.
type knownTags struct {
	mu struct {
		sync.Mutex
		found map[knownTag]bool
	}
}

type knownTag struct{ metric, key string }

func (k *knownTags) has(name metric.Metric, key string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.mu.found[knownTag{metric: name.String(), key: key}]
}

func (k *knownTags) add(name metric.Metric, key string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.mu.found == nil || len(k.mu.found) >= knownTagsMax {
		k.mu.found = map[knownTag]bool{}
	}
	k.mu.found[knownTag{metric: strings.Clone(name.String()), key: strings.Clone(key)}] = true
}
