package cluster

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/golang/snappy"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestUpgradeKeepsEndedSeries has this version flush and seal a shard whose series all end with a stale marker or -0,
// and gives its files back to the last release: as a snapshot, and by a rollback.
func TestUpgradeKeepsEndedSeries(t *testing.T) {
	if *releaseFlag == "" {
		t.Skip("needs two versions of the server: run make test-upgrade")
	}
	t.Parallel()
	f := prepare(t, 2, "STORAGE=duckdb", "SHARDS=1", "RAFT_LOG_RETENTION_LIMIT=0", "RAFTMETRICS_TEST_SEAL_BYTES=4096",
		"SERIES_PER_SHARD_MAX="+strconv.Itoa(jobsOfDay*5/4)) // The limit ends the series of earlier days.
	for _, n := range f.Nodes {
		n.Binary = *releaseFlag
	}
	must(t, f.Start(t.Context()))
	awaitWhole(t, f)
	j := dailyJobs{t: t, fleet: f, today: time.Now().Add(-time.Minute).Truncate(time.Second)}
	for day := range jobDays {
		if day == 1 {
			for _, n := range f.Nodes {
				replace(t, f, n, nodetest.Binary())
			}
		}
		j.write(day, jobsOfDay)
		flush(t, f)
	}
	for range retainedEntries { // A log that still has its first entry would spare the new replica its snapshot.
		j.write(jobDays-1, 1)
	}
	flush(t, f)
	j.check("after the upgrade")

	wiped := f.Node("w2")
	wiped.Kill()
	must(t, wiped.Wipe())
	wiped.Binary = *releaseFlag
	must(t, wiped.Restart(t.Context()))
	awaitWhole(t, f)
	if sumOfMetric(t, wiped, "raftmetrics_snapshot_received_bytes") == 0 {
		t.Error("the release has received no snapshot")
	}
	j.check("after the snapshot")

	for _, n := range f.Others(wiped) {
		replace(t, f, n, *releaseFlag)
		if len(files(t, n, "shards/*/*.sealed")) == 0 {
			t.Errorf("%s has sealed nothing", n.Name)
		}
	}
	j.check("after the rollback")
	flush(t, f)
	for _, n := range f.Nodes {
		replace(t, f, n, nodetest.Binary())
	}
	j.check("after the second upgrade")
}

const (
	jobDays   = 5
	jobsOfDay = 200
	// Every zeroStep-th job ends with -0, and the others with a stale marker.
	zeroStep = 10
)

// dailyJobs writes and checks series that each live for ten seconds of one day.
type dailyJobs struct {
	t     *testing.T
	fleet *fleet.Fleet
	today time.Time // when those of the last day end
}

func (j dailyJobs) end(day int) time.Time {
	return j.today.Add(time.Duration(day+1-jobDays) * 24 * time.Hour)
}

func (j dailyJobs) write(day, jobs int) {
	j.t.Helper()
	var request prompb.WriteRequest
	var zeros []string // Protobuf would omit -0, as a default value.
	end := j.end(day).UnixMilli()
	for job := range jobs {
		id, samples := fmt.Sprint(day, "-", job), []prompb.Sample{{Timestamp: end - 10_000, Value: 1}}
		if job%zeroStep == 0 {
			zeros = append(zeros, fmt.Sprintf("jobs,id=%s value=-0 %d", id, end))
		} else {
			samples = append(samples, prompb.Sample{Timestamp: end, Value: metric.StaleMarker})
		}
		request.Timeseries = append(request.Timeseries, prompb.TimeSeries{
			Labels: []prompb.Label{{Name: "__name__", Value: "jobs"}, {Name: "id", Value: id}}, Samples: samples,
		})
	}
	body, err := request.Marshal()
	must(j.t, err)
	a, err := j.fleet.Nodes[0].Client.Do(j.t.Context(), http.MethodPost, "/api/v1/write",
		string(snappy.Encode(nil, body)), "Content-Type", "application/x-protobuf", "Content-Encoding", "snappy")
	if err != nil || a.Status != http.StatusNoContent {
		j.t.Fatalf("write day %d: %d %s %v", day, a.Status, a.Body, err)
	}
	post(j.t, j.fleet.Nodes[0].Client, "/write?precision=ms", strings.Join(zeros, "\n"))
}

// check expects of each node's own replica that only the jobs with -0 are left at the end of each day.
func (j dailyJobs) check(when string) {
	j.t.Helper()
	verify(j.t, j.fleet.Nodes[0])
	for _, n := range j.fleet.Nodes {
		for day := range jobDays {
			path := fmt.Sprintf("/api/v1/query?level=none&query=jobs&time=%d", j.end(day).Unix()+1)
			var body string
			must(j.t, fleet.Await(j.t.Context(), healMax, func(ctx context.Context) error {
				a, err := n.Client.Do(ctx, http.MethodGet, path, "")
				if err == nil && a.Status != http.StatusOK {
					err = fmt.Errorf("%s: %d %s", path, a.Status, a.Body)
				}
				body = a.Body
				return err
			}))
			const want = jobsOfDay / zeroStep
			series, zeros := strings.Count(body, `"id"`), strings.Count(body, `"-0"`)
			if series != want || zeros != want {
				j.t.Fatalf("%s, %s has %d series on day %d, %d of them -0, want %d: %.300s",
					when, n.Name, series, day, zeros, want, body)
			}
		}
	}
}
