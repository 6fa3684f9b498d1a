package commands

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// withNearest adds to the error about an unknown metric which one may be meant.
func (s *session) withNearest(ctx context.Context, name string, err error) error {
	if fault.KindOf(err) != fault.NotFound {
		return err
	}
	if strings.ContainsAny(name, "({[") {
		if _, wrong := parser.NewParser(parser.Options{}).ParseExpr(name); wrong == nil {
			return fault.New(fault.NotFound, "metric_not_found", "there is no metric "+strconv.Quote(name)+"; `raftmetrics promql` answers expressions")
		}
	}
	names, failed := s.metricNames(ctx)
	near := nearest(name, names)
	if failed != nil || near == "" {
		return err
	}
	e := fault.From(err)
	return fault.New(e.Kind(), e.Code(), "there is no metric "+strconv.Quote(name)+"; the nearest is "+near)
}

// unknownMetric says which metric of an expression there is not, and which one may be meant; "" if there are all.
func (s *session) unknownMetric(ctx context.Context, expression string) (reason string) {
	parsed, err := parser.NewParser(parser.Options{}).ParseExpr(expression)
	names, failed := s.metricNames(ctx)
	if err != nil || failed != nil || len(names) >= listedMax {
		return ""
	}
	parser.Inspect(parsed, func(node parser.Node, _ []parser.Node) error {
		selector, is := node.(*parser.VectorSelector)
		if !is || selector.Name == "" || slices.Contains(names, selector.Name) {
			return nil
		}
		reason = ": there is no metric " + selector.Name
		if near := nearest(selector.Name, names); near != "" {
			reason += "; the nearest is " + near
		}
		return nil
	})
	return reason
}

// lookback is how old a value may be to count as the present one in PromQL.
const lookback = 5 * time.Minute

// oldMetric says which metric of an expression about now has no value of the last minutes; "" if all have one, or are asked for others.
func (s *session) oldMetric(ctx context.Context, expression string) (reason string) {
	parsed, err := parser.NewParser(parser.Options{}).ParseExpr(expression)
	if err != nil {
		return ""
	}
	now, err := s.now(ctx)
	if err != nil {
		return ""
	}
	parser.Inspect(parsed, func(node parser.Node, path []parser.Node) error {
		selector, is := node.(*parser.VectorSelector)
		if !is || reason != "" || selector.Name == "" || selector.OriginalOffset != 0 || selector.Timestamp != nil || selector.StartOrEnd != 0 {
			return nil
		}
		if len(path) > 0 {
			if _, ranged := path[len(path)-1].(*parser.MatrixSelector); ranged {
				return nil
			}
		}
		last, err := ask[sample](ctx, s, client.Request{Path: "/metrics/" + url.PathEscape(selector.Name)})
		if at, wrong := time.Parse(time.RFC3339, last.Timestamp); err == nil && wrong == nil && now.Sub(at) > lookback {
			reason = ": the newest sample of " + selector.Name + " is of " + last.Timestamp + ", and PromQL looks back 5 minutes; --since or --time asks for earlier ones"
		}
		return nil
	})
	return reason
}

// explain says which tags and values in a question no series has, if the answer lacks something for that reason.
func (s *session) explain(ctx context.Context, query url.Values, a aggregateResponse) {
	by := groupKeys(query)
	if !a.isEmpty() && !slices.ContainsFunc(by, func(key string) bool { return !a.hasTag(key) }) {
		return
	}
	list := func(what, key string) (listing, error) {
		return ask[listing](ctx, s, client.Request{Path: "/series", Query: url.Values{
			"metric": {query.Get("metric")}, "list": {what}, "key": {key}, "limit": {strconv.Itoa(listedMax)},
		}})
	}
	found, err := list("tag_keys", "")
	if err != nil || found.Truncated {
		return // the answer itself is right
	}
	noted := false
	note := func(what, given string, names []string) {
		noted = true
		if near := nearest(given, names); near != "" {
			s.note("no series of %s has the %s; the nearest is %s", query.Get("metric"), what, near)
			return
		}
		s.note("no series of %s has the %s", query.Get("metric"), what)
	}
	for _, name := range sortedKeys(query) {
		key, is := strings.CutPrefix(name, "tag.")
		if !is {
			continue
		}
		if !slices.Contains(found.TagKeys, key) {
			by = append(by, key)
			continue
		}
		values, err := list("tag_values", key)
		for _, value := range query[name] {
			if err == nil && !values.Truncated && !slices.Contains(values.TagValues, value) {
				note("tag "+key+"="+value, value, values.TagValues)
			}
		}
	}
	for _, key := range by {
		if !slices.Contains(found.TagKeys, key) {
			note("tag "+key, key, found.TagKeys)
		}
	}
	if metric := query.Get("metric"); !noted && a.isEmpty() && (query.Has("from") || query.Has("to")) {
		if last, err := ask[sample](ctx, s, client.Request{Path: "/metrics/" + url.PathEscape(metric)}); err == nil {
			s.note("no such samples in this time; the newest of %s is of %s", metric, last.Timestamp)
		}
	}
}

// isEmpty reports whether the answer is made of no samples.
func (a aggregateResponse) isEmpty() bool {
	return !slices.ContainsFunc(a.all(), func(g groupResponse) bool {
		if len(g.Windows) > 0 {
			return true
		}
		for _, v := range g.Aggregations {
			if v != nil && *v != 0 {
				return true
			}
		}
		return false
	})
}

// hasTag reports whether a group has a value of a tag.
func (a aggregateResponse) hasTag(key string) bool {
	return slices.ContainsFunc(a.all(), func(g groupResponse) bool { return g.Tags[key] != "" })
}

// nearest returns the name that takes the fewest changes of single characters to become text, or "" if all take many.
func nearest(text string, names []string) (near string) {
	least := max(2, len(text)/3) + 1
	for _, name := range names {
		if n := changes(strings.ToLower(text), strings.ToLower(name)); n < least {
			near, least = name, n
		}
	}
	return near
}

// changes returns how many bytes must be added, removed or replaced to make b of a.
func changes(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			change := diagonal
			if a[i] != b[j] {
				change++
			}
			diagonal = row[j+1]
			row[j+1] = min(change, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
