package duckdb_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestSealedEqualsMemory changes few series at few timestamps, so that nearly every write meets ties in several sealed
// files, and compares the shard with one in memory after each step.
func TestSealedEqualsMemory(t *testing.T) {
	t.Parallel()
	for _, seed := range testseed.Range(t, 3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			o := duckdb.Options{SealBytes: 1500, CacheBytesMax: []int64{-1, 1 << 20, 48 << 10}[seed%3]}
			w := &sealingWorld{
				sealedShard: &sealedShard{T: t, node: newNode(t, o)}, random: rand.New(rand.NewPCG(seed, 0)),
				reference: memory.New(memory.Options{}),
			}
			w.start()
			_, err := w.reference.Open(t.Context(), 0)
			must(t, err)
			mostFiles := 0
			for step := range 60 {
				w.step()
				w.compare(step)
				mostFiles = max(mostFiles, w.Upkeep().SealedFiles)
			}
			if mostFiles == 0 {
				t.Error("nothing was sealed")
			}
		})
	}
}

type sealingWorld struct {
	*sealedShard
	reference *memory.Store
	random    *rand.Rand
	epoch     uint64
}

const (
	worldDays   = 6
	worldSeries = 4
)

func worldKey(n int) string { return fmt.Sprintf(`m%d{host="%d"}`, n%2, n/2) }

func (w *sealingWorld) day() int64 { return w.random.Int64N(worldDays) * shardfile.DayMicros }

func (w *sealingWorld) both(change func(outbound.Storage) error) {
	w.Helper()
	must(w.T, change(w.Store))
	must(w.T, change(w.reference))
}

func (w *sealingWorld) step() {
	switch n := w.random.IntN(20); {
	case n < 12:
		w.write()
	case n < 15:
		w.delete()
	case n < 16: // It rises or falls.
		w.epoch++
		cutoffs := metric.Cutoffs{Epoch: w.epoch, Default: metric.Timestamp(w.day()/2 - shardfile.DayMicros)}
		w.both(func(s outbound.Storage) error { return s.Retain(w.Context(), 0, cutoffs) })
	case n < 18:
		ending := outbound.Ending{Before: metric.Timestamp(w.day() + 2*shardfile.DayMicros), Limit: worldSeries}
		w.both(func(s outbound.Storage) error { _, err := s.EndSeries(w.Context(), 0, ending); return err })
	case n < 19:
		w.both(func(s outbound.Storage) error { _, err := s.RemoveEmptySeries(w.Context(), 0); return err })
	default:
		w.flush()
		w.restart()
	}
	if w.random.IntN(4) > 0 {
		w.flush()
	}
	w.ForgetPins()
	for range w.random.IntN(4) {
		_, err := w.Compact(w.Context(), 0, w.random.IntN(4) == 0)
		must(w.T, err)
	}
}

// write writes to one day densely, which gets rollups, or to all days thinly, which gets a wide window.
func (w *sealingWorld) write() {
	c := outbound.Columns{DropExpired: true}
	if w.random.IntN(3) == 0 {
		c.Rule = rules.Overwrite
	}
	day, isWide := w.day(), w.random.IntN(4) == 0
	for _, n := range w.random.Perm(worldSeries)[:1+w.random.IntN(worldSeries)] {
		c.Keys = append(c.Keys, worldKey(n))
		for range 1 + w.random.IntN(60) {
			if isWide {
				day = w.day()
			}
			c.Series = append(c.Series, uint32(len(c.Keys)-1))
			c.Timestamps = append(c.Timestamps, day+w.random.Int64N(30)*1e6)
			c.Values = append(c.Values, float64(w.random.IntN(1000)))
		}
	}
	w.both(func(s outbound.Storage) error { return s.Append(w.Context(), 0, c) })
}

func (w *sealingWorld) delete() {
	n, from := w.random.IntN(worldSeries), w.day()+w.random.Int64N(2)*10e6
	name, err := metric.New(fmt.Sprint("m", n%2))
	must(w.T, err)
	d := outbound.Deletion{Metric: name, Range: between(w.T, from, from+w.day()/2+5e6)}
	if w.random.IntN(2) == 0 {
		d.Keys = []string{worldKey(n)}
	}
	w.both(func(s outbound.Storage) error { _, err := s.Delete(w.Context(), 0, d); return err })
}

func (w *sealingWorld) compare(step int) {
	w.Helper()
	if got, want := w.contentOf(w.Store), w.contentOf(w.reference); !reflect.DeepEqual(got, want) {
		w.Fatalf("step %d: the files have\n%v, want\n%v", step, got, want)
	}
}

// contentOf returns the digest, and for each metric its newest sample and its sums from rollups and from samples.
func (w *sealingWorld) contentOf(s outbound.Storage) (content []string) {
	w.Helper()
	pinned, err := s.PinContent(0)
	must(w.T, err)
	digest, err := pinned(w.Context())
	must(w.T, err)
	content = append(content, fmt.Sprintf("%x %v", digest.Sum, digest.Days))
	for _, text := range []string{"m0", "m1"} {
		name, err := metric.New(text)
		must(w.T, err)
		latest, found, err := s.Latest(w.Context(), []shard.ID{0}, reads.Latest{Metric: name})
		must(w.T, err)
		if found {
			content = append(content, fmt.Sprint(latest.Series().Key(), latest.Timestamp(), latest.Value()))
		}
		for _, width := range []string{"1h", "1m", "97s"} {
			content = append(content, w.sumsOf(s, name, width))
		}
	}
	return content
}

func (w *sealingWorld) sumsOf(s outbound.Storage, name metric.Metric, width string) string {
	w.Helper()
	window, err := calendar.ParseWindow(width)
	must(w.T, err)
	q, err := aggregate.NewQuery(aggregate.QuerySpec{
		Metric: name, Window: window, Range: between(w.T, 0, worldDays*shardfile.DayMicros),
	})
	must(w.T, err)
	table, err := s.Partials(w.Context(), []shard.ID{0}, q)
	must(w.T, err)
	var count uint64
	var sum float64
	for _, group := range table.Groups {
		for _, cell := range group.Cells {
			count, sum = count+cell.Partial.Count(), sum+cell.Partial.Parts().Sum
		}
	}
	return fmt.Sprint(name, " by ", width, ": ", count, " ", sum)
}
