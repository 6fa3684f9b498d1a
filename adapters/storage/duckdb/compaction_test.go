package duckdb_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// compactFully compacts until there is nothing left to do, and returns the number of steps.
func compactFully(t *testing.T, s *duckdb.Store, all bool) (steps int) {
	t.Helper()
	for more := true; more; steps++ {
		var err error
		if more, err = s.Compact(t.Context(), 0, all); err != nil {
			t.Fatal(err)
		}
		if steps > 1000 {
			t.Fatal("compaction does not terminate")
		}
	}
	return steps
}

// runsOf returns the numbers of runs and samples in the file of shard 0.
func runsOf(t *testing.T, s *duckdb.Store) (runs, rows int64) {
	t.Helper()
	err := s.QueryFile(t.Context(), 0, "SELECT count(*), coalesce(sum(rows), 0)::BIGINT FROM file.runs",
		func(c engine.DataChunk) error {
			runs, rows = c.Int64s(0)[0], c.Int64s(1)[0]
			return nil
		})
	if err != nil {
		t.Fatal(err)
	}
	return runs, rows
}

// TestCompactionKeepsContent flushes, replaces, deletes and compacts at random, in place and into new files,
// beginning with runs of the old form. It compares digests with the memory adapter, and rollups with samples.
func TestCompactionKeepsContent(t *testing.T) {
	tier.Long(t)
	t.Run("in place", func(t *testing.T) { compactionKeepsContent(t, duckdb.Options{}.WithRewriteFrom(math.MaxInt64)) })
	t.Run("rewrite", func(t *testing.T) { compactionKeepsContent(t, duckdb.Options{}.WithRewriteFrom(1)) })
}

func compactionKeepsContent(t *testing.T, o duckdb.Options) {
	t.Helper()
	r := rand.New(rand.NewPCG(testseed.Get(t), 1))
	p := pointsFile.pair(t, o)
	rounds := 60
	if !tier.IsLong() {
		rounds = 25
	}
	for range rounds {
		c := randomColumns(r, 1+r.IntN(300))
		spread := []int64{1, 60_000_000, hour, 30 * hour}[r.IntN(4)]
		for i := range c.Timestamps {
			c.Timestamps[i] *= spread
		}
		if r.IntN(3) == 0 {
			c.Rule = rules.Overwrite
		}
		p.append(c)
		switch r.IntN(8) {
		case 0, 1, 2:
			p.flush()
		case 3:
			p.delete(t, r)
		case 4:
			compactFully(t, p.duck, true)
		case 5:
			compactFully(t, p.duck, false)
		}
		if a, b := p.pin(p.duck)(), p.pin(p.memory)(); !bytes.Equal(a, b) {
			t.Fatalf("digest %x, in memory %x", a, b)
		}
		checkRollups(t, p.duck, 0)
	}
	p.flush()
	compactFully(t, p.duck, true)
	if a, b := p.pin(p.duck)(), p.pin(p.memory)(); !bytes.Equal(a, b) {
		t.Fatalf("digest %x, in memory %x", a, b)
	}
	checkRollups(t, p.duck, 0)
}

// delete deletes a random range of one metric.
func (p *pair) delete(t *testing.T, r *rand.Rand) {
	t.Helper()
	name, err := metric.New(fmt.Sprintf("m%d", r.IntN(3)))
	if err != nil {
		t.Fatal(err)
	}
	scale := []int64{1, 60_000_000, hour}[r.IntN(3)]
	from := metric.Timestamp((r.Int64N(50) - 25) * scale)
	to := from + metric.Timestamp(r.Int64N(20)*scale)
	span, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		t.Fatal(err)
	}
	d := outbound.Deletion{Metric: name, Range: span}
	if r.IntN(2) == 0 {
		digit := []string{".*" + strconv.Itoa(r.IntN(3))}
		d.Matchers, err = metric.NewSelection([]metric.Matcher{
			{Key: "a", Op: metric.MatchNotPattern, Values: digit},
			{Key: "host", Op: metric.MatchNotPattern, Values: digit},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	a, err := p.duck.Delete(t.Context(), 0, d)
	if err != nil {
		t.Fatal(err)
	}
	b, err := p.memory.Delete(t.Context(), 0, d)
	if err != nil || a != b {
		t.Fatalf("existed: %v, in memory %v, %v", a, b, err)
	}
}

// TestCompactionIntoNewFiles repeatedly compacts most of a file, which rewrites it, while queries run. Each query must
// see everything flushed before it began exactly once, and nothing written after it ended.
func TestCompactionIntoNewFiles(t *testing.T) {
	tier.Long(t)
	n := newNode(t, duckdb.Options{}.WithRewriteFrom(1))
	s := start(t, n)
	open(t, s, 0)
	const flushes, samples = 12, 20_000
	var begun, ended atomic.Uint64 // flushes
	stopped, queried := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(queried)
		for {
			least := ended.Load()
			count, _, err := totals(t, s, 0)
			if most := begun.Load(); err != nil || count < least*samples || count > most*samples || count%samples != 0 {
				t.Errorf("%d samples, %v, between flushes %d and %d", count, err, least, most)
			}
			select {
			case <-stopped:
				return
			default:
			}
		}
	}()
	for index := uint64(1); index <= flushes; index++ {
		begun.Store(index)
		fill(t, s, 0, 5, samples, index)
		ended.Store(index)
		compactFully(t, s, true)
	}
	close(stopped)
	<-queried
	if runs, rows := runsOf(t, s); runs != 1 || rows != flushes*samples {
		t.Errorf("%d runs with %d samples", runs, rows)
	}
	if done := s.CompactionTotals(); done.Rewrites < flushes/2 || done.Compactions != flushes-1 {
		t.Errorf("%+v: want a compaction for each flush but the first, most of them into new files", done)
	}
	checkRollups(t, s, 0)
	stop(t, n)
	s = start(t, n)
	open(t, s, 0)
	if count, sum, err := totals(t, s, 0); err != nil || count != flushes*samples ||
		sum != samples*flushes*(flushes+1)/2 {
		t.Errorf("after a restart: count=%d sum=%v, %v", count, sum, err)
	}
}

// TestCompactionIsTiered flushes many runs of one size. Each row must be compacted only a few times, and few runs may
// remain.
func TestCompactionIsTiered(t *testing.T) {
	tier.Long(t)
	s := start(t, newNode(t, duckdb.Options{}))
	open(t, s, 0)
	const flushes, samples = 40, 500
	compactions := 0
	for index := uint64(1); index <= flushes; index++ {
		fill(t, s, 0, 5, samples, index)
		for s.NeedsCompaction(0) {
			if _, err := s.Compact(t.Context(), 0, false); err != nil {
				t.Fatal(err)
			}
			compactions++
		}
		if runs, rows := runsOf(t, s); runs > 10 || rows != int64(index*samples) {
			t.Fatalf("after flush %d: %d runs with %d samples", index, runs, rows)
		}
	}
	if compactions < 3 || compactions > flushes/2 {
		t.Errorf("%d compactions of %d flushes", compactions, flushes)
	}
	compactFully(t, s, true)
	if runs, rows := runsOf(t, s); runs != 1 || rows != flushes*samples {
		t.Errorf("after full compaction: %d runs with %d samples", runs, rows)
	}
	checkRollups(t, s, 0)
}

// TestLoweredCutoffAfterExpiry lowers a cut-off after windows were dropped. Their samples must not reappear, and new
// ones must be dropped when they expire.
func TestLoweredCutoffAfterExpiry(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	index := uint64(0)
	flush := func() {
		t.Helper()
		index++
		s.Cut(0, outbound.AppliedState{Index: index, Term: 1})
		if _, err := s.Flush(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
	}
	write := func(key string, at int64) {
		t.Helper()
		err := s.Append(t.Context(), 0,
			outbound.Columns{Keys: []string{key}, Series: []uint32{0}, Timestamps: []int64{at}, Values: []float64{1}})
		if err != nil {
			t.Fatal(err)
		}
	}
	epoch := uint64(0)
	retain := func(before, rows int64) {
		t.Helper()
		epoch++
		rules := []metric.CutoffRule{{Pattern: "kept", Before: metric.TimestampMin}}
		if err := s.Retain(t.Context(), 0,
			metric.Cutoffs{Epoch: epoch, Default: metric.Timestamp(before), Rules: rules}); err != nil {
			t.Fatal(err)
		}
		flush()
		compactFully(t, s, false)
		if _, got := runsOf(t, s); got != rows {
			t.Errorf("%d rows behind the cut-off %d, want %d", got, before, rows)
		}
	}
	write("kept", 5*hour) // Its windows remain and are examined again.
	write("gone", 5*hour)
	flush()
	retain(2*day, 1)
	retain(int64(metric.TimestampMin), 1)
	stop(t, n)
	s = start(t, n)
	open(t, s, 0)
	name, err := metric.New("gone")
	if err != nil {
		t.Fatal(err)
	}
	if got, ok, err := s.Latest(t.Context(), []shard.ID{0}, reads.Latest{Metric: name}); ok || err != nil {
		t.Errorf("the newest sample is %v, %v, want none", got, err)
	}
	retain(2*day, 1)
	retain(int64(metric.TimestampMin), 1)
	write("gone", 6*hour)
	flush()
	retain(2*day, 1)
}

func TestRetentionDropsWindows(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	var c outbound.Columns
	c.Keys = []string{"kept", "dropped"}
	for i := range 10 * 24 {
		for series := range uint32(2) {
			c.Series, c.Timestamps, c.Values = append(c.Series, series), append(c.Timestamps, int64(i)*hour),
				append(c.Values, 1)
		}
	}
	if err := s.Append(t.Context(), 0, c); err != nil {
		t.Fatal(err)
	}
	s.Cut(0, outbound.AppliedState{Index: 1, Term: 1})
	if _, err := s.Flush(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	index := uint64(1)
	for _, step := range []struct{ days, rows int64 }{{4, 240 + 6*24}, {2, 240 + 6*24}, {20, 240}} {
		if err := s.Retain(t.Context(), 0, metric.Cutoffs{Default: metric.TimestampMin, Rules: []metric.CutoffRule{
			{Pattern: "drop*", Before: metric.Timestamp(step.days*day + hour)},
		}}); err != nil {
			t.Fatal(err)
		}
		compactFully(t, s, false)
		if step.days == 4 {
			if _, rows := runsOf(t, s); rows != 480 {
				t.Errorf("%d rows are left, though the cut-off is not durable", rows)
			}
		}
		index++
		s.Cut(0, outbound.AppliedState{Index: index, Term: 1})
		if _, err := s.Flush(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		compactFully(t, s, false)
		if _, rows := runsOf(t, s); rows != step.rows {
			t.Errorf("behind day %d: %d rows, want %d", step.days, rows, step.rows)
		}
		checkRollups(t, s, 0)
	}
	stop(t, n)
	s = start(t, n)
	open(t, s, 0)
	name, err := metric.New("dropped")
	if err != nil {
		t.Fatal(err)
	}
	if _, found, err := s.Latest(t.Context(), []shard.ID{0}, reads.Latest{Metric: name}); found || err != nil {
		t.Errorf("what was dropped came back: %v", err)
	}
}

// TestSpaceIsReclaimed deletes most of a file and compacts while queries run. The file must shrink, and its remaining
// samples must survive a restart.
func TestSpaceIsReclaimed(t *testing.T) {
	tier.Long(t)
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	r := rand.New(rand.NewPCG(3, 4))
	for index := range uint64(2) {
		c := outbound.Columns{Keys: []string{"cpu", "gone"}}
		for i := range 1_500_000 {
			c.Series = append(c.Series, uint32(i%2))
			c.Timestamps = append(c.Timestamps, int64(index)*day+int64(i/2)*50_000)
			c.Values = append(c.Values, r.Float64())
		}
		for i := range c.Series {
			if c.Series[i] == 0 && i%20 != 0 {
				c.Series[i] = 1
			}
		}
		if err := s.Append(t.Context(), 0, c); err != nil {
			t.Fatal(err)
		}
		s.Cut(0, outbound.AppliedState{Index: index + 1, Term: 1})
		if _, err := s.Flush(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
	}
	before := sizeOfFiles(t, n)
	name, err := metric.New("gone")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Delete(t.Context(), 0, outbound.Deletion{Metric: name, Range: calendar.AllTime()}); err != nil {
		t.Fatal(err)
	}
	s.Cut(0, outbound.AppliedState{Index: 3, Term: 1})
	if _, err := s.Flush(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	wantCount, wantSum, err := totals(t, s, 0)
	if err != nil || wantCount != 150_000 {
		t.Fatalf("count=%d, %v", wantCount, err)
	}
	ended := make(chan struct{})
	queried := make(chan struct{})
	go func() {
		defer close(queried)
		for {
			if count, _, err := totals(t, s, 0); err != nil || count != wantCount {
				t.Errorf("meanwhile count=%d, %v", count, err)
			}
			select {
			case <-ended:
				return
			default:
			}
		}
	}()
	compactFully(t, s, false)
	close(ended)
	<-queried
	if after := sizeOfFiles(t, n); after > before/4 || s.CompactionTotals().Rewrites != 1 ||
		s.CompactionTotals().BytesFreed == 0 {
		t.Errorf("%d bytes before, %d after, %+v", before, after, s.CompactionTotals())
	}
	checkRollups(t, s, 0)
	checkNoneHeld(t, n)
	fill(t, s, 0, 3, 1000, 9)
	for range 2 {
		if count, sum, err := totals(t, s, 0); err != nil || count != wantCount+1000 ||
			math.Abs(sum-wantSum-9000) > 1e-6 {
			t.Fatalf("count=%d sum=%v, %v", count, sum, err)
		}
		stop(t, n)
		s = start(t, n)
		open(t, s, 0)
	}
}

// sizeOfFiles returns the size of the files of shard 0.
func sizeOfFiles(t *testing.T, n *node) (bytes int64) {
	t.Helper()
	files, err := filepath.Glob(shardFile(n, 0, "*.duckdb*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range files {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		bytes += info.Size()
	}
	return bytes
}

// TestNewFilesKeepTheOrder compacts a window with many runs into a new file. The rows of another window are copied and
// must keep their order, since it decides which of several samples with one timestamp is the newest.
func TestNewFilesKeepTheOrder(t *testing.T) {
	tier.Long(t)
	s := start(t, newNode(t, duckdb.Options{}.WithRewriteFrom(1)))
	open(t, s, 0)
	const large, small, flushes = 700_000, 60_000, 14
	write := func(index uint64, begin int64, samples int) {
		c := columns(2, samples, index)
		for i := range c.Timestamps {
			c.Timestamps[i] = begin + int64(i/4)*1_000 // each time twice
			c.Values[i] = float64(index)*large + float64(i)
		}
		if err := s.Append(t.Context(), 0, c); err != nil {
			t.Fatal(err)
		}
		s.Cut(0, outbound.AppliedState{Index: index, Term: 1})
		if _, err := s.Flush(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
	}
	write(1, 0, large)
	for index := uint64(2); index < 2+flushes; index++ {
		write(index, day+int64(index)*hour, small)
	}
	compactFully(t, s, true)
	if s.CompactionTotals().Rewrites == 0 {
		t.Fatal("nothing was compacted into a new file")
	}
	text := "SELECT count(*) FROM (SELECT value, lag(value) OVER (PARTITION BY series_id, since, " +
		"gen ORDER BY place) AS before FROM file.samples()) WHERE value < before"
	err := s.QueryFile(t.Context(), 0, text, func(c engine.DataChunk) error {
		if wrong := c.Int64s(0)[0]; wrong != 0 {
			t.Errorf("%d samples come before one that was written before them", wrong)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if runs, rows := runsOf(t, s); runs != 2 || rows != large+flushes*small {
		t.Errorf("%d runs with %d samples", runs, rows)
	}
}
