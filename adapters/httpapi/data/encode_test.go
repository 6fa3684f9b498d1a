package data

import (
	"errors"
	"fmt"
	"math"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
)

// BenchmarkAppendResponse encodes 28 hours of 100 hosts, and 3 of 1,000.
func BenchmarkAppendResponse(b *testing.B) {
	for _, c := range []struct{ hosts, hours int }{{100, 28}, {1000, 3}} {
		b.Run(fmt.Sprintf("%d hosts of %d hours", c.hosts, c.hours), func(b *testing.B) {
			resp := hourly(b, c.hosts, c.hours)
			sent := 0
			text := response.NewEncoder(nil, response.PieceBytes, func(piece []byte) error {
				sent += len(piece)
				return nil
			})
			b.ReportAllocs()
			for b.Loop() {
				sent, text.Buf = 0, text.Buf[:0]
				writeResult(text, &resp, resultOptions{})
			}
			b.SetBytes(int64(sent + len(text.Buf)))
		})
	}
}

// hourly returns averages by host and hour.
func hourly(tb testing.TB, hosts, hours int) aggregate.Result {
	tb.Helper()
	const received = metric.Timestamp(1_722_513_600_000_000) // 2024-08-01T12:00:00Z
	const hour = metric.Timestamp(3_600_000_000)
	q := byHostAndHour(tb)
	b := aggregate.NewBuilder(q)
	for i := range hosts {
		group, err := b.Group([]string{fmt.Sprint("h", i)})
		for j := range hours {
			if err == nil {
				err = group.Add(received+metric.Timestamp(j)*hour, 50+float64(i)/3+float64(j)/7)
			}
		}
		if err != nil {
			tb.Fatal(err)
		}
	}
	return resultOf(tb, aggregate.Request{Query: q, Aggregations: []aggregate.Aggregation{aggregate.Avg}}, b.Table())
}

func byHostAndHour(tb testing.TB) aggregate.Query {
	tb.Helper()
	name, err := metric.New("cpu")
	if err != nil {
		tb.Fatal(err)
	}
	window, err := calendar.ParseWindow("1h")
	if err != nil {
		tb.Fatal(err)
	}
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: name, Window: window, GroupBy: []string{"host"}})
	if err != nil {
		tb.Fatal(err)
	}
	return q
}

// resultOf computes the result of a single-round query.
func resultOf(tb testing.TB, query aggregate.Request, t aggregate.Table) aggregate.Result {
	tb.Helper()
	response, err := aggregatetest.Compute(query, func(aggregate.Query) (aggregate.Table, error) { return t, nil })
	if err != nil {
		tb.Fatal(err)
	}
	return response
}

func TestNonFiniteNumbersAreRejected(t *testing.T) {
	for _, v := range []float64{math.NaN(), math.Inf(1), math.Inf(-1)} {
		text := response.Encoder{}
		writeValues(&text, []aggregate.Value{{Aggregation: aggregate.Avg, Number: v}})
		if !errors.Is(text.Err, errNotFinite) {
			t.Errorf("%v: %v, want %v", v, text.Err, errNotFinite)
		}
	}
}
