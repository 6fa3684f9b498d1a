package commands

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// countForDeletion counts the samples of a metric. The query rejects an unknown metric, and gives a lower bound where
// the dry run is not allowed. Only the dry run counts native histograms, and works without the archive's store.
func (s *session) countForDeletion(ctx context.Context, name string, times url.Values) (n int, exact bool, err error) {
	brief, cancel := context.WithTimeout(ctx, client.PreviewWait)
	defer cancel()
	n, err = s.CountSamples(brief, name, times)
	if err != nil && fault.KindOf(err).IsPermanent() {
		return 0, false, err
	}
	preview, errPreview := s.PreviewDeletion(ctx, client.MetricDeletion(name, times))
	if errPreview != nil && fault.From(errPreview).Code() == client.CodeBadResponse {
		return 0, false, errPreview
	}
	if errPreview != nil {
		return n, false, err
	}
	return preview.Selectors[0].Samples, preview.Selectors[0].Exact, nil
}

func (s *session) confirmDeletion(ctx context.Context, samples int, counted bool) error {
	if samples == 0 {
		s.notef("A deletion also applies to what is not counted: stale markers and a detached archive.")
	}
	if !counted {
		s.notef("The count is incomplete, as when a day is damaged or the archive cannot be read. " +
			"Uncounted samples are deleted too, however many they are.")
	}
	return s.confirm(ctx, "Delete them? This cannot be undone.")
}

// removeSeries deletes the series that --tag selects, in the range that times has as from and to; or only the
// event with its id.
func (s *session) removeSeries(ctx context.Context, times url.Values) error {
	req, err := s.seriesDeletion(times)
	if err != nil {
		return err
	}
	preview, err := s.PreviewDeletion(ctx, req)
	if err != nil {
		return err
	}
	found := preview.Selectors[0]
	selector := show.Plain(found.Selector)
	if times.Has("id") {
		selector += " with the ID " + show.Plain(times.Get("id"))
	}
	span := "from " + cmp.Or(preview.From, "the oldest") + " to " + cmp.Or(preview.To, "the newest")
	isEmpty := found.Series == 0 && found.Exact
	const nothing = "%s has no series %s; nothing was deleted"
	if isEmpty && !s.canConfirm() {
		return s.outf(nothing, selector, span)
	}
	s.notef("%s has %s in %d series %s.", selector, countOf(found.Samples, found.Exact), found.Series, span)
	const shownMax = 20
	for _, m := range found.Metrics[:min(len(found.Metrics), shownMax)] {
		s.notef("  %s: %s in %d series", show.Plain(m.Name), plural(m.Samples, "sample"), m.Series)
	}
	if len(found.Metrics) > shownMax {
		s.notef("  and %s", plural(len(found.Metrics)-shownMax, "other metric"))
	}
	if err := s.confirmDeletion(ctx, found.Samples, found.Exact); err != nil {
		return err
	}
	deleted, err := s.sendDeletion(ctx, req, found.Samples)
	if isEmpty && (deleted == plural(0, "sample") || client.IsAbsent(err)) {
		return s.outf(nothing, selector, span)
	}
	if err != nil {
		return err
	}
	return s.outf("deleted %s of %s %s", deleted, selector, span)
}

// seriesDeletion returns the request of removeSeries. Only the API of Prometheus deletes from all metrics.
func (s *session) seriesDeletion(times url.Values) (client.Request, error) {
	tags := url.Values{}
	if err := s.addTags(tags); err != nil {
		return client.Request{}, err
	}
	if len(s.args) > 0 {
		maps.Copy(tags, times)
		return client.MetricDeletion(s.args[0], tags), nil
	}
	var list []metric.Matcher
	for name, values := range tags {
		key := strings.TrimPrefix(name, "tag.")
		list = append(list, metric.Matcher{Key: key, Op: metric.MatchAnyOf, Values: values, Field: "--tag " + key})
	}
	matchers, err := metric.NewSelection(list)
	query := url.Values{
		"match[]": {metric.Selector{Matchers: matchers}.String()}, "start": times["from"], "end": times["to"],
	}
	return client.Request{Method: http.MethodPost, Path: "/api/v1/admin/tsdb/delete_series", Query: query}, err
}
