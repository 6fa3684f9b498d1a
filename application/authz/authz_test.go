package authz_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/authz"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// catalog lists series as storage does.
type catalog []string

func (c catalog) ListSeries(_ context.Context, req inbound.ListRequest) (inbound.Listed, error) {
	l := req.Listing
	var items []string
	for _, key := range c {
		s, err := metric.ParseSeriesKey(key)
		if err != nil {
			return inbound.Listed{}, err
		}
		if !l.Covers(s.Name()) || !l.Matchers().Match(s.Tags()) {
			continue
		}
		if l.Kind() == metric.ListMetrics {
			key = s.Name().String()
		}
		items = append(items, key)
	}
	items = l.Merge([][]string{nil, items})
	return inbound.Listed{Items: items[:min(len(items), l.Limit())], Truncated: len(items) > l.Limit()}, nil
}

// counted counts the listings that are requested.
type counted struct {
	inbound.Queries
	catalog

	asked int
}

func (c *counted) ListSeries(ctx context.Context, req inbound.ListRequest) (inbound.Listed, error) {
	c.asked++
	return c.catalog.ListSeries(ctx, req)
}

func part(t *testing.T, list ...metric.Matcher) metric.Part {
	t.Helper()
	p, err := metric.NewPart(list)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestListingsByName lists all metrics for a caller who may read some of them by name. Each listing queries the cluster
// once.
func TestListingsByName(t *testing.T) {
	stored := &counted{catalog: catalog{`app_a{x="1"}`, `app_a{x="2"}`, `app_b`, `db{x="1"}`}}
	upgraded := true
	q := authz.NewQueries(stored, states.Gate(cluster.ListedNames, func() bool { return upgraded }))
	reads := part(t, metric.Matcher{Key: metric.NameKey, Op: metric.MatchPattern, Values: []string{"app_.*"}})
	ctx := inbound.WithPermission(t.Context(), inbound.Permission{Reads: reads})
	f := func(kind metric.ListingKind, limit int, truncated bool, want ...string) {
		t.Helper()
		listing, err := metric.NewListing(metric.ListingSpec{Kind: kind, Limit: limit})
		if err != nil {
			t.Fatal(err)
		}
		got, err := q.ListSeries(ctx, inbound.ListRequest{Listing: listing})
		if err != nil || got.Truncated != truncated || !slices.Equal(got.Items, want) {
			t.Errorf("%v, %v, want %q truncated=%v", got, err, want, truncated)
		}
	}
	f(metric.ListMetrics, 9, false, "app_a", "app_b")
	f(metric.ListMetrics, 1, true, "app_a")
	f(metric.ListSeries, 9, false, `app_a{x="1"}`, `app_a{x="2"}`, "app_b")
	f(metric.ListSeries, 2, true, `app_a{x="1"}`, `app_a{x="2"}`)
	if stored.asked != 4 {
		t.Errorf("4 lists asked the cluster %d times", stored.asked)
	}
	upgraded = false
	all, err := metric.NewListing(metric.ListingSpec{Kind: metric.ListTagKeys})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := q.ListSeries(ctx, inbound.ListRequest{Listing: all}); fault.From(err).Code() != "format_level" || stored.asked != 4 {
		t.Errorf("next to earlier versions: %v, want format_level", err)
	}
	ranking, err := metric.NewListing(metric.ListingSpec{Kind: metric.RankMetrics})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := q.ListSeries(ctx, inbound.ListRequest{Listing: ranking}); fault.KindOf(err) != fault.Forbidden {
		t.Errorf("a ranking of all series: %v", err)
	}
}

// recorder keeps the samples that are written.
type recorder struct {
	inbound.Recorder
	keys []string
}

func (r *recorder) Record(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	for _, o := range req.Observations {
		r.keys = append(r.keys, o.Series().Key())
	}
	return inbound.RecordReply{Stored: len(req.Observations)}, nil
}

// TestWritesOutsideThePattern writes a batch with samples of forbidden series, both atomically and with partial
// acceptance.
func TestWritesOutsideThePattern(t *testing.T) {
	var batch []metric.Observation
	for i, key := range []string{`m{team="a"}`, `m{team="b"}`, `n`, `m{team="a"}`} {
		s, err := metric.ParseSeriesKey(key)
		if err != nil {
			t.Fatal(err)
		}
		o, err := metric.NewObservation(s, float64(i))
		if err != nil {
			t.Fatal(err)
		}
		batch = append(batch, o)
	}
	writes := part(t, metric.Matcher{Key: "team", Op: metric.MatchAnyOf, Values: []string{"a"}})
	admitted, full := 0, errors.New("full")
	admit := func(samples int) error {
		if admitted += samples; admitted > 9 {
			return full
		}
		return nil
	}
	ctx := inbound.WithPermission(t.Context(), inbound.Permission{Writes: writes, Admit: admit})
	next := &recorder{}
	r := authz.NewRecorder(next)
	_, err := r.Record(ctx, inbound.RecordRequest{Observations: batch})
	if fault.KindOf(err) != fault.Forbidden || !strings.Contains(err.Error(), `2 of 4 samples`) || !strings.Contains(err.Error(), `m{team="b"}, n`) || len(next.keys) != 0 {
		t.Errorf("%v, stored %q, want a refusal with the names", err, next.keys)
	}
	var rejections inbound.Rejections
	if _, err := r.Record(ctx, inbound.RecordRequest{Observations: batch, Rejections: &rejections}); err != nil || !slices.Equal(rejections.Observations, []int{1, 2}) {
		t.Errorf("%v, refused %v, want the second and third", err, rejections.Observations)
	}
	if want := []string{`m{team="a"}`, `m{team="a"}`}; !slices.Equal(next.keys, want) {
		t.Errorf("stored %q, want %q", next.keys, want)
	}
	if _, err := r.Record(ctx, inbound.RecordRequest{Observations: batch}); !errors.Is(err, full) {
		t.Errorf("%v after %s samples, want %v", err, strconv.Itoa(admitted), full)
	}
	next.keys = nil
	if _, err := r.Record(t.Context(), inbound.RecordRequest{Observations: batch}); err != nil || len(next.keys) != len(batch) {
		t.Errorf("without a permission: %v, stored %q", err, next.keys)
	}
}
