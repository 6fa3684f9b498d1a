package analysis

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var errTooLarge = fault.New(fault.Unprocessable, "question_too_large", "the page does not fit")

// store serves queries about one metric naively, and holds no more than samplesMax samples at once.
type store struct {
	inbound.Queries
	series     []rawdata.Series // each with one column
	samplesMax int
	reads      int
}

func (s *store) add(t *testing.T, tags string, times []int64, value float64) {
	t.Helper()
	series, err := metric.ParseSeriesKey("m{" + tags + "}")
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(times)
	column := rawdata.NewColumn(times, slices.Repeat([]float64{value}, len(times)))
	s.series = append(s.series, rawdata.Series{Series: series, Columns: []rawdata.Column{column}})
}

func (s *store) selected(matchers metric.Matchers, span aggregate.TimeRange) (found []rawdata.Series) {
	for _, one := range s.series {
		c := &one.Columns[0]
		lo, hi := c.From(0, int64(span.From())), c.From(0, int64(span.To())+1)
		if lo < hi && matchers.Match(one.Series.Tags()) {
			found = append(found, rawdata.Series{Series: one.Series, Columns: []rawdata.Column{c.Slice(lo, hi)}})
		}
	}
	return found
}

func (s *store) Samples(_ context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
	s.reads++
	selector := req.Query.Selectors()[0]
	result := rawdata.Result{s.selected(selector.Matchers, selector.Range)}
	if result.Len() > s.samplesMax {
		return nil, nil, errTooLarge
	}
	return result, func() {}, nil
}

func (s *store) Aggregate(_ context.Context, req inbound.AggregateRequest) (none aggregate.Result, err error) {
	b := aggregate.NewBuilder(req.Query)
	group, err := b.Group(nil)
	for _, one := range s.selected(req.Query.Matchers(), req.Query.Range()) {
		for i, value := range one.Columns[0].Values() {
			if err == nil && metric.IsFinite(value) {
				err = group.Add(metric.Timestamp(one.Columns[0].At(i)), value)
			}
		}
	}
	search := aggregate.NewSearch(req.Request)
	if err := errors.Join(err, search.Take(b.Table())); err != nil {
		return none, err
	}
	if _, _, err := search.Next(); err != nil {
		return none, err
	}
	return search.Result()
}

func (s *store) ListSeries(_ context.Context, req inbound.ListRequest) (listed inbound.Listed, err error) {
	for _, one := range s.selected(req.Listing.Matchers(), aggregate.AllTime()) {
		for _, tag := range one.Series.Tags().All() {
			if req.Listing.Kind() == metric.ListTagKeys {
				listed.Items = append(listed.Items, tag.Key)
			} else if tag.Key == req.Listing.Key() {
				listed.Items = append(listed.Items, tag.Value)
			}
		}
	}
	slices.Sort(listed.Items)
	listed.Items = slices.Compact(listed.Items)
	return listed, nil
}

// scanAll returns the times of each series as a scan has them, and the size of its largest page.
func scanAll(t *testing.T, s *store, span aggregate.TimeRange) (times map[string][]int64, largest int, err error) {
	t.Helper()
	name, err := metric.New("m")
	if err != nil {
		t.Fatal(err)
	}
	source := &tables{reader: s, pageSamples: 100}
	scan := source.Scan(rawdata.Selector{Metric: name, Range: span})
	times = map[string][]int64{}
	for more := true; more && err == nil; {
		before := source.samplesRead
		more, err = scan.Next(t.Context(), func(one *rawdata.Series) error {
			key := one.Series.Key()
			times[key] = append(times[key], one.Columns[0].Times(0, one.Len(), nil)...)
			return nil
		})
		largest = max(largest, int(source.samplesRead-before))
	}
	return times, largest, err
}

// TestScansHaveEachSampleOnce scans series that are dense and sparse, have bursts, lack tags, and are not finite.
func TestScansHaveEachSampleOnce(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := &store{samplesMax: 150}
		spans := []int64{50, hour, 30 * hour, 100_000 * hour}
		for i := range 1 + random.IntN(30) {
			times, span := make([]int64, 1+random.IntN(400)), spans[random.IntN(len(spans))]
			for k := range times {
				times[k] = random.Int64N(span) - span/2
			}
			tags := []string{`a="%d"`, `a="x",b="%d"`, `b="y",c="%d"`}[random.IntN(3)]
			s.add(t, fmt.Sprintf(tags, i), times, []float64{1, 1, 1, math.NaN()}[random.IntN(4)])
		}
		from, to := metric.Timestamp(-random.Int64N(spans[seed%4])), metric.Timestamp(random.Int64N(spans[seed/4%4]))
		span, err := aggregate.NewTimeRange([]*metric.Timestamp{nil, &from}[seed/16%2],
			[]*metric.Timestamp{nil, &to}[seed/32%2])
		if err != nil {
			t.Fatal(err)
		}
		got, _, err := scanAll(t, s, span)
		want := s.selected(metric.Matchers{}, span)
		if err != nil || len(got) != len(want) {
			t.Fatalf("seed %d: %d series, %v, want %d", seed, len(got), err, len(want))
		}
		for _, one := range want {
			if key := one.Series.Key(); !slices.Equal(got[key], one.Columns[0].Times(0, one.Len(), nil)) {
				t.Fatalf("seed %d: %s has the times %v, want each of %d in order", seed, key, got[key], one.Len())
			}
		}
	}
}

// TestPagesAreFull scans regular series, few and many, with far more memory than a page needs.
func TestPagesAreFull(t *testing.T) {
	for _, series := range []int{1, 10, 300} {
		s := &store{samplesMax: math.MaxInt}
		for i := range series {
			times := make([]int64, 9000/series)
			for k := range times {
				times[k] = int64(k) * hour / 4
			}
			s.add(t, fmt.Sprintf(`job="j",pod="%d"`, i), times, 1)
		}
		_, largest, err := scanAll(t, s, aggregate.AllTime())
		if err != nil || largest > 100 || s.reads > 2*9000/100 {
			t.Errorf("%d series: %d pages of at most %d samples, %v, want about 90 of 100", series, s.reads, largest,
				err)
		}
		name, _ := metric.New("m")
		count, err := (&tables{reader: s}).Count(t.Context(), rawdata.Selector{Metric: name})
		if count != 9000 || err != nil {
			t.Errorf("%d series: counted %d, %v, want 9000", series, count, err)
		}
	}
}

func TestOneInstantOfOneSeriesCannotBeSplit(t *testing.T) {
	s := &store{samplesMax: 150}
	s.add(t, `a="x"`, make([]int64, 151), 1)
	if _, _, err := scanAll(t, s, aggregate.AllTime()); !errors.Is(err, errTooLarge) || s.reads > 200 {
		t.Errorf("%v after %d reads, want %v soon", err, s.reads, errTooLarge)
	}
}
