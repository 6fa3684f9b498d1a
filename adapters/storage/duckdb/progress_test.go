package duckdb_test

import (
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// follower is a step that records the meters that it follows.
type follower struct {
	progress.Loop
	meters sync.Map
}

func (*follower) Advance() {}

func (f *follower) Follow(m *progress.Meter) (stop func()) {
	f.meters.Store(m, m.Count())
	return func() { f.meters.Delete(m) }
}

// hasProgress reports whether a meter has advanced while the step follows it.
func (f *follower) hasProgress() (has bool) {
	for key, first := range f.meters.Range {
		m, _ := key.(*progress.Meter)
		has = has || first != m.Count()
	}
	return has
}

// TestWaitingForALongCommitIsProgress has a flush and a deletion wait for the commit of a compaction, which writes
// bytes but does not return.
func TestWaitingForALongCommitIsProgress(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	var isArmed atomic.Bool
	begun, resume := make(chan struct{}), make(chan struct{})
	n := newNode(
		t,
		duckdb.Options{CacheBytesMax: -1}.WithRewriteFrom(math.MaxInt64).WithFault(func(text string) string {
			if text == "COMMIT" && isArmed.CompareAndSwap(true, false) {
				close(begun)
				<-resume
			}
			return ""
		}),
	)
	s := start(t, n)
	open(t, s, 0)
	for index := range uint64(2) {
		appendNoise(t, s, "cpu", 0, 1000)
		cutAndFlush(t, s, index+1)
	}
	heads, err := filepath.Glob(filepath.Join(n.options.Directory, "shards", "0", "*.duckdb"))
	must(t, err)

	isArmed.Store(true)
	var running sync.WaitGroup
	defer running.Wait()
	defer close(resume)
	running.Go(func() { _, _ = s.Compact(t.Context(), 0, true) })
	<-begun
	var flush, deletion follower
	deleted := outbound.Deletion{Metric: everything(t).Metric(), Range: between(t, 0, 10)}
	running.Go(func() { _, _ = s.Flush(progress.With(t.Context(), &flush), 0) })
	running.Go(func() { _, _ = s.Delete(progress.With(t.Context(), &deletion), 0, deleted) })
	writes, timeout := time.Tick(100*time.Millisecond), time.After(time.Minute)
	for !flush.hasProgress() || !deletion.hasProgress() {
		select {
		case now := <-writes:
			must(t, os.Chtimes(heads[0], now, now))
		case <-timeout:
			t.Fatalf("progress of the flush: %v, of the deletion: %v", flush.hasProgress(), deletion.hasProgress())
		}
	}
}
