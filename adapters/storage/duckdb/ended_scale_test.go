package duckdb_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// samplesAt returns a sample at each of times for count series of a metric.
func samplesAt(name string, count int, times ...int64) (c outbound.Columns) {
	for i := range count {
		c.Keys = append(c.Keys, fmt.Sprintf(`%s{host="%05d"}`, name, i))
		for _, at := range times {
			c.Series = append(c.Series, uint32(i))
			c.Timestamps, c.Values = append(c.Timestamps, at), append(c.Values, float64(i))
		}
	}
	return c
}

// evictAll ends all series in both stores, and evicts them.
func (p *pair) evictAll() {
	p.t.Helper()
	for _, s := range []outbound.Storage{p.duck, p.memory} {
		ending := outbound.Ending{Before: metric.TimestampMax, Limit: 1 << 20}
		if _, err := s.EndSeries(p.t.Context(), 0, ending); err != nil {
			p.t.Fatal(err)
		}
	}
	p.flush()
	endAll(p.t, p.duck)
	if left := p.duck.SeriesInMemory(0); left != 0 {
		p.t.Fatalf("%d series are still in memory", left)
	}
}

func (p *pair) checkEqual() {
	p.t.Helper()
	if got, want := p.duck.CountSeries(0), p.memory.CountSeries(0); got != want {
		p.t.Fatalf("series %+v, in memory %+v", got, want)
	}
	if got, want := p.pin(p.duck)(), p.pin(p.memory)(); !bytes.Equal(got, want) {
		p.t.Fatalf("digest %x, in memory %x", got, want)
	}
}

// countingPair also returns the number of statements that have contained text.
func countingPair(t *testing.T, text string) (*pair, *atomic.Int64) {
	t.Helper()
	var count atomic.Int64
	return newPairOf(t, duckdb.Options{}.WithFault(func(statement string) string {
		if strings.Contains(statement, text) {
			count.Add(1)
		}
		return ""
	})), &count
}

func TestEndedSeriesExpireInOneScanPerCutoff(t *testing.T) {
	p, scans := countingPair(t, ".ended WHERE metric_id")
	for _, name := range []string{"debug_a", "debug_b", "cpu"} {
		p.append(samplesAt(name, 6, 10))
		p.append(samplesAt(name, 3, 20))
		p.append(samplesAt(name, 1, 30))
	}
	p.evictAll()
	scans.Store(0)
	cutoffs := metric.Cutoffs{Epoch: 1, Default: 20, Rules: []metric.CutoffRule{{Pattern: "debug_*", Before: 21}}}
	for _, s := range []outbound.Storage{p.duck, p.memory} {
		if err := s.Retain(t.Context(), 0, cutoffs); err != nil {
			t.Fatal(err)
		}
	}
	if ended := p.duck.CountSeries(0).Ended; ended != 5 || scans.Load() != 2 {
		t.Errorf("%d ended series after %d scans by metric, want 5 after 2", ended, scans.Load())
	}
	p.checkEqual()
}

// TestEndedSeriesAreLoadedOnlyIfTheySurvive deletes from the middle of the window in which all series began.
func TestEndedSeriesAreLoadedOnlyIfTheySurvive(t *testing.T) {
	p, loads := countingPair(t, "value, key FROM")
	p.append(samplesAt("cpu", 3, 10))
	p.append(samplesAt("cpu", 50, 20, 30))
	p.append(samplesAt("mem", 50, 20, 30))
	p.evictAll()
	from := metric.Timestamp(20)
	span, err := calendar.NewTimeRange(&from, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"cpu", "mem"} {
		name, err := metric.New(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range []outbound.Storage{p.duck, p.memory} {
			if existed, err := s.Delete(t.Context(), 0, outbound.Deletion{Metric: name, Range: span}); !existed {
				t.Fatalf("Delete(%s)=false, %v", text, err)
			}
		}
	}
	if ended := p.duck.CountSeries(0).Ended; ended != 3 || loads.Load() != 1 {
		t.Errorf("%d ended series after %d loads, want 3 after 1", ended, loads.Load())
	}
	p.checkEqual()
}

// TestEndedKeysAreMissedOnce repeats a write that a limit rejects. Its series are then accepted, evicted and found.
func TestEndedKeysAreMissedOnce(t *testing.T) {
	p, lookups := countingPair(t, "hash IN")
	const old, all = 3000, 5000
	p.append(samplesAt("cpu", old, 1))
	p.evictAll()
	rejected := samplesAt("cpu", all, 2)
	rejected.Limits = outbound.SeriesLimits{Shard: 1, Metric: 1}
	for range 3 {
		for _, s := range []outbound.Storage{p.duck, p.memory} {
			if err := s.Append(t.Context(), 0, rejected); err == nil {
				t.Fatal("the limit has rejected nothing")
			}
		}
	}
	if lookups.Load() != 1 {
		t.Errorf("%d lookups, want 1", lookups.Load())
	}
	p.append(samplesAt("cpu", all, 3))
	p.evictAll()
	p.append(samplesAt("cpu", all, 4))
	p.checkEqual()
}

// TestEndedSeriesBeyondOneBatch has more evicted series than a digest or a listing holds in memory.
func TestEndedSeriesBeyondOneBatch(t *testing.T) {
	tier.Long(t)
	p := newPair(t)
	p.append(samplesAt("late", 67_000, 30))
	p.append(samplesAt("early", 3000, 10, 30))
	p.evictAll()
	p.checkEqual()
	left, err := filepath.Glob(filepath.Join(p.directory, folder.Temp, "digest-*"))
	if err != nil || len(left) > 0 {
		t.Errorf("temporary files %q, %v", left, err)
	}
	for kind, want := range map[metric.ListingKind][]string{
		metric.ListSeries: samplesAt("early", 3000).Keys, metric.ListMetrics: {"early"},
	} {
		listing, err := metric.NewListing(metric.ListingSpec{Kind: kind, Before: 20, Limit: 5000})
		if err != nil {
			t.Fatal(err)
		}
		got, err := p.duck.ListSeries(t.Context(), []shard.ID{0}, listing)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("listing %v: %d items, %v, want %d", kind, len(got), err, len(want))
		}
	}
}

// TestKeyFilterIsBuiltInTheBackground finds ended series before the filter exists, and one that is evicted afterwards.
func TestKeyFilterIsBuiltInTheBackground(t *testing.T) {
	p, builds := countingPair(t, "SELECT hash FROM")
	p.append(samplesAt("cpu", 100, 1))
	p.evictAll()
	p.append(samplesAt("cpu", 10, 2))
	if builds.Load() != 0 || !p.duck.NeedsCompaction(0) {
		t.Fatalf("a write has built the filter %d times, or has not requested it", builds.Load())
	}
	compactFully(t, p.duck, false)
	p.append(samplesAt("cpu", 101, 3))
	p.evictAll()
	p.append(samplesAt("cpu", 101, 4))
	compactFully(t, p.duck, false)
	if builds.Load() != 1 {
		t.Errorf("the filter was built %d times, want once", builds.Load())
	}
	p.checkEqual()
}

func TestEndedSeriesCauseNoSeal(t *testing.T) {
	t.Parallel()
	s := &sealedShard{T: t, node: newNode(t, duckdb.Options{SealBytes: 2 << 20})}
	s.start()
	pods, random := samplesAt("pod", 10_000, 1), rand.NewChaCha8([32]byte{})
	for i := range pods.Keys {
		var id [300]byte
		_, _ = random.Read(id[:])
		pods.Keys[i] = fmt.Sprintf(`pod{id="%x"}`, id)
	}
	must(t, s.Append(t.Context(), 0, pods))
	_, err := s.EndSeries(t.Context(), 0, outbound.Ending{Before: 2, Limit: len(pods.Keys)})
	must(t, err)
	constant := columns(10, 200_000, 0)
	clear(constant.Values)
	must(t, s.Append(t.Context(), 0, constant))
	s.flush()
	appendNoise(t, s.Store, "cpu", 1, 10)
	s.flush()
	s.compact()
	s.check(0)
	appendNoise(t, s.Store, "cpu", 1, 300_000)
	s.flush()
	appendNoise(t, s.Store, "cpu", 2, 10)
	s.flush()
	s.compact()
	s.check(1)
}
