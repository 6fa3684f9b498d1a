package plan_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const years = 3 * 365 // days

// source is a metric, whose ID is its index in workload.sources.
type source struct {
	bytesPerDay int64
	keptDays    int64
	endedOn     int64 // 0 while it is written
}

// workload writes to a shard day by day.
type workload struct {
	*simulatedShard
	sources []source
	today   int64
}

// passDay flushes a day in two halves, and moves the cut-offs.
func (w *workload) passDay() {
	w.today++
	w.Now = w.today * shardfile.DayMicros
	w.Head.SinceRewrite += 24 * time.Hour
	w.applyRetention()
	for range 2 {
		half := samples{}
		for id, s := range w.sources {
			if s.endedOn == 0 {
				half[catalog.MetricID(id)] = s.bytesPerDay / 2
			}
		}
		w.flush(map[int64]samples{w.today: half})
		w.maintain(plan.Background)
	}
}

func (w *workload) applyRetention() {
	var cutoffs shardfile.Cutoffs
	for _, s := range w.sources {
		cutoff := (w.today - s.keptDays) * shardfile.DayMicros
		if s.endedOn > 0 && s.endedOn < w.today-s.keptDays { // It is removed.
			cutoff = int64(metric.TimestampMax)
		}
		cutoffs = append(cutoffs, cutoff)
	}
	w.setCutoffs(cutoffs)
}

// checkBounds checks those of DESIGN.md, for a number of distinct retention periods.
func (w *workload) checkBounds(periods int64) {
	live, dead, deleted := w.sealedBytes()
	if deadMax := (live+dead)/20 + 2*periods*w.FileWeightMax(); dead > deadMax || deleted > 0 {
		w.t.Fatalf("day %d: %d MiB are dead and %d bytes deleted, want at most %d and none",
			w.today, dead>>20, deleted, deadMax>>20)
	}
	if filesMax := 4*live/sealBytes + 3; int64(len(w.Sealed)) > filesMax {
		w.t.Fatalf("day %d: %d files, want at most %d", w.today, len(w.Sealed), filesMax)
	}
	if w.rewritten > periods*w.ingested {
		w.t.Fatalf("day %d: %d of %d MiB were rewritten", w.today, w.rewritten>>20, w.ingested>>20)
	}
	if head := w.Head.Used() - w.seriesBytes; head > 2*sealBytes {
		w.t.Fatalf("day %d: the head has %d MiB of samples", w.today, head>>20)
	}
}

// fillDisk shrinks the disk so that writes fill it. The operator then shortens the longest retention, and later
// enlarges the disk.
func (w *workload) fillDisk() {
	w.diskBytes += reserveBytes + sealBytes - w.Disk.FreeBytes
	w.measure()
	for day := 0; day < 30 && !w.Disk.IsFull(); day++ {
		w.passDay()
	}
	if w.Disk.IsFull() {
		longest := w.sources[0].keptDays
		for i, s := range w.sources {
			if s.keptDays == longest {
				w.sources[i].keptDays = min(longest, w.today) * 9 / 10
			}
		}
		w.applyRetention()
		_, before, _ := w.sealedBytes()
		w.maintain(plan.Background)
		if _, after, _ := w.sealedBytes(); w.Disk.IsFull() || after > before/10 {
			w.t.Fatalf("day %d: %d of %d dead MiB are left, and %d are free",
				w.today, after>>20, before>>20, w.Disk.FreeBytes>>20)
		}
	}
	w.diskBytes = 1 << 50
	w.measure()
}

// disturb does what happens on some days only.
func (w *workload) disturb(random *rand.Rand) {
	id := catalog.MetricID(random.IntN(len(w.sources)))
	s := w.sources[id]
	past := w.today - random.Int64N(min(w.today, s.keptDays))
	switch n := random.IntN(100); {
	case n < 30 && s.endedOn == 0:
		w.flush(map[int64]samples{past: {id: 1 + random.Int64N(1<<20)}})
	case n >= 97:
		w.deleteSealed(id, metric.Interval{From: past, To: past + random.Int64N(60)})
	case n >= 93 && s.endedOn == 0: // The metric is renamed.
		w.sources[id].endedOn = w.today
		w.sources = append(w.sources, s)
	case n >= 85:
		w.maintain(plan.Requested)
	}
	ended := random.Int64N(40_000)
	w.Head.EndedSeries += ended
	w.seriesBytes += 80 * ended
	w.measure()
}

// TestThreeYears takes the planner through mixed retentions, deletions, late samples, churn and full disks.
func TestThreeYears(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, seed := range testseed.Range(t, 3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			w := &workload{simulatedShard: newShard(t)}
			long, medium, short := 365+random.Int64N(365), 30+random.Int64N(60), 2+random.Int64N(12)
			for _, days := range []int64{long, long, long, long, long, long, medium, short} {
				w.sources = append(w.sources, source{bytesPerDay: (1 + random.Int64N(24)) << 20, keptDays: days})
			}
			for w.today < years {
				w.passDay()
				w.disturb(random)
				if w.today%300 == 0 {
					w.fillDisk()
				}
				w.maintain(plan.Background)
				w.checkBounds(3)
			}
			live, dead, _ := w.sealedBytes()
			t.Logf("%d files, %d MiB live, %d dead; %d of %d rewritten; steps by kind: %v",
				len(w.Sealed), live>>20, dead>>20, w.rewritten>>20, w.ingested>>20, w.steps)
		})
	}
}

func TestRewritesOfOrdinaryRetentions(t *testing.T) {
	f := func(other source, mode plan.Mode, rewrittenPercentMax int64) {
		t.Helper()
		w := &workload{simulatedShard: newShard(t), sources: []source{{bytesPerDay: 20 << 20, keptDays: 90}, other}}
		for w.today < 365 {
			w.passDay()
			w.maintain(mode)
			w.checkBounds(2)
		}
		if w.rewritten*100 > w.ingested*rewrittenPercentMax {
			t.Errorf("%+v: %d of %d bytes were rewritten, want at most %d %%",
				other, w.rewritten, w.ingested, rewrittenPercentMax)
		}
	}
	f(source{bytesPerDay: 20 << 20, keptDays: 90}, plan.Background, 0)
	f(source{bytesPerDay: 20 << 20, keptDays: 90}, plan.Requested, 50)
	f(source{bytesPerDay: 100 << 10, keptDays: 2}, plan.Background, 0)
	f(source{bytesPerDay: 5 << 20, keptDays: 30}, plan.Background, 80)
}

func TestShortLivedMetricsCauseNoRewrite(t *testing.T) {
	w := &workload{simulatedShard: newShard(t)}
	for w.today < 120 {
		w.sources = append(w.sources, source{bytesPerDay: 20 << 20, keptDays: 60})
		w.passDay()
		w.sources[len(w.sources)-1].endedOn = w.today
		w.checkBounds(1)
	}
	if w.rewritten > 0 {
		t.Errorf("%d bytes were rewritten for a single retention period", w.rewritten)
	}
}

func TestPinnedFileIsNotRewrittenInTheReserve(t *testing.T) {
	w := &workload{simulatedShard: newShard(t)}
	w.sources = []source{{bytesPerDay: sealBytes, keptDays: 9}, {bytesPerDay: 2, keptDays: 9}}
	w.passDay()
	w.passDay()
	w.deleteSealed(1, metric.Instant(1))
	w.review(&w.Sealed[0])
	w.Head.IsReleased = true
	w.Disk.FreeBytes = reserveBytes + 1
	for isPinned, want := range map[bool]plan.Kind{false: plan.RewriteSealed, true: plan.Rest} {
		w.Sealed[0].IsPinned = isPinned
		if got := plan.Next(w.State, plan.Background).Kind; got != want {
			t.Errorf("pinned=%v: the step is %v, want %v", isPinned, got, want)
		}
	}
}
