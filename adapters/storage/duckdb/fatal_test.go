package duckdb_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// corruptions collects the shards that a store reports as corrupt.
type corruptions struct {
	mu    sync.Mutex
	times map[shard.ID]int
}

func (d *corruptions) record(id shard.ID, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.times == nil {
		d.times = map[shard.ID]int{}
	}
	if fault.KindOf(err) == fault.Corrupt {
		d.times[id]++
	}
}

func (d *corruptions) count(id shard.ID) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.times[id]
}

// failing injects message for the next left statements that begin with prefix.
type failing struct {
	prefix, message string
	left            atomic.Int64
}

func (f *failing) fault(statement string) string {
	if strings.HasPrefix(statement, f.prefix) && f.left.Add(-1) >= 0 {
		return f.message
	}
	return ""
}

const fatalMessage = "FATAL Error: injected"

// TestFatalErrorCostsOneShard has DuckDB fail during one shard's flush. The other shards lose nothing, not even samples
// that are only in memory, and that one is rebuilt.
func TestFatalErrorCostsOneShard(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	for id := range shard.ID(3) {
		open(t, s, id)
		fill(t, s, id, 3, 1000, 1)
	}
	stop(t, n)
	var reported corruptions
	n.options.OnCorrupt = reported.record
	f := &failing{prefix: "COMMIT", message: fatalMessage}
	n.options = n.options.WithFault(f.fault)
	s = start(t, n)
	for id := range shard.ID(3) {
		open(t, s, id)
		if err := s.Append(t.Context(), id, columns(4, 100, 2)); err != nil {
			t.Fatal(err)
		}
	}
	s.Cut(1, outbound.AppliedState{Index: 2}) // Cut and not flushed while it happens.
	s.Cut(0, outbound.AppliedState{Index: 2})
	f.left.Store(1)
	if _, err := s.Flush(t.Context(), 0); fault.KindOf(err) != fault.Corrupt {
		t.Fatalf("Flush: %v, want Corrupt", err)
	}
	if reported.count(0) != 1 || reported.count(1)+reported.count(2) != 0 {
		t.Fatalf("reported %v, want shard 0 alone", reported.times)
	}
	for id := shard.ID(1); id < 3; id++ {
		if count, sum, err := totals(t, s, id); err != nil || count != 1100 || sum != 1200 {
			t.Fatalf("shard %d: count=%d sum=%v, %v", id, count, sum, err)
		}
	}
	for what, err := range map[string]error{
		"Partials": func() error { _, _, err := totals(t, s, 0); return err }(),
		"Flush":    func() error { _, err := s.Flush(t.Context(), 0); return err }(),
		"Make":     func() error { _, err := s.MakeSnapshot(t.Context(), 0); return err }(),
	} {
		if fault.KindOf(err) != fault.Corrupt {
			t.Errorf("%s of the damaged shard: %v, want Corrupt", what, err)
		}
	}
	s.Cut(2, outbound.AppliedState{Index: 2})
	for id := shard.ID(1); id < 3; id++ {
		if durable, err := s.Flush(t.Context(), id); err != nil || durable != 2 {
			t.Fatalf("Flush(%d)=%d, %v, want 2", id, durable, err)
		}
	}
	heal(t, s, 0)
	stop(t, n)
	s = start(t, n)
	for id, want := range []uint64{1000, 1100, 1100} {
		open(t, s, shard.ID(id))
		if count, _, err := totals(t, s, shard.ID(id)); err != nil || count != want {
			t.Fatalf("shard %d: count=%d, %v, want %d", id, count, err, want)
		}
	}
}

// heal quarantines a shard and fills it again, as replication would.
func heal(t *testing.T, s *duckdb.Store, id shard.ID) {
	t.Helper()
	if err := s.Quarantine(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	if state := open(t, s, id); state.Index != 0 {
		t.Fatalf("a quarantined shard opened at %d", state.Index)
	}
	fill(t, s, id, 3, 1000, 1)
	if count, sum, err := totals(t, s, id); err != nil || count != 1000 || sum != 1000 {
		t.Fatalf("healed: count=%d sum=%v, %v", count, sum, err)
	}
}

// TestRepeatedFatalErrorsArePermanent checks that DuckDB is not restarted indefinitely.
func TestRepeatedFatalErrorsArePermanent(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	shards := shard.ID(session.RestartsMax + 2)
	for id := range shards {
		open(t, s, id)
	}
	stop(t, n)
	var reported corruptions
	n.options.OnCorrupt = reported.record
	f := &failing{prefix: "COMMIT", message: fatalMessage}
	n.options = n.options.WithFault(f.fault)
	s = start(t, n)
	for id := range shards {
		open(t, s, id)
		if err := s.Append(t.Context(), id, columns(1, 1, 1)); err != nil {
			t.Fatal(err)
		}
	}
	f.left.Store(1000)
	for id := range shards {
		s.Cut(id, outbound.AppliedState{Index: 1})
		_, err := s.Flush(t.Context(), id)
		want := "shard_corrupt"
		if int(id) >= session.RestartsMax {
			want = "storage_failed"
		}
		if err == nil || fault.From(err).Code() != want {
			t.Fatalf("flush %d: %v, want %s", id, err, want)
		}
	}
	if _, _, err := totals(t, s, shards-1); err != nil {
		t.Errorf("what is in memory alone: %v", err)
	}
	if reported.count(0) != 1 || reported.count(shards-1) != 0 {
		t.Errorf("reported %v", reported.times)
	}
}

// TestFatalErrorDuringQueries runs queries while DuckDB is restarted. They must return no wrong results, and no errors
// except for the corrupt shard.
func TestFatalErrorDuringQueries(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	open(t, s, 1)
	fill(t, s, 0, 3, 1000, 1)
	fill(t, s, 1, 300, 100_000, 1)
	stop(t, n)
	f := &failing{prefix: "COMMIT", message: fatalMessage}
	n.options = n.options.WithFault(f.fault)
	s = start(t, n)
	open(t, s, 0)
	open(t, s, 1)
	var readers sync.WaitGroup
	done := make(chan struct{})
	queried := make(chan struct{}, 3)
	for range cap(queried) {
		readers.Go(func() {
			for first := true; ; first = false {
				if count, sum, err := totals(t, s, 1); err != nil || count != 100_000 || sum != 100_000 {
					t.Errorf("count=%d sum=%v, %v", count, sum, err)
				}
				if first {
					queried <- struct{}{}
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	for range cap(queried) {
		<-queried
	}
	s.Cut(0, outbound.AppliedState{Index: 2})
	f.left.Store(1)
	if _, err := s.Flush(t.Context(), 0); fault.KindOf(err) != fault.Corrupt {
		t.Errorf("Flush: %v, want Corrupt", err)
	}
	close(done)
	readers.Wait()
}

// TestFatalQueryNamesItsShard has DuckDB fail during a query of several shards: the retry reads file by file and
// identifies the corrupt one.
func TestFatalQueryNamesItsShard(t *testing.T) {
	var reported corruptions
	// without a cache every query reaches DuckDB
	n := newNode(t, duckdb.Options{OnCorrupt: reported.record, CacheBytesMax: -1})
	var armed atomic.Bool
	n.options = n.options.WithFault(func(statement string) string {
		if armed.Load() && strings.HasPrefix(statement, "SELECT") && strings.Contains(statement, " s1_1.hours") {
			return "INTERNAL Error: database has been invalidated because of a previous fatal error. " +
				"The database must be restarted prior to being used again."
		}
		return ""
	})
	s := start(t, n)
	ids := []shard.ID{0, 1, 2}
	for _, id := range ids {
		open(t, s, id)
		fill(t, s, id, 3, 1000, 1)
	}
	armed.Store(true)
	if _, err := s.Partials(t.Context(), ids, everything(t)); fault.KindOf(err) != fault.Corrupt {
		t.Fatalf("Partials: %v, want Corrupt", err)
	}
	armed.Store(false)
	if reported.count(1) != 1 || reported.count(0)+reported.count(2) != 0 {
		t.Fatalf("reported %v, want shard 1 alone", reported.times)
	}
	heal(t, s, 1)
	table, err := s.Partials(t.Context(), ids, everything(t))
	if err != nil || table.Groups[0].Cells[0].Partial.Count() != 3000 {
		t.Fatalf("after healing: %+v, %v", table, err)
	}
}

// TestFatalErrorDuringWaitingCommit makes DuckDB fail while a flush holds a connection and waits for a reader before it
// removes rows. The restart must not wait for the flush, which waits for the reader, which waits for the restart.
func TestFatalErrorDuringWaitingCommit(t *testing.T) {
	n := newNode(t, duckdb.Options{CacheBytesMax: -1}) // so that queries use SQL
	written, fail := make(chan struct{}), atomic.Bool{}
	var once sync.Once
	n.options = n.options.WithFault(func(statement string) string {
		if strings.HasPrefix(statement, "INSERT INTO s0_1.state") && fail.Load() {
			once.Do(func() { close(written) })
		}
		if strings.HasPrefix(statement, "SELECT series_id + ") && fail.CompareAndSwap(true, false) {
			return fatalMessage
		}
		return ""
	})
	s := start(t, n)
	for id := range shard.ID(2) {
		open(t, s, id)
		fill(t, s, id, 3, 1000, 1)
	}
	fail.Store(true)
	if _, err := s.Delete(t.Context(), 0,
		outbound.Deletion{Metric: everything(t).Metric(), Range: calendar.AllTime()}); err != nil {
		t.Fatal(err)
	}
	s.Cut(0, outbound.AppliedState{Index: 9, Term: 1})
	release := s.HoldRows(0)
	flushed := make(chan error, 1)
	go func() {
		_, err := s.Flush(t.Context(), 0)
		flushed <- err
	}()
	<-written
	returned := make(chan error, 1)
	go func() {
		_, _, err := totals(t, s, 1)
		returned <- err
	}()
	select {
	case err := <-returned:
		if fault.KindOf(err) != fault.Corrupt {
			t.Errorf("the query that made DuckDB fail: %v, want Corrupt", err)
		}
	case <-time.After(time.Minute):
		t.Error("DuckDB is not restarted while a commit waits for a reader")
	}
	release()
	if err := <-flushed; err != nil {
		t.Errorf("Flush: %v", err)
	}
	if count, _, err := totals(t, s, 0); count != 0 || err != nil {
		t.Errorf("%d samples after all were deleted, %v", count, err)
	}
}
