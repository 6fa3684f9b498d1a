package apply_test

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

type storedValue struct {
	at   int64
	bits uint64
}

// valuesWithout returns the stored values of the metric m by series, except those that d selects.
func (s *scraped) valuesWithout(d *outbound.Deletion) map[string][]storedValue {
	name, _ := metric.New("m")
	q, _ := rawdata.NewQuery(rawdata.Selector{Metric: name})
	result, err := s.store.ReadSamples(context.Background(), []shard.ID{0}, q)
	if err != nil {
		s.t.Fatalf("read: %v", err)
	}
	all := map[string][]storedValue{}
	for _, found := range result[0] {
		run, key := found.Run(), found.Series.Key()
		for i, at := range run.Times {
			if d != nil && d.WholeRecords && math.IsNaN(run.Values[i]) {
				at -= at % 1000
			}
			if d == nil || !d.Matchers.Match(found.Series.Tags()) || !d.Range.Contains(metric.Timestamp(at)) {
				all[key] = append(all[key], storedValue{run.Times[i], math.Float64bits(run.Values[i])})
			}
		}
	}
	return all
}

// checkDeletion deletes from the metric m, and expects that exactly the selected values and emptied series are gone.
func (s *scraped) checkDeletion(d outbound.Deletion, from, to metric.Timestamp) {
	s.t.Helper()
	d.Metric, _ = metric.New("m")
	d.Range, _ = calendar.NewTimeRange(&from, &to)
	want := s.valuesWithout(&d)
	var f command.Frame
	f.EncodeDeleteSeries(d)
	s.sequence++
	// Whether the samples were counted in time depends on the machine.
	if v := s.apply(f.Seal(at1(s.sequence)))[0].Verdict; v != command.Deleted && v != command.Applied {
		s.t.Fatalf("verdict %d, want that of a deletion", v)
	}
	got, count := s.valuesWithout(nil), s.store.CountSeries(0)
	if len(got) != len(want) || count.Stored+count.Ended != len(want) {
		s.t.Fatalf("%d series have values, of %+v, want %d", len(got), count, len(want))
	}
	for key := range want {
		if !slices.Equal(got[key], want[key]) {
			s.t.Fatalf("%s has %x, want %x", key, got[key], want[key])
		}
	}
}

// TestDeletionsTakeWholeRecords deletes amid deltas and events that share milliseconds and microseconds, also of ended
// series in a closed day. Commands without WholeRecords are those of logs below format level 6.
func TestDeletionsTakeWholeRecords(t *testing.T) {
	anyKey := rapid.SampledFrom([]string{"m", `m{a="b"}`, `m{a="b",c="d"}`})
	anyTime := rapid.SampledFrom([]metric.Timestamp{1000, 1001, 1002, 1500, 1999, 2000, 2001, 2003, 2998, 2999})
	property.Check(t, func(t *rapid.T) {
		s := newScraped(t)
		s.replace(outbound.Columns{
			Keys: []string{"m"}, Series: []uint32{0}, Timestamps: []int64{0}, Values: []float64{1},
		})
		for i := range rapid.IntRange(5, 30).Draw(t, "writes") {
			key, at := anyKey.Draw(t, "key"), anyTime.Draw(t, "at")
			c := outbound.Columns{Keys: []string{key}}
			if rapid.Bool().Draw(t, "delta") {
				addDelta(&c, deltaPosition{key, int64(at.MillisecondStart())}, 1, metric.DeltaID(i+1).PendingValue())
				s.replace(c)
				continue
			}
			c.Series, c.Timestamps, c.Values = []uint32{0}, []int64{int64(at)}, []float64{float64(i % 2)}
			if err := s.store.Append(t.Context(), 0, c); err != nil {
				t.Fatal(err)
			}
		}
		if rapid.Bool().Draw(t, "old") {
			closed := archive.Unbounded()
			closed.Closed = archive.Day(1).Start()
			s.verdict(command.EncodeEnd(outbound.Ending{Before: 9000, Limit: 9}), command.Applied)
			s.verdict(command.EncodeBound(closed), command.Applied)
		}
		for range 3 {
			d := outbound.Deletion{WholeRecords: rapid.IntRange(0, 3).Draw(t, "level") < 3}
			if rapid.Bool().Draw(t, "by label") {
				d.Matchers, _ = metric.NewMatchers([]metric.Tag{{Key: "a", Value: "b"}})
			}
			a, b := anyTime.Draw(t, "from"), anyTime.Draw(t, "to")
			s.checkDeletion(d, min(a, b), max(a, b))
		}
	})
}

func TestDeletionOfMoreRecordsThanOneReadHolds(t *testing.T) {
	s := newScraped(t)
	values := rawdata.AppendRecord(nil, rawdata.Record{Payload: make([]byte, metric.PayloadBytesMax)})
	for n := range 3 * rawdata.SlotReadSamplesMax / len(values) {
		c := outbound.Columns{Keys: []string{fmt.Sprintf(`m{n="%d"}`, n)}, Values: values}
		for i := range values {
			c.Series, c.Timestamps = append(c.Series, 0), append(c.Timestamps, int64(i))
		}
		s.replace(c)
	}
	s.checkDeletion(outbound.Deletion{WholeRecords: true}, 1, 5000)
	s.checkDeletion(outbound.Deletion{WholeRecords: true}, 0, 0)
}
