package releases

import (
	"archive/tar"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/tsdb/tsdbutil"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// versions has a folder for each release, with what it stored. A folder such as 7f282547-level7 is from a build of that
// release whose highest format level (meta.supported) is lower: it is a cluster whose level has not been raised.
const versions = "../testdata/versions"

// Names in the folder of a release.
const (
	storedData    = "data.tar.zst"  // the data directory as the release left it when it was killed
	exchangesFile = "exchanges.txt" // idempotent writes, and queries for all stored data
)

// Times of samples: in a day that the release archives, and in one that stays in the shards.
const (
	archivedMillis = 631188000_000
	localMillis    = 1764237600_000
)

// histogramMetric has only native histograms.
const histogramMetric = "duration_seconds"

// expiryMax bounds the wait until a release forgets what has expired.
const expiryMax = 2 * time.Minute

// revision matches the revision of a dashboard. A restore founds a new cluster, which numbers revisions afresh.
var revision = regexp.MustCompile(`"revision":\d+`)

// memberEnvironment starts a cluster of one node, which others could join: only such clusters have a key to change.
var memberEnvironment = []string{
	"NODE_ID=node-1", "NODE_ROLE=control", "AUTH_TOKEN=" + node.Token, "BIND_ADDR=127.0.0.1", "SHARDS=2",
	"METRIC_SPREAD=2",
}

// flushed is what a release has in its files: numbers at the ends of their range, two at one time, and a sample that
// has expired by the retention that follows.
const flushed = `POST /metrics
[{"metric_name":"room","value":-3.5,"timestamp":"2025-11-27T10:00:00.000001Z","tags":{"host":"a","ü":"\"1\\"}},
{"metric_name":"room","value":-3.5,"timestamp":"2025-11-27T10:00:00.000001Z","tags":{"host":"a","ü":"\"1\\"}},
{"metric_name":"room","value":1.7976931348623157e308,"timestamp":"2025-11-27T10:00:01Z","tags":{"host":"b"}},
{"metric_name":"room","value":5e-324,"timestamp":"1969-12-31T23:59:59.999999Z","tags":{"host":"b"}},
{"metric_name":"room","value":9007199254740991,"timestamp":"2025-11-27T10:00:02Z"},
{"metric_name":"room","value":0.1,"timestamp":"1990-01-01T10:00:00Z","tags":{"host":"a"}},
{"metric_name":"room","value":0.2,"timestamp":"1990-01-01T10:00:00Z","tags":{"host":"a"}},
{"metric_name":"room","value":0.3,"timestamp":"1990-01-01T10:00:00Z","tags":{"host":"a"},"id":"archived"},
{"metric_name":"room","value":0.4,"timestamp":"2025-11-27T10:00:02Z","id":"0192f3a4-5b6c-7d8e-9fa0-b1c2d3e4f506"},
{"metric_name":"room","value":0.6,"timestamp":"2025-11-27T10:00:02Z","id":"cancelled"},
{"metric_name":"room","value":0.7,"timestamp":"2025-11-27T10:00:02Z","id":"1001"},
{"metric_name":"gone","value":1,"timestamp":"2025-11-27T10:00:00Z"},
{"metric_name":"partly","value":1,"timestamp":"2025-11-27T10:00:00Z"},
{"metric_name":"partly","value":2,"timestamp":"2025-11-27T10:01:00Z"},
{"metric_name":"partly","value":3,"timestamp":"2025-11-27T10:02:00Z"},
{"metric_name":"old_load","value":1,"timestamp":"2000-01-01T00:00:00Z"},
{"metric_name":"old_load","value":2,"timestamp":"2025-11-27T10:00:00Z"}]

POST /write?precision=s
cpu,host=a user=64.2,cores=8i 1764237600
cpu,host=b user=64.3,cores=8i 1764237600

POST /metrics
Idempotency-Key: order-1
{"metric_name":"orders","value":1}

POST /write?precision=s
Idempotency-Key: line-1
Content-Type: text/plain
orders,host=a value=2 1764237600

PUT /cluster/retention
{"default":"0","rules":[{"metric":"old_*","keep":"7300d"}]}

POST /cluster/key

POST /cluster/flush`

// logged is what is in the Raft log only when the release is killed: deletions of a whole metric, of a part and of an
// event, keyed writes, and a value that replaces another.
const logged = `DELETE /metrics/gone

DELETE /metrics/partly?from=2025-11-27T10:01:00Z&to=2025-11-27T10:01:30Z

POST /metrics
[{"metric_name":"partly","value":4,"timestamp":"2025-11-27T10:03:00Z"},{"metric_name":"partly","value":5,"timestamp":"2025-11-27T10:04:00Z"}]

DELETE /metrics/partly?from=2025-11-27T10:04:00Z

POST /metrics?replace=true
{"metric_name":"room","value":0.5,"timestamp":"2025-11-27T10:00:02Z","id":"0192f3a4-5b6c-7d8e-9fa0-b1c2d3e4f506"}

DELETE /metrics/room?id=cancelled&from=2025-11-27T10:00:02Z&to=2025-11-27T10:00:02Z

POST /metrics
[{"metric_name":"room","value":0.7,"timestamp":"2025-11-27T10:00:02Z","id":"1001"},{"metric_name":"room","value":0.8,"timestamp":"2025-11-27T10:00:02Z","id":"1002"}]

POST /metrics
Idempotency-Key: order-2
[{"metric_name":"orders","value":4,"timestamp":"2025-11-27T10:00:00Z"},{"metric_name":"orders","value":8,"timestamp":"2025-11-27T10:00:00Z","tags":{"host":"b"}}]

POST /write?precision=s
Idempotency-Key: line-2
orders,host=c value=16 1764237600

POST /write?precision=s
cpu,host=a user=65 1764237600`

// TestStored starts the current program on what each release stored, and restores the release's backup. All of the
// release's responses still hold: nothing is lost, nothing deleted returns, and retried writes count once. Rules,
// silences, dashboards and the history of notifications exist, separated senders stay apart, alerts keep their start
// times, and no notification is lost or repeated. With -record it has the release store that data instead.
func TestStored(t *testing.T) {
	t.Parallel()
	if *record != "" {
		store(t, filepath.Join(versions, *record))
		return
	}
	files, err := filepath.Glob(filepath.Join(versions, "*", exchangesFile))
	if err != nil || len(files) < 2 {
		t.Fatalf("the data of releases %v, %v, want two or more", files, err)
	}
	for _, file := range files {
		folder := filepath.Dir(file)
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		recorded, err := parse(string(text))
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		t.Run(filepath.Base(folder), func(t *testing.T) {
			skipUnlessAmong(t, filepath.Base(folder), firstRelease, lastRelease(t))
			t.Parallel()
			data := filepath.Join(t.TempDir(), "data")
			must(t, decompress(filepath.Join(folder, storedData), func(r io.Reader) error { return unpack(r, data) }))
			checkStored(t, folder, data, recorded, loadBacklog(t, folder))
		})
		for _, name := range []string{storedBackup, storedIncremental} {
			backup := filepath.Join(folder, name)
			if _, err := os.Stat(backup); errors.Is(err, os.ErrNotExist) {
				continue // the release made none
			}
			t.Run(filepath.Base(folder)+" "+strings.TrimSuffix(name, ".tar.zst"), func(t *testing.T) {
				tier.Slow(t)
				t.Parallel()
				restored, err := parse(revision.ReplaceAllString(string(text), `"revision":"<number>"`))
				must(t, err)
				checkStored(t, folder, restore(t, backup), restored, nil) // A backup has no sending backlog.
			})
		}
	}
}

// checkStored starts the program twice on a directory. The first run raises the format level to the minimum, and writes
// and flushes at that level. The second reads those files, and raises the level to the highest one.
func checkStored(t *testing.T, folder, data string, recorded []exchange, backlog []int64) {
	t.Helper()
	monitored := loadMonitoring(t, folder)
	deps := startServices(t, serviceOptions{
		routing: monitored != nil && monitored.Unrouted != nil,
		sending: backlog != nil,
	})
	deps.loadArchive(t, folder)
	deps.environment = append(deps.environment, nodetest.ClockAt(t, recordedAt(t, folder).Add(*downtime)))
	start := func() *server {
		s := startOn(t, data, deps.environment...)
		if monitored != nil {
			monitored.awaitResumed(t, s, deps)
		}
		return s
	}
	s := start()
	deps.awaitSent(t, backlog)
	level := s.formatLevel(t)
	if level < int(cluster.LevelMin) {
		t.Errorf("the node serves at format level %d", level)
	}
	s.expectRecorded(t, folder, recorded, "after the start")
	s.succeed(t, writeLater, "POST /cluster/flush")
	s.expectLater(t, "after the flush")
	s.stop(t)

	s = start()
	if got := s.formatLevel(t); got != level {
		t.Errorf("format level %d, want it to stay %d until the upgrade", got, level)
	}
	s.expectLater(t, "after a restart")
	s.succeed(t, deleteLater, "POST /cluster/flush")
	s.expectRecorded(t, folder, recorded, "before the upgrade")
	s.succeed(t, writeLater, "POST /cluster/flush", "POST /cluster/upgrade", "POST /cluster/flush")
	s.expectLater(t, "after the upgrade")
	s.succeed(t, deleteLater, "POST /cluster/flush")
	s.expectRecorded(t, folder, recorded, "after the upgrade")
	s.stop(t)
	if monitored != nil {
		monitored.checkNotified(t, deps)
	}
	checkEnded(t, folder, data, recorded, monitored, deps)
}

// writeLater adds samples to series of a release, in the day that it has flushed; deleteLater removes them again.
const (
	writeLater = `POST /metrics
[{"metric_name":"room","value":1,"timestamp":"2025-11-27T11:00:00Z","tags":{"host":"b"}},
{"metric_name":"room","value":2,"timestamp":"2025-11-27T11:00:00Z","tags":{"host":"b"}},
{"metric_name":"room","value":4,"timestamp":"2025-11-27T11:30:00.000001Z"}]`
	laterFrom   = "2025-11-27T11:00:00Z"
	deleteLater = "DELETE /metrics/room?from=" + laterFrom
)

// expectLater expects the samples of writeLater, each once.
func (s *server) expectLater(t *testing.T, when string) {
	t.Helper()
	c := node.NewClient(s.url, 1)
	defer c.Close()
	var got node.Aggregate
	must(t, c.Get(t.Context(), "/aggregate", &got, "metric", "room", "from", laterFrom, "agg", "count,sum"))
	if count, sum := got.Aggregations["count"], got.Aggregations["sum"]; *count != 3 || *sum != 7 {
		t.Errorf("%s: %v new samples with the sum %v, want 3 and 7", when, *count, *sum)
	}
}

func (s *server) formatLevel(t *testing.T) int {
	t.Helper()
	c := node.NewClient(s.url, 1)
	defer c.Close()
	var view struct {
		Level int `json:"format_level"`
	}
	must(t, c.Get(t.Context(), "/cluster", &view))
	return view.Level
}

// succeed sends requests that must succeed.
func (s *server) succeed(t *testing.T, requests ...string) {
	t.Helper()
	for _, request := range requests {
		if a, err := s.exec(t.Context(), request); err != nil || a.status >= http.StatusMultipleChoices {
			t.Fatalf("%s: %+v, %v", request, a, err)
		}
	}
}

// expectRecorded repeats the recorded requests, whose responses must differ only where they were corrected.
func (s *server) expectRecorded(t *testing.T, folder string, recorded []exchange, when string) {
	t.Helper()
	now, err := s.execAll(t.Context(), recorded)
	must(t, err)
	for i, was := range recorded {
		var differences []string
		compare(was.response, now[i].response, func(place, difference string) {
			if !isCorrectedInAll(was.request, place+" "+difference) {
				differences = append(differences, place+" "+difference)
			}
		})
		if want := corrected[filepath.Base(folder)+" "+was.request]; !slices.Equal(differences, want) {
			t.Errorf("%s: %s\ndiffers in %q, want %q", when, was.request, differences, want)
		}
	}
}

// checkEnded ends the release's series by a write to full shards. All responses still hold when the series are on disk,
// and when the repeated writes among the requests have made some of them return.
func checkEnded(t *testing.T, folder, data string, recorded []exchange, monitored *monitoring, deps *services) {
	t.Helper()
	endSeries(t, data, deps)
	for range 2 {
		s := startOn(t, data, deps.environment...)
		if monitored != nil {
			monitored.awaitResumed(t, s, deps)
		}
		s.expectRecorded(t, folder, recorded, "ended")
		s.expectEnded(t)
		s.stop(t)
	}
}

// endSeries ends the idle series in a data directory by a write to full shards.
func endSeries(t *testing.T, data string, deps *services) {
	t.Helper()
	s := startOn(t, data, append(deps.environment, "SERIES_PER_SHARD_MAX=1")...)
	filler := []byte("POST /write")
	for i := range 16 {
		filler = fmt.Appendf(filler, "\nfiller,n=%d value=1", i)
	}
	for _, request := range []string{string(filler), "DELETE /metrics/filler"} { // Most or all of it is rejected.
		_, err := s.exec(t.Context(), request)
		must(t, err)
	}
	s.stop(t)
}

func (s *server) stop(t *testing.T) {
	t.Helper()
	if code, err := s.process.Stop(); err != nil || code != 0 {
		t.Fatalf("stop: %d, %v; its log:\n%s", code, err, s.process.Log())
	}
}

func (s *server) expectEnded(t *testing.T) {
	t.Helper()
	c := node.NewClient(s.url, 1)
	defer c.Close()
	own, err := c.Do(t.Context(), http.MethodGet, "/metrics", "")
	if err != nil || !someEnded.MatchString(own.Body) {
		t.Fatalf("no series has ended: %d, %v", own.Status, err)
	}
}

var someEnded = regexp.MustCompile(`raftmetrics_shard_ended_series\{[^}]*\} [1-9]`)

// store has -binary store a little of everything, and keeps what it leaves.
func store(t *testing.T, folder string) {
	t.Helper()
	must(t, os.MkdirAll(folder, 0o700))
	data := filepath.Join(t.TempDir(), "data")
	deps := startServices(t, serviceOptions{rejected: "Undelivered", routing: true, sending: true})
	deps.destination.Status.Store(http.StatusServiceUnavailable)
	// What this first run flushes is sealed. Later runs leave their samples in the heads.
	s := startOn(t, data, append(deps.environment, "RAFTMETRICS_TEST_SEAL_BYTES=64")...)
	s.storeBacklog(t, folder)
	var kept []string
	record := func(request string) {
		t.Helper()
		a, err := s.exec(t.Context(), request)
		must(t, err)
		repeatable := strings.HasPrefix(request, "GET ") || strings.Contains(request, "\nIdempotency-Key: ") ||
			strings.Contains(request, "\n"+binaryMark) || strings.HasPrefix(request, "POST /v1/metrics") ||
			strings.HasPrefix(request, databaseWrite)
		switch {
		case a.absent:
			t.Logf("skipped, because the release does not have it: %.50q", request)
		case a.status >= http.StatusMultipleChoices:
			t.Fatalf("%s: %+v", request, a)
		case repeatable:
			kept = append(kept, exchange{request, a}.String())
		}
	}
	record(remoteWrite(t, archivedMillis))
	record(deltas(archivedMillis))
	kept = nil // A closed day accepts no retry.
	record(remoteWrite(t, localMillis))
	record(deltas(localMillis))
	for request := range strings.SplitSeq(flushed, "\n\n") {
		record(request)
	}
	deps.archiveDays(t, s)
	s.stop(t)
	endSeries(t, data, deps)
	s = startOn(t, data, deps.environment...)
	record(deltas(localMillis + 120_000))
	for request := range strings.SplitSeq(logged, "\n\n") {
		record(request)
	}
	rules, dashboards := storedRules, dashboardWrites
	if s.formatLevel(t) >= sharingLevel {
		rules += aggregatingRule
		dashboards = append(slices.Clone(dashboards), sharedDashboardWrite)
	}
	for _, request := range slices.Concat(s.storeSenders(t), dashboards, []string{silenceWrite, rulesWrite + rules}) {
		record(request)
	}
	storeMonitoring(t, folder, rules, deps)
	c := node.NewClient(s.url, 1)
	defer c.Close()
	awaitExpiry(t, c)
	s.expectEnded(t)
	for _, path := range queries(t, c) {
		record("GET " + path)
	}
	must(t, os.WriteFile(filepath.Join(folder, exchangesFile), []byte(strings.Join(kept, "\n")), 0o600))
	s.storeExport(t, folder)
	s.storeBackups(t, c, folder)
	s.process.Kill()
	deps.saveArchive(t, folder)
	firstMatch(t, filepath.Join(data, "shards", "*", "*.sealed"))
	must(t, compressDirectory(filepath.Join(folder, storedData), data))
}

// awaitExpiry waits until the sample that is older than what is kept is gone: some releases take a minute.
func awaitExpiry(t *testing.T, c *node.Client) {
	t.Helper()
	must(t, fleet.Await(t.Context(), expiryMax, func(ctx context.Context) error {
		var left node.Aggregate
		err := c.Get(ctx, "/aggregate", &left, "metric", "old_load", "agg", "count")
		if err == nil && *left.Aggregations["count"] != 1 {
			err = errors.New("the sample of the year 2000 is still there")
		}
		return err
	}))
}

// queries returns the paths whose responses cover all stored data.
func queries(t *testing.T, c *node.Client) []string {
	t.Helper()
	var stored struct{ Metrics []string }
	must(t, c.Get(t.Context(), "/series", &stored, "list", "metrics"))
	everything := url.QueryEscape(`{__name__=~".+"}`)
	now := time.Now().UTC().Format(time.RFC3339Nano)
	all := []string{
		"/series", "/cluster/retention", "/api/v1/metadata", "/senders", "/alerts/notifications?to=" + now,
		"/api/v1/query?time=" + now + "&query=" + everything + url.QueryEscape("[99y]"),
		"/api/v1/query_exemplars?start=0&end=1764240000&query=" + everything,
		"/api/v1/query?time=1764237840&query=" + url.QueryEscape("increase(visits_total[4m])"),
	}
	for _, name := range stored.Metrics {
		selection := "metric=" + name
		if slices.Contains(ruleResults, name) {
			selection += "&to=" + now
		}
		all = append(all, "/samples?"+selection)
		if name != histogramMetric { // /aggregate rejects native histograms.
			all = append(all, "/aggregate?window=1s&group_by=host&agg=count,sum,min,max,first,last,increase&"+selection)
		}
	}
	var listed struct{ Dashboards []struct{ Name string } }
	must(t, c.Get(t.Context(), "/dashboards", &listed))
	for _, dashboard := range listed.Dashboards {
		all = append(all, "/dashboards/"+dashboard.Name)
	}
	return append(all, monitoringPaths...)
}

// remoteWrite returns a write of Prometheus with values that are no finite numbers, a native histogram of each kind, an
// exemplar and metadata. Sent again it changes nothing.
func remoteWrite(t *testing.T, at int64) string {
	t.Helper()
	series := func(name string) prompb.TimeSeries {
		return prompb.TimeSeries{Labels: []prompb.Label{{Name: "__name__", Value: name}, {Name: "host", Value: "a"}}}
	}
	special, histograms := series("special"), series(histogramMetric)
	for i, v := range []float64{
		math.NaN(), math.Float64frombits(value.StaleNaN), math.Inf(1), math.Inf(-1), math.Copysign(0, -1),
	} {
		special.Samples = append(special.Samples, prompb.Sample{Value: v, Timestamp: at + int64(i)})
	}
	special.Exemplars = []prompb.Exemplar{
		{Labels: []prompb.Label{{Name: "trace_id", Value: "x"}}, Value: 1, Timestamp: at},
	}
	histograms.Histograms = []prompb.Histogram{
		prompb.FromIntHistogram(at, tsdbutil.GenerateTestHistogram(1)),
		prompb.FromFloatHistogram(at+1, tsdbutil.GenerateTestFloatHistogram(2)),
	}
	request := prompb.WriteRequest{
		Timeseries: []prompb.TimeSeries{special, histograms},
		Metadata: []prompb.MetricMetadata{
			{Type: prompb.MetricMetadata_GAUGE, MetricFamilyName: "special", Help: "Not numbers.", Unit: "none"},
		},
	}
	plain, err := request.Marshal()
	must(t, err)
	return "POST /api/v1/write\nContent-Type: application/x-protobuf\nContent-Encoding: snappy\n" +
		binaryMark + base64.StdEncoding.EncodeToString(snappy.Encode(nil, plain))
}

// deltas returns an OTLP write of two consecutive minutes of a delta counter. Sent again it changes nothing.
func deltas(startMillis int64) string {
	point := func(minute int64) string {
		start := (startMillis + minute*60_000) * 1e6
		return fmt.Sprintf(`{"startTimeUnixNano":"%d","timeUnixNano":"%d","asDouble":%d}`, start, start+60e9, minute+3)
	}
	return "POST /v1/metrics\nContent-Type: application/json\n" +
		`{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"visits","sum":{"aggregationTemporality":1,` +
		`"isMonotonic":true,"dataPoints":[` + point(0) + "," + point(1) + "]}}]}]}]}"
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// compress makes what write writes a compressed file.
func compress(path string, write func(io.Writer) error) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	w, err := zstd.NewWriter(file, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err == nil {
		err = errors.Join(write(w), w.Close())
	}
	return errors.Join(err, file.Close())
}

// compressDirectory makes a directory a compressed tar file.
func compressDirectory(path, directory string) error {
	return compress(path, func(w io.Writer) error {
		archive := tar.NewWriter(w)
		return errors.Join(archive.AddFS(os.DirFS(directory)), archive.Close())
	})
}

// decompress has use read what compress wrote.
func decompress(path string, use func(io.Reader) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	r, err := zstd.NewReader(file)
	if err == nil {
		err = use(r)
		r.Close()
	}
	return errors.Join(err, file.Close())
}

// unpack extracts the files of a tar archive into folder.
func unpack(from io.Reader, folder string) error {
	for entries := tar.NewReader(from); ; {
		header, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if !filepath.IsLocal(header.Name) {
			return fmt.Errorf("the archive has the path %q", header.Name)
		}
		path := filepath.Join(folder, header.Name)
		if header.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, 0o700)
		} else if err = os.MkdirAll(filepath.Dir(path), 0o700); err == nil {
			err = writeFile(path, entries)
		}
		if err != nil {
			return err
		}
	}
}

func writeFile(path string, content io.Reader) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}
