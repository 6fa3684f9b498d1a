package duckdb_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestQueriesReadWhatTheySelect compares the bytes that cold queries read with those for one series. It counts the
// reads of the whole process, so it must not run in parallel with other tests.
func TestQueriesReadWhatTheySelect(t *testing.T) {
	const hosts, cores, samples = 200, 150, 30
	n := newNode(t, duckdb.Options{CacheBytesMax: -1})
	s := start(t, n)
	open(t, s, 0)
	random := rand.New(rand.NewPCG(1, 0))
	var c outbound.Columns
	for i := range uint32(hosts * cores) {
		c.Keys = append(c.Keys, fmt.Sprintf(`cpu{core="%d",host="%d"}`, i%cores, i/cores))
		for second := range int64(samples) {
			c.Series = append(c.Series, i)
			c.Timestamps = append(c.Timestamps, second*1e6)
			c.Values = append(c.Values, random.Float64())
		}
	}
	must(t, s.Append(t.Context(), 0, c))
	cutAndFlush(t, s, 1)

	bytesFor := func(series int, tags ...metric.Matcher) float64 {
		t.Helper()
		matchers, err := metric.NewSelection(tags)
		must(t, err)
		q, err := rawdata.NewQuery(rawdata.Selector{Metric: everything(t).Metric(), Matchers: matchers})
		must(t, err)
		stop(t, n)
		s = start(t, n)
		open(t, s, 0)
		before := bytesReadByProcess(t)
		result, err := s.ReadSamples(t.Context(), []shard.ID{0}, q)
		if err != nil || result.Len() != series*samples {
			t.Fatalf("%v has %d samples, %v, want %d", tags, result.Len(), err, series*samples)
		}
		return bytesReadByProcess(t) - before
	}
	anyOf := func(key string, values ...string) metric.Matcher {
		return metric.Matcher{Key: key, Op: metric.MatchAnyOf, Values: values}
	}
	check := func(file string) {
		t.Helper()
		one := bytesFor(1, anyOf("host", "20"), anyOf("core", "3"))
		for name, got := range map[string]float64{
			"one host":           bytesFor(cores, anyOf("host", "20")),
			"two distant series": bytesFor(2, anyOf("host", "20", "170"), anyOf("core", "3")),
			"two distant hosts":  bytesFor(2*cores, anyOf("host", "20", "170")),
		} {
			t.Logf("%s in %s: %.2f times the bytes of one series", name, file, got/one)
			if got > 2.5*one {
				t.Errorf("%s in %s: %.0f bytes, want at most 2.5 times %.0f", name, file, got, one)
			}
		}
	}
	n.options.SealBytes = 6 << 20
	check("the head")
	appendNoise(t, s, "later", 2, daySamples)
	cutAndFlush(t, s, 2)
	compactFully(t, s, false)
	if s.Upkeep().SealedFiles == 0 {
		t.Fatal("nothing was sealed")
	}
	check("sealed files")
}

func bytesReadByProcess(t *testing.T) (bytes float64) {
	t.Helper()
	text, err := os.ReadFile("/proc/self/io")
	must(t, err)
	_, err = fmt.Sscanf(string(text), "rchar: %f", &bytes)
	must(t, err)
	return bytes
}
