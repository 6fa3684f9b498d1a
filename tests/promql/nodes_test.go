package promql

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/teststorage"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

var releaseFlag = flag.String("release", "", "the binary of the last release, which one of three nodes then runs")

func TestMain(m *testing.M) {
	tier.SlowSuite(
		"TestRandomQueriesAgreeWithPrometheus",
		"TestLargeRangesAreSliced",
		"TestPagesAgreeWithHindsight",
		"TestWaitingLosesNoPage",
		"TestScrapedAlertsDoNotWait",
		"TestRebootWithNewLabels",
		"TestCatchUpFollowsTheGroupThatItReads",
		"TestOnlyAGroupThatGainsIsAwaited",
		"TestGroupsThatReadEachOtherCatchUp",
		"TestScrapedResultsOfAPostponedGroupAreRead",
		"TestLatePeakSurvivesTheWaitForAGroup",
		"TestLongCatchUpOfALaneLeavesTimeForNotifications", "TestSlowGroupSkipsAfterAWait",
		"TestReaderFollowsInBatches", "TestWaitEndsWithTheBacklogs", "TestUnsavedOutageStopsNoGroupWithoutClients",
		"TestFullDiskInAWaitResolvesNothing", "TestIncidentOnANewSeriesIsPaged",
	)
	os.Exit(nodetest.Run(m))
}

// TestNodesAgreeWithPrometheus sends random queries to real nodes, while the samples are in memory and when they are in
// files. With one replica of each shard three nodes must read from each other; one of them has pushdown switched off.
func TestNodesAgreeWithPrometheus(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	prometheus := teststorage.New(t)
	randomFill(t, seed, asSent{prometheus.AppenderV2(t.Context())})
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", size), func(t *testing.T) {
			t.Parallel()
			nodes := startNodes(t, size)
			randomFill(t, seed, &remoteWriter{t: t, to: nodes[0].Client})
			r := random{Rand: rand.New(rand.NewPCG(seed, uint64(size))), anyOrder: true}
			for _, where := range []string{"in memory", "from files"} {
				queries, points := testseed.Cases(t, comparedQueries), 0
				for i := range queries {
					q := r.query()
					points += compare(t, q, queryNode(t.Context(), nodes[i%size].Client, q),
						queryPrometheus(t.Context(), prometheus, q))
				}
				t.Logf("%s: %d queries, %d points compared", where, queries, points)
				if points < 10*queries {
					t.Error("too little was compared")
				}
				if a, err := nodes[0].Client.Do(t.Context(), http.MethodPost, "/cluster/flush", ""); err != nil ||
					a.Status >= 300 {
					t.Fatalf("flush: %+v, %v", a, err)
				}
			}
		})
	}
}

// startNodes starts a cluster that reads files for each query, and has the least memory for queries.
func startNodes(t *testing.T, count int) []*fleet.Node {
	t.Helper()
	tool.NeedLinux(t, "the simulated network")
	f, err := fleet.New(t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: t.TempDir(), Workers: count - 1, Direct: true,
		Environment: []string{
			"SHARDS=4", "REPLICATION_FACTOR=1", "QUERY_CACHE_MEMORY_LIMIT=0", "QUERY_MEMORY_LIMIT=16MiB",
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
	if count > 1 {
		f.Nodes[1].Environment = append(f.Nodes[1].Environment, "PROMQL_PUSHDOWN=false")
		f.Nodes[0].Binary = *releaseFlag
	}
	if err := f.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return f.Nodes
}

// asSent turns -0 into 0, as the encoder of remote write does.
type asSent struct{ storage.AppenderV2 }

func (a asSent) Append(
	ref storage.SeriesRef, ls labels.Labels, start, at int64, v float64, h *histogram.Histogram,
	fh *histogram.FloatHistogram, o storage.AppendV2Options,
) (storage.SeriesRef, error) {
	if v == 0 {
		v = 0
	}
	return a.AppenderV2.Append(ref, ls, start, at, v, h, fh, o)
}

// remoteWriter collects samples, series by series, and sends them to a node as Prometheus does.
type remoteWriter struct {
	t       *testing.T
	to      *node.Client
	last    labels.Labels
	request prompb.WriteRequest
}

func (w *remoteWriter) Append(
	_ storage.SeriesRef, ls labels.Labels, _, at int64, v float64, h *histogram.Histogram, _ *histogram.FloatHistogram,
	_ storage.AppendV2Options,
) (storage.SeriesRef, error) {
	if !labels.Equal(ls, w.last) {
		w.last, w.request.Timeseries = ls, append(w.request.Timeseries,
			prompb.TimeSeries{Labels: prompb.FromLabels(ls, nil)})
	}
	series := &w.request.Timeseries[len(w.request.Timeseries)-1]
	if h != nil {
		series.Histograms = append(series.Histograms, prompb.FromIntHistogram(at, h))
	} else {
		series.Samples = append(series.Samples, prompb.Sample{Timestamp: at, Value: v})
	}
	return 0, nil
}

func (w *remoteWriter) Commit() error {
	body, err := w.request.Marshal()
	if err != nil {
		return err
	}
	a, err := w.to.Do(w.t.Context(), http.MethodPost, "/api/v1/write", string(snappy.Encode(nil, body)),
		"Content-Type", "application/x-protobuf", "Content-Encoding", "snappy")
	if err == nil && a.Status != http.StatusNoContent {
		err = fmt.Errorf("remote write: %d %s", a.Status, a.Body)
	}
	return err
}

func (w *remoteWriter) Rollback() error { return nil }

// queryNode sends a query to the HTTP API of a node.
func queryNode(ctx context.Context, c *node.Client, q adapter.Query, header ...string) response {
	seconds := func(ms int64) string { return strconv.FormatFloat(float64(ms)/1000, 'f', 3, 64) }
	path, form := "/api/v1/query", url.Values{"query": {q.Text}, "time": {seconds(q.Start.UnixMilli())}}
	if q.Step > 0 {
		path, form = "/api/v1/query_range", url.Values{
			"query": {q.Text}, "start": form["time"], "end": {seconds(q.End.UnixMilli())},
			"step": {seconds(q.Step.Milliseconds())},
		}
	}
	if q.Lookback > 0 {
		form.Set("lookback_delta", seconds(q.Lookback.Milliseconds()))
	}
	a, err := c.Do(ctx, http.MethodGet, path+"?"+form.Encode(), "", header...)
	if err != nil {
		return response{err: err}
	}
	var body struct {
		Error           string
		Warnings, Infos []string
		Data            struct {
			ResultType string
			Result     json.RawMessage
		}
	}
	if err := json.Unmarshal([]byte(a.Body), &body); err != nil || a.Status != http.StatusOK {
		return response{err: cmp.Or(err, errors.New(body.Error))}
	}
	all := make([]node.PromSeries, 1)
	if body.Data.ResultType == "scalar" {
		err = json.Unmarshal(body.Data.Result, &all[0].Value)
	} else {
		err = json.Unmarshal(body.Data.Result, &all)
	}
	return response{points: pointsIn(all), remarks: slices.Concat(body.Warnings, body.Infos), err: err}
}

// pointsIn is pointsOf for series in JSON.
func pointsIn(all []node.PromSeries) map[string]float64 {
	points := map[string]float64{}
	add := func(key string, text any) {
		if v, err := strconv.ParseFloat(fmt.Sprint(text), 64); err == nil {
			points[key] = v
		}
	}
	for _, s := range all {
		name := labels.FromMap(s.Metric).String()
		for _, p := range slices.Concat(s.Values, s.Histograms, [][2]any{s.Value, s.Histogram}) {
			at, _ := p[0].(float64)
			key := name + " " + strconv.FormatInt(int64(math.Round(at*1000)), 10)
			if h, ok := p[1].(map[string]any); ok {
				add(key+" count", h["count"])
				add(key+" sum", h["sum"])
			} else {
				add(key, p[1])
			}
		}
	}
	return points
}
