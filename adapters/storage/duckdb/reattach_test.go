package duckdb_test

import (
	"bytes"
	"context"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// attachments counts how often files are attached, and has a clock that only the test moves.
type attachments struct {
	count   atomic.Int64
	now     atomic.Int64
	failing failing

	sealBytes int64 // 0: the default
}

// start returns a store that attaches files again from the given size on.
func (a *attachments) start(t *testing.T, from int64) *duckdb.Store {
	t.Helper()
	options := duckdb.Options{CacheBytesMax: -1, SealBytes: a.sealBytes}.WithReattachFrom(from).WithClock(a.now.Load)
	return start(t, newNode(t, options.WithFault(func(statement string) string {
		if strings.HasPrefix(statement, "ATTACH") && !strings.Contains(statement, "READ_ONLY") {
			a.count.Add(1)
		}
		return a.failing.fault(statement)
	})))
}

func (a *attachments) advance() { a.now.Add(time.Minute.Microseconds()) }

func (a *attachments) during(run func()) int64 {
	before := a.count.Load()
	run()
	return a.count.Load() - before
}

func TestLargeFilesAreReattached(t *testing.T) {
	var a attachments
	s := a.start(t, 2<<20)
	open(t, s, 0)
	index := uint64(0)
	flushOf := func(samples int) func() {
		return func() {
			index++
			c := columns(1, samples, index)
			for i := range c.Values {
				c.Values[i] = math.Sin(float64(i)) // 8 bytes each
			}
			must(t, s.Append(t.Context(), 0, c))
			fill(t, s, 0, 1, 1, index)
		}
	}
	reclaim := func() { s.Reclaim(t.Context()) }
	f := func(name string, run func(), want int64) {
		t.Helper()
		if got := a.during(run); got != want {
			t.Errorf("%s: attached %d times, want %d", name, got, want)
		}
	}
	a.advance()
	f("flush of a small file", flushOf(1), 0)
	f("reclaiming with a small file", reclaim, 0)
	f("first large flush", flushOf(400_000), 1)
	f("small flush", flushOf(1), 0)
	f("second large flush", flushOf(400_000), 1)
	f("reclaiming right afterwards", reclaim, 0)
	a.advance()
	f("small flush a minute later", flushOf(1), 1)
	a.advance()
	f("reclaiming a minute later", reclaim, 1)
}

// TestHeadIsReattachedWhileItRefills checks that its size before a seal does not count as the one to grow from.
func TestHeadIsReattachedWhileItRefills(t *testing.T) {
	var a attachments
	a.now.Store(100 * shardfile.DayMicros)
	a.sealBytes = 3 << 20
	s := a.start(t, 1<<20)
	open(t, s, 0)
	flushDay := func(day int64) {
		appendNoise(t, s, "cpu", day, 250_000)
		cutAndFlush(t, s, uint64(day)+1)
	}
	for day := range int64(3) {
		flushDay(day)
	}
	compactFully(t, s, false)
	if got := a.during(func() { flushDay(3) }); got != 1 || s.Upkeep().SealedFiles == 0 {
		t.Errorf("attached %d times beside %d sealed files, want once beside some", got, s.Upkeep().SealedFiles)
	}
}

func TestReattachingKeepsPins(t *testing.T) {
	var a attachments
	s := a.start(t, 1)
	open(t, s, 0)
	fill(t, s, 0, 3, 1000, 1)
	digest, err := s.PinContent(0)
	must(t, err)
	want, err := digest(t.Context())
	must(t, err)
	a.advance()
	attached := a.during(func() { fill(t, s, 0, 3, 1000, 2) })
	if got, err := digest(
		t.Context()); err != nil || !bytes.Equal(got.Sum, want.Sum) ||
		attached != 1 {
		t.Fatalf("digest=%x, %v after %d attachments, want %x after 1", got.Sum, err, attached, want.Sum)
	}
}

// TestLongStatementPostponesReattaching flushes and queries while a statement is running.
func TestLongStatementPostponesReattaching(t *testing.T) {
	var a attachments
	s := a.start(t, 1)
	open(t, s, 0)
	fill(t, s, 0, 3, 1000, 1)
	a.advance()
	must(t, s.StreamSamples(t.Context(), 0, func(engine.DataChunk) error {
		attached := a.during(func() { fill(t, s, 0, 3, 1000, 2) })
		if count, _, err := totals(t, s, 0); err != nil || count != 2000 || attached != 0 {
			t.Errorf("count=%d, %v after %d attachments, want 2000 after none", count, err, attached)
		}
		return nil
	}))
	a.advance()
	if attached := a.during(func() { fill(t, s, 0, 3, 1000, 3) }); attached != 1 {
		t.Errorf("attached %d times after the statement, want 1", attached)
	}
}

func TestFailedReattachingLosesNothing(t *testing.T) {
	for _, prefix := range []string{"DETACH", "ATTACH"} {
		t.Run(prefix, func(t *testing.T) {
			a := attachments{failing: failing{prefix: prefix, message: readFailure}}
			s := a.start(t, 1)
			open(t, s, 0)
			a.failing.left.Store(1)
			fill(t, s, 0, 3, 1000, 1)
			if count, _, err := totals(t, s, 0); err != nil || count != 1000 || a.failing.left.Load() > 0 {
				t.Fatalf("count=%d, %v, want 1000 after one failure", count, err)
			}
			a.advance()
			a.failing.left.Store(1000)
			fill(t, s, 0, 3, 1000, 2)
			if _, _, err := totals(t, s, 0); err == nil || fault.From(err).Code() != "shard_unreadable" {
				t.Fatalf("query: %v, want shard_unreadable", err)
			}
			a.failing.left.Store(0)
			fill(t, s, 0, 3, 1000, 3)
			if count, _, err := totals(t, s, 0); err != nil || count != 3000 {
				t.Fatalf("count=%d, %v, want 3000", count, err)
			}
		})
	}
}

// TestReattachingDisturbsNothing flushes two shards, and attaches their files again each time, while queries and
// snapshots run.
func TestReattachingDisturbsNothing(t *testing.T) {
	const flushes, samples = 6, 100
	var a attachments
	s := a.start(t, 1)
	ids := []shard.ID{0, 1}
	for _, id := range ids {
		open(t, s, id)
		fill(t, s, id, 3, samples, 1)
	}
	q := everything(t)
	ctx := t.Context()
	flushing, stopReading := context.WithCancel(ctx)
	var readers, writers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			for flushing.Err() == nil {
				table, err := s.Partials(ctx, ids, q)
				if err != nil || table.Groups[0].Cells[0].Partial.Count()%samples != 0 {
					t.Errorf("Partials=%v, %v, want whole batches", table, err)
					return
				}
			}
		})
	}
	attached := a.during(func() {
		for _, id := range ids {
			writers.Go(func() {
				for index := uint64(2); index < 2+flushes; index++ {
					a.advance()
					if err := flushAndCopy(t.Context(), s, id, columns(3, samples, index), index); err != nil {
						t.Errorf("shard %d at %d: %v", id, index, err)
						return
					}
				}
			})
		}
		writers.Wait()
	})
	stopReading()
	readers.Wait()
	// More would mean that an attachment has failed and was repeated.
	if attached == 0 || attached > 2*flushes {
		t.Errorf("attached %d times in %d flushes", attached, 2*flushes)
	}
}

// keepMeasuring measures a shard again and again, until the function that it returns is called.
func keepMeasuring(t *testing.T, s *duckdb.Store, id shard.ID) func() {
	t.Helper()
	ctx := t.Context()
	measuring, cancel := context.WithCancel(ctx)
	var measurer sync.WaitGroup
	measurer.Go(func() {
		for measuring.Err() == nil {
			if err := s.MeasureFile(ctx, id); err != nil {
				t.Error(err)
				return
			}
		}
	})
	return func() { cancel(); measurer.Wait() }
}

// TestReattachingDuringMeasuring measures another shard, for which DuckDB holds on to all attached files.
func TestReattachingDuringMeasuring(t *testing.T) {
	var a attachments
	s := a.start(t, 1)
	open(t, s, 0)
	open(t, s, 1)
	stopMeasuring := keepMeasuring(t, s, 1)
	defer stopMeasuring()
	for round := range 20 {
		a.advance()
		s.Reclaim(t.Context())
		if s.NeedsCompaction(0) {
			t.Fatalf("round %d: the file was not attached again", round)
		}
	}
}

func flushAndCopy(ctx context.Context, s *duckdb.Store, id shard.ID, c outbound.Columns, index uint64) error {
	if err := s.Append(ctx, id, c); err != nil {
		return err
	}
	s.Cut(id, outbound.AppliedState{Index: index, Term: 1})
	if _, err := s.Flush(ctx, id); err != nil {
		return err
	}
	made, err := s.MakeSnapshot(ctx, id)
	if err == nil {
		s.ReleaseSnapshot(id, made.Manifest)
	}
	return err
}
