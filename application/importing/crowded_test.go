package importing_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestCrowdedTimestampFollowsEveryChange changes the events of one date, which the state machine keeps in memory, by
// merges, plain writes and deletions, and compares them with a map.
func TestCrowdedTimestampFollowsEveryChange(t *testing.T) {
	t.Parallel()
	const events = 700
	seed := testseed.Get(t)
	r, random := newShardRig(t), rand.New(rand.NewPCG(seed, 0))
	stored, plain := map[int]int{}, []string{}
	word := func(id, value int) string { return fmt.Sprintf("a,1,%d,e%d", value, id) }
	fill := func() {
		var words []string
		for id := range events {
			stored[id] = 1
			words = append(words, word(id, 1))
		}
		r.send(merge.Append, strings.Join(words, " "), strings.Repeat("A", events))
	}
	fill()
	for step := range 300 {
		id, value := events-10+random.IntN(20), random.IntN(3)
		mode := []merge.Mode{merge.Append, merge.Replace, merge.Remove}[random.IntN(3)]
		old, has := stored[id]
		want := "P"
		switch {
		case mode == merge.Remove && has:
			want = "R"
			delete(stored, id)
		case mode == merge.Remove, has && old == value:
		case !has:
			want, stored[id] = "A", value
		case mode == merge.Replace:
			want, stored[id] = "R", value
		default:
			want = "C"
		}
		r.send(mode, word(id, value), want)
		switch {
		case step%50 == 20:
			series, _ := metric.ParseSeriesKey(`m{c="a"}`)
			o, _ := metric.NewObservationAt(series, archive.Day(1).Start(), 9)
			if _, err := r.writer.Record(
				t.Context(),
				inbound.RecordRequest{Observations: []metric.Observation{o}},
			); err != nil {
				t.Fatal(err)
			}
			plain = append(plain, "a,1,9")
		case step == 150:
			name, _ := metric.New("m")
			if _, err := r.writer.Delete(
				t.Context(),
				outbound.Deletion{Metric: name, Range: calendar.AllTime()},
			); err != nil {
				t.Fatal(err)
			}
			clear(stored)
			plain = nil
			fill()
		}
	}
	for id, value := range stored {
		plain = append(plain, word(id, value))
	}
	slices.Sort(plain)
	r.expect(strings.Join(plain, " "))
}
