package promql

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/util/teststorage"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

const (
	day = 24 * time.Hour
	// The four hours of random samples are stretched to historyDays, of which the last localDays stay in the shards.
	historyDays, localDays = 14, 4
	comparedStats          = 20
	comparedCharts         = 4
	tokenOfOneCenter       = "token-that-reads-only-dc-d1"
)

// stretched spreads the random samples over the history.
type stretched struct {
	storage.AppenderV2
	begin time.Time
}

func (s stretched) Append(
	ref storage.SeriesRef, ls labels.Labels, start, at int64, v float64, h *histogram.Histogram,
	fh *histogram.FloatHistogram, o storage.AppendV2Options,
) (storage.SeriesRef, error) {
	at = s.begin.UnixMilli() + at*historyDays*day.Milliseconds()/(4*hour)
	return s.AppenderV2.Append(ref, ls, start, at, v, h, fh, o)
}

// archivedCluster is three nodes with an archive in S3, and a Prometheus with the same samples.
type archivedCluster struct {
	random
	t          *testing.T
	nodes      []*fleet.Node
	prometheus *teststorage.TestStorage
	boundary   time.Time
	stats      []adapter.Query
}

// TestStatsAcrossTheArchiveAgreeWithPrometheus repeats random instant queries and charts by days, of archived and local
// days, while samples are deleted, and days are reopened and archived again. With -release, one worker runs that.
func TestStatsAcrossTheArchiveAgreeWithPrometheus(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	store := s3test.Start(t)
	today := time.Now().UTC().Truncate(day)
	c := &archivedCluster{
		random: random{Rand: rand.New(rand.NewPCG(seed, 5))}, t: t, nodes: startWithStore(t, store),
		boundary: today.Add(-localDays * day),
		prometheus: teststorage.New(t, func(o *tsdb.Options) {
			o.OutOfOrderTimeWindow = (historyDays * day).Milliseconds()
		}),
	}
	begin := today.Add(-(historyDays + 1) * day)
	randomFill(t, seed, stretched{asSent{c.prometheus.AppenderV2(t.Context())}, begin})
	randomFill(t, seed, stretched{&remoteWriter{t: t, to: c.nodes[0].Client}, begin})
	for range testseed.Cases(t, comparedStats) {
		c.stats = append(c.stats, c.stat())
	}
	for range testseed.Cases(t, comparedCharts) {
		c.stats = append(c.stats, c.dailyChart())
	}
	c.archive(fmt.Sprintf(`{"url":%q,"after":"2d","keep_local":"%dd","start":true}`, store.URL("archive"), localDays))
	c.compareStats("archived")

	c.delete(c.boundary.Add(-60*time.Hour), c.boundary.Add(time.Hour))
	c.compareStats("after a deletion")

	reopened := c.boundary.Add(-3 * day)
	c.change(http.MethodPost, "/cluster/archive/reopen?from="+reopened.Format(time.DateOnly), "")
	c.compareStats("while days are loaded")
	c.addLateSeries(reopened.Add(time.Hour))
	c.compareStats("reopened")
	c.archive(`{"start":true}`)
	c.compareStats("archived again")
}

func startWithStore(t *testing.T, store *s3test.Server) []*fleet.Node {
	t.Helper()
	tool.NeedLinux(t, "the simulated network")
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte(`center read{dc="d1"} `+tokenOfOneCenter), 0o600); err != nil {
		t.Fatal(err)
	}
	environment := []string{"SHARDS=4", "REPLICATION_FACTOR=1", "TOKENS_FILE=" + tokens}
	for name, value := range store.Env() {
		environment = append(environment, name+"="+value)
	}
	f, err := fleet.New(t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: t.TempDir(), Workers: 2, Direct: true, Environment: environment,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
	f.Nodes[2].Binary = *releaseFlag
	if err := f.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return f.Nodes
}

// stat returns a query with one selector, which has matchers.
func (c *archivedCluster) stat() adapter.Query {
	end := c.boundary.Add(time.Duration(c.Int64N(int64(localDays * day)))).Truncate(time.Millisecond)
	if c.IntN(4) == 0 {
		end = end.Truncate(day)
	}
	function := c.one("rate", "increase", "delta", "resets", "sum_over_time", "avg_over_time", "min_over_time",
		"max_over_time", "count_over_time", "last_over_time", "present_over_time")
	text := fmt.Sprintf("%s(%s{%s}[%s])", function, c.one("level", "level", "requests_total", "requests_total", "odd"),
		c.one(`__unit__=""`, `__unit__="",__type__=""`, `host=~"h[1-4]"`), c.one("5d", "199h", "30d"))
	if c.IntN(3) > 0 {
		text = fmt.Sprintf("%s by (rack) (%s)", c.one("sum", "avg", "min", "max", "count"), text)
	}
	return adapter.Query{Text: text, Start: end, End: end}
}

// dailyChart returns a function of counters at each midnight.
func (c *archivedCluster) dailyChart() adapter.Query {
	text := fmt.Sprintf(`%s(requests_total{__unit__="",__type__=""}[%s])`, c.one("rate", "increase", "delta", "resets"),
		c.one("1d", "1d", "1d15s", "3d"))
	return adapter.Query{Text: text, Start: c.boundary.Add(-historyDays * day), End: c.boundary.Add(day), Step: day}
}

// compareStats sends each query three times, of which the last is reused, as the admin and with a restricted token.
func (c *archivedCluster) compareStats(state string) {
	t, points := c.t, 0
	for i, q := range c.stats {
		restricted := q
		restricted.Text = strings.Replace(q.Text, "}", `,dc="d1"}`, 1)
		for token, equal := range map[string]adapter.Query{node.Token: q, tokenOfOneCenter: restricted} {
			want := queryPrometheus(t.Context(), c.prometheus, equal)
			want.remarks = nil // They have positions in the text.
			for range 3 {
				got := queryNode(t.Context(), c.nodes[i%len(c.nodes)].Client, q, "Authorization", "Bearer "+token)
				got.remarks = nil
				points += compare(t, equal, got, want)
			}
		}
	}
	if t.Failed() || points < 6*len(c.stats) {
		t.Fatalf("%s: %d points were compared", state, points)
	}
}

func (c *archivedCluster) await(ok func(context.Context) error) {
	c.t.Helper()
	if err := fleet.Await(c.t.Context(), 3*time.Minute, ok); err != nil {
		c.t.Fatal(err)
	}
}

// change repeats an idempotent request until it succeeds.
func (c *archivedCluster) change(method, path, body string) {
	c.t.Helper()
	c.await(func(ctx context.Context) error {
		r, err := c.nodes[0].Client.Do(ctx, method, path, body)
		if err == nil && r.Status >= http.StatusMultipleChoices {
			return &node.StatusError{Request: path, Response: r}
		}
		return err
	})
}

// archive sets the archive, and waits until the days before the boundary have left the shards.
func (c *archivedCluster) archive(settings string) {
	c.t.Helper()
	c.change(http.MethodPut, "/cluster/archive", settings)
	c.await(func(ctx context.Context) error {
		var status struct {
			Dropped string `json:"dropped_before"`
		}
		err := c.nodes[0].Client.Get(ctx, "/cluster/archive", &status)
		if err == nil && status.Dropped < c.boundary.Format(time.DateOnly) {
			return fmt.Errorf("only the days before %q are dropped", status.Dropped)
		}
		return err
	})
	c.change(http.MethodPost, "/cluster/flush", "")
}

// delete deletes the samples of one host between two times.
func (c *archivedCluster) delete(from, to time.Time) {
	c.t.Helper()
	form := url.Values{"start": {from.Format(time.RFC3339)}, "end": {to.Format(time.RFC3339)}}
	for _, name := range randomMetrics {
		form.Add("match[]", name+`{host="h1"}`)
	}
	c.change(http.MethodPost, "/api/v1/admin/tsdb/delete_series?"+form.Encode(), "")
	host := labels.MustNewMatcher(labels.MatchEqual, "host", "h1")
	if err := c.prometheus.Delete(c.t.Context(), from.UnixMilli(), to.UnixMilli(), host); err != nil {
		c.t.Fatal(err)
	}
}

// addLateSeries gives each metric another series, as soon as its day is open.
func (c *archivedCluster) addLateSeries(at time.Time) {
	c.t.Helper()
	add := func(to storage.AppenderV2) error {
		for _, name := range randomMetrics {
			series := labels.FromStrings("__name__", name, "host", "h2", "dc", "d1", "rack", "late")
			for i := range int64(3) {
				ms := at.UnixMilli() + i*hour
				if _, err := to.Append(0, series, 0, ms, float64(i), nil, nil, storage.AppendV2Options{}); err != nil {
					return err
				}
			}
		}
		return to.Commit()
	}
	if err := add(c.prometheus.AppenderV2(c.t.Context())); err != nil {
		c.t.Fatal(err)
	}
	c.await(func(context.Context) error { return add(&remoteWriter{t: c.t, to: c.nodes[0].Client}) })
}
