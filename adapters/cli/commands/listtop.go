package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// topDefault is the default number of ranked tags, the same as the server's.
const topDefault = 20

// listTop prints the metrics with most series, or the tags with most values.
func (o *listOptions) listTop(ctx context.Context, s *session, what string) error {
	ofMetric := s.isSet("metric")
	switch {
	case s.isSet("key"):
		return listTopValues(ctx, s)
	case what == "series":
		return fault.Field("--top", "is given for series", "metrics or tags")
	case ofMetric && what == "tags":
		return o.listTopOf(ctx, s)
	case ofMetric:
		return fault.Field("--metric", "is given with --top", "ls tags --top --metric NAME")
	}
	query := url.Values{"by": {strings.TrimSuffix(what, "s")}}
	s.forward(query, "limit")
	type ranking struct {
		Metrics []struct {
			Name   string `json:"metric_name"`
			Series int    `json:"series"`
		} `json:"metrics"`
		Tags []struct {
			Key      string `json:"tag"`
			PerShard int    `json:"values_per_shard"`
			Values   int    `json:"values"`
			Exact    bool   `json:"exact"`
		} `json:"tags"`
	}
	_, err := fetchAndPrint(ctx, s, client.Request{Path: "/series/top", Query: query}, func(r ranking) *show.Table {
		if what == "tags" {
			t := &show.Table{Columns: []string{"tag", "values_per_shard", "values"}}
			for _, tag := range r.Tags {
				t.Add(tag.Key, tag.PerShard, tag.Values)
				if !tag.Exact {
					s.notef("The tag %q has at least %d values.", tag.Key, tag.Values)
				}
			}
			return t
		}
		t := &show.Table{Columns: []string{"metric", "series"}}
		for _, m := range r.Metrics {
			t.Add(m.Name, m.Series)
		}
		return t
	})
	return err
}

// listTopValues prints the values of a tag with the most series.
func listTopValues(ctx context.Context, s *session) error {
	query := url.Values{"by": {"value"}}
	s.forward(query, "key", "metric", "limit")
	type ranking struct {
		Values []struct {
			Value  string
			Series int
		}
		Exact bool
	}
	_, err := fetchAndPrint(ctx, s, client.Request{Path: "/series/top", Query: query}, func(r ranking) *show.Table {
		t := &show.Table{Columns: []string{"value", "series"}}
		for _, v := range r.Values {
			t.Add(v.Value, v.Series)
		}
		if !r.Exact {
			s.notef("The tag has so many values that these counts are lower bounds.")
		}
		return t
	})
	return err
}

// topTag is a tag of one metric with its cardinality, counted up to listedMax.
type topTag struct {
	Key    string `json:"tag"`
	Values int    `json:"values"`
}

// listTopOf prints the tags of one metric with the most values. It lists the values of each tag, which also works
// with a token that may read only some series.
func (o *listOptions) listTopOf(ctx context.Context, s *session) error {
	limit := topDefault
	if s.isSet("limit") {
		var err error
		if limit, err = strconv.Atoi(o.limit); err != nil || limit < 1 {
			return fault.Field("--limit", "is "+strconv.Quote(o.limit), "a number from 1 on")
		}
	}
	if _, err := s.outputFormat(); err != nil {
		return err
	}
	keys, err := fetchJSON[listing](ctx, s,
		client.Request{Path: "/series", Query: url.Values{"metric": {o.metric}, "list": {"tag_keys"}}})
	if err != nil {
		return err
	}
	tags := make([]topTag, 0, len(keys.TagKeys))
	for _, key := range keys.TagKeys {
		values, err := fetchJSON[listing](ctx, s, client.Request{Path: "/series", Query: url.Values{
			"metric": {o.metric}, "list": {"tag_values"}, "key": {key}, "limit": {strconv.Itoa(listedMax)},
		}})
		if err != nil {
			return err
		}
		tags = append(tags, topTag{Key: key, Values: len(values.TagValues)})
	}
	slices.SortStableFunc(tags, func(a, b topTag) int { return cmp.Compare(b.Values, a.Values) })
	tags = tags[:min(len(tags), limit)]
	text, err := json.Marshal(map[string][]topTag{"tags": tags})
	if err != nil {
		return err
	}
	return s.print(append(text, '\n'), func() *show.Table {
		t := &show.Table{Columns: []string{"tag", "values"}}
		for _, tag := range tags {
			t.Add(tag.Key, tag.Values)
		}
		return t
	})
}
