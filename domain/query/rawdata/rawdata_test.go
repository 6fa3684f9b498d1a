package rawdata_test

import (
	"errors"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// fixedBudget is a fixed memory budget for one query.
type fixedBudget struct{ left int64 }

var errEmpty = errors.New("no memory is left")

func (p *fixedBudget) Take(bytes int64) error {
	p.left -= bytes
	if p.left < 0 {
		return errEmpty
	}
	return nil
}

// TestBudgetCountsSeries has many series of one sample each: they take far more memory than their samples.
func TestBudgetCountsSeries(t *testing.T) {
	series, err := metric.ParseSeriesKey(`requests{id="1",zone="a"}`)
	if err != nil {
		t.Fatal(err)
	}
	p := &fixedBudget{left: 1 << 20}
	q, err := rawdata.NewQuery(rawdata.Selector{Metric: series.Name()})
	if err != nil {
		t.Fatal(err)
	}
	b, count := q.WithMemoryBudget(p).Budget(), 0
	for ; err == nil; count++ {
		if err = b.TakeSeries(series, 0); err == nil {
			err = b.Take(1)
		}
	}
	if !errors.Is(err, errEmpty) || count < 1000 || count > 4000 {
		t.Errorf("%d series fit 1 MiB, %v, want some 3,000", count, err)
	}
	if err := q.Budget().TakeSeries(series, 0); err != nil {
		t.Errorf("%v, want no bound without an allowance", err)
	}
}

// TestBudgetDefers admits series until the result's inline samples are used up. Short series always fit.
func TestBudgetDefers(t *testing.T) {
	series, err := metric.ParseSeriesKey("requests")
	if err != nil {
		t.Fatal(err)
	}
	q, err := rawdata.NewQuery(rawdata.Selector{Metric: series.Name()})
	if err != nil {
		t.Fatal(err)
	}
	b := q.Deferring(250).Budget()
	f := func(samples int, want rawdata.Summary) {
		t.Helper()
		half := rawdata.NewRegularColumn(10, 1, make([]float64, samples/2))
		s := rawdata.Series{
			Series: series, Columns: []rawdata.Column{half, rawdata.NewRegularColumn(1000, 1, half.Values())},
		}
		if err := b.Admit(&s); err != nil || s.Deferred != want || s.IsDeferred() != (s.Len() == 0) {
			t.Errorf("%d samples: %d kept, deferred as %+v, %v, want %+v", samples, s.Len(), s.Deferred, err, want)
		}
	}
	f(200, rawdata.Summary{})
	f(100, rawdata.Summary{Samples: 100, First: 10, Last: 1049})
	f(50, rawdata.Summary{})
	f(2, rawdata.Summary{})
	if err := q.Budget().Take(rawdata.SamplesMax + 1); !errors.Is(err, rawdata.ErrTooMany) {
		t.Errorf("too many samples for a result that defers nothing: %v", err)
	}
}

func TestWindows(t *testing.T) {
	w := rawdata.Windows{Start: 5, Step: 10, Width: 3}
	for from := int64(-30); from < 30; from++ {
		inside := false
		for to := from; to < from+12; to++ {
			inside = inside || (to+25)%10 < 3 && to >= -25
			if got := w.Overlap(from, to); got != inside {
				t.Fatalf("Overlap(%d, %d)=%v, want %v", from, to, got, inside)
			}
		}
	}
	if !(rawdata.Windows{}).Overlap(7, 7) || !(rawdata.Windows{Step: 5, Width: 9}).Overlap(-7, -7) {
		t.Error("windows without gaps do not cover all time")
	}
}
