package commands

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

var listedMax = 100_000 // the server's limit per listing; tests lower it

// listing is the response to GET /series, with one of the lists set.
type listing struct {
	Metrics   []string `json:"metrics"`
	TagKeys   []string `json:"tag_keys"`
	TagValues []string `json:"tag_values"`
	Series    []struct {
		Metric string            `json:"metric_name"`
		Tags   map[string]string `json:"tags"`
	} `json:"series"`
	Truncated bool `json:"truncated"`
}

// metricNames returns the names of the first listedMax metrics.
func (s *session) metricNames(ctx context.Context) ([]string, error) {
	return s.metricNamesFrom(ctx, "")
}

// metricNamesFrom may omit the metrics that end before a time, so that recent days need no archive.
func (s *session) metricNamesFrom(ctx context.Context, from string) ([]string, error) {
	found, err := s.listFrom(ctx, url.Values{"list": {"metrics"}, "limit": {strconv.Itoa(listedMax)}}, from)
	return found.Metrics, err
}

// listFrom adds a start, unless it is empty, to a listing.
func (s *session) listFrom(ctx context.Context, query url.Values, from string) (listing, error) {
	if from != "" {
		query.Set("from", from)
	}
	return fetchJSON[listing](ctx, s, client.Request{Path: "/series", Query: query})
}

// allMetricNames is metricNamesFrom for any number of metrics.
func (s *session) allMetricNames(ctx context.Context, from string) ([]string, error) {
	names, err := s.metricNamesFrom(ctx, from)
	for more := len(names) >= listedMax; more && err == nil; {
		last := names[len(names)-1]
		selector := "{__name__=~" + strconv.Quote(patternAfter(last)) + "}"
		var found struct{ Data, Warnings []string }
		found, err = fetchJSON[struct{ Data, Warnings []string }](ctx, s,
			client.Request{Path: "/api/v1/label/__name__/values", Query: url.Values{"match[]": {selector}}})
		known := len(names)
		for _, name := range found.Data {
			if name > last {
				names = append(names, name)
			}
		}
		more = len(found.Data) >= listedMax || len(found.Warnings) > 0
		if more && len(names) == known && err == nil {
			err = fault.Newf(fault.Unprocessable, "too_many_metrics",
				"more than %d metrics have names that begin like %q; export them one by one", listedMax, last)
		}
	}
	return names, err
}

// patternAfter returns a regular expression for the names that sort after name. For a long name it may also match some
// before it.
func patternAfter(name string) string {
	const bytesMax = 900 // servers accept 1000
	pattern, end := "(?s:", ")"
	for _, r := range name {
		if len(pattern)+len(end) > bytesMax {
			return pattern + ".*" + end
		}
		one := fmt.Sprintf(`\x{%x}`, r)
		if r < 0x80 && (unicode.IsLetter(r) || unicode.IsDigit(r) || r == '_') {
			one = string(r)
		}
		pattern += `[^\x00-` + one + `].*|` + one + "(?:"
		end += ")"
	}
	return pattern + ".+" + end
}

// completeTagKeys completes tag keys, restricted to the metric in the first argument if there is one.
func (c *factory) completeTagKeys() cobra.CompletionFunc {
	return c.completeFromServer(func(ctx context.Context, s *session, _ string) ([]string, error) {
		query := url.Values{"list": {"tag_keys"}}
		if len(s.args) > 0 {
			query.Set("metric", s.args[0])
		}
		found, err := fetchJSON[listing](ctx, s, client.Request{Path: "/series", Query: query})
		return found.TagKeys, err
	})
}

// completeTags completes key=value.
func (c *factory) completeTags() cobra.CompletionFunc {
	keys := c.completeTagKeys()
	values := c.completeFromServer(func(ctx context.Context, s *session, typed string) ([]string, error) {
		key, _, _ := strings.Cut(typed, "=")
		query := url.Values{"list": {"tag_values"}, "key": {key}}
		if len(s.args) > 0 {
			query.Set("metric", s.args[0])
		}
		found, err := fetchJSON[listing](ctx, s, client.Request{Path: "/series", Query: query})
		for i := range found.TagValues {
			found.TagValues[i] = key + "=" + found.TagValues[i]
		}
		return found.TagValues, err
	})
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if strings.Contains(prefix, "=") {
			return values(cmd, args, prefix)
		}
		words, directive := keys(cmd, args, prefix)
		for i := range words {
			words[i] += "="
			directive |= cobra.ShellCompDirectiveNoSpace // the value follows
		}
		return words, directive
	}
}

type listOptions struct {
	metric, limit string
	top           bool
}

func (c *factory) list() *cobra.Command {
	var o listOptions
	cmd := &cobra.Command{
		Use: "ls [metrics|tags|series]", Aliases: []string{"list"}, Short: "list metrics, tags or series",
		ValidArgsFunction: cli.CompleteValues("metrics", "tags", "series"),
	}
	cmd.Flags().StringVar(&o.metric, "metric", "", "only the tags or series of the metric with this `name`")
	cmd.Flags().String("key", "", "list the values of the tag with this `key`")
	cmd.Flags().BoolVar(&o.top, "top", false,
		"rank metrics, or the values of --key, by their number of series; rank tags by their number of values")
	cmd.Flags().StringVar(&o.limit, "limit", "", "maximum `number` of results; default: 1000, or 20 with --top")
	cmd.Flags().StringVar(&c.flags.from, "from", "", "list only what has samples from this `time` on, such as -7d")
	c.addZoneFlag(cmd, "--from")
	cli.CompleteFlag(cmd, "metric", c.completeMetrics())
	cli.CompleteFlag(cmd, "key", c.completeTagKeys())
	return c.tableCommand(cmd, o.run)
}

func (o *listOptions) run(ctx context.Context, s *session) error {
	what := "metrics"
	if len(s.args) > 0 {
		what = s.args[0]
	}
	if what != "metrics" && what != "tags" && what != "series" {
		return fault.Field("the argument", "is "+strconv.Quote(what), "metrics, tags or series")
	}
	if o.top && s.isSet("from") {
		return fault.Field("--from", "does not go with --top, which counts active series", "one of them")
	}
	if o.top {
		return o.listTop(ctx, s, what)
	}
	query := url.Values{}
	s.forward(query, "metric", "limit", "key")
	if s.isSet("from") {
		at, err := s.parseTime(ctx, "from", s.flags.from)
		if err != nil {
			return err
		}
		query.Set("from", at.String())
	}
	list := map[string]string{"metrics": "metrics", "tags": "tag_keys", "series": "series"}[what]
	if query.Has("key") {
		list = "tag_values"
	}
	query.Set("list", list)
	found, err := fetchAndPrint(ctx, s, client.Request{Path: "/series", Query: query}, func(l listing) *show.Table {
		t := &show.Table{Columns: []string{strings.TrimSuffix(list, "s")}}
		for _, names := range [][]string{l.Metrics, l.TagKeys, l.TagValues} {
			for _, name := range names {
				t.Add(name)
			}
		}
		if list == "series" {
			return seriesTable(l)
		}
		return t
	})
	if err == nil && found.Truncated {
		s.notef("there are more; see --limit")
	}
	return err
}

// seriesTable has a column for each tag.
func seriesTable(l listing) *show.Table {
	keys := map[string]bool{}
	for _, series := range l.Series {
		for key := range series.Tags {
			keys[key] = true
		}
	}
	sorted := sortedKeys(keys)
	t := &show.Table{Columns: append([]string{"metric"}, sorted...)}
	for _, series := range l.Series {
		row := []any{series.Metric}
		for _, key := range sorted {
			row = append(row, series.Tags[key])
		}
		t.Add(row...)
	}
	return t
}
