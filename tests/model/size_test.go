package model

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const (
	sizeLimit = 8 << 20
	// A sample has 48 random bits, so the days have three times sizeLimit however well they are compressed.
	sizeDays, sizeSeries, sizePoints = 24, 25, 7000
)

var sizeRatio = regexp.MustCompile(`(?m)^raftmetrics_retention_size_used_ratio (.*)$`)

// TestRetentionSize has three nodes take in three times their RETENTION_SIZE, and kills one on the way.
func TestRetentionSize(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	ctx := t.Context()
	f, err := fleet.New(ctx, fleet.Options{
		Binary: nodetest.Binary(), Folder: t.TempDir(), Controls: 3, Direct: true,
		Environment: []string{"RETENTION_SIZE=" + strconv.Itoa(sizeLimit), "SHARDS=2"},
	})
	must(t, err)
	defer func() {
		if t.Failed() {
			f.Logs(t.Output())
		}
		must(t, f.Close())
	}()
	must(t, f.Start(ctx))
	await := func(ok func(context.Context) error) { t.Helper(); must(t, fleet.Await(ctx, *patienceFlag, ok)) }
	await(func(ctx context.Context) error { return endGracePeriod(ctx, f.Nodes[0]) })
	peaks := watchDiskPeaks(ctx, f)
	defer peaks()
	const day = 24 * time.Hour
	end, random := time.Now().Truncate(day), rand.New(rand.NewPCG(testseed.Get(t), 0))
	for age := sizeDays; age > 0; age-- {
		for n := range sizeSeries {
			must(t, postTo(ctx, f.Nodes[n%3], "/write", randomDay(random, n, end.Add(-time.Duration(age)*day))))
		}
		if age == sizeDays/2 {
			f.Nodes[0].Kill()
			must(t, f.Nodes[0].Restart(ctx))
		}
		// A real day gives the nodes time to flush and to expire another.
		await(func(ctx context.Context) error { return postTo(ctx, f.Nodes[0], "/cluster/flush", "") })
		await(func(ctx context.Context) error { return isWithinSize(ctx, f) })
	}
	kept := 0
	await(func(ctx context.Context) (err error) {
		kept, err = wholeDaysKept(ctx, f, end)
		return err
	})
	await(f.Nodes[1].Verify)
	files, all := peaks()
	t.Logf("%d of %d days are kept within %d MiB; peak of a node: %.1f MiB of shard files, %.1f MiB in all",
		kept, sizeDays, sizeLimit>>20, float64(files)/(1<<20), float64(all)/(1<<20))
	// For two shards, docs/operations/retention.md asks for a disk of three times the limit.
	if kept < 4 || files > 3*sizeLimit {
		t.Error("want at least 4 days, and files within three times the limit")
	}
}

func postTo(ctx context.Context, n *fleet.Node, path, body string) error {
	response, err := n.Client.Do(ctx, http.MethodPost, path, body)
	if err == nil && response.Status >= http.StatusMultipleChoices {
		return fmt.Errorf("%s on %s: %d %s", path, n.Name, response.Status, response.Body)
	}
	return err
}

func endGracePeriod(ctx context.Context, n *fleet.Node) error {
	const path = "/cluster/retention/confirm"
	var shown struct {
		Time json.RawMessage `json:"cluster_time"`
	}
	if err := n.Client.Get(ctx, path, &shown); err != nil {
		return err
	}
	return postTo(ctx, n, path, `{"cluster_time":`+string(shown.Time)+`}`)
}

func randomDay(random *rand.Rand, series int, start time.Time) string {
	var lines []byte
	for i := range sizePoints {
		at := start.Add(time.Duration(i) * 12 * time.Second)
		lines = fmt.Appendf(lines, "m,n=%d value=%d %d\n", series, random.Int64N(1<<48), at.UnixNano())
	}
	return string(lines)
}

func isWithinSize(ctx context.Context, f *fleet.Fleet) error {
	ratio, err := fullest(ctx, f.Nodes)
	if err == nil && ratio > 1 {
		return fmt.Errorf("a node has %v times the limit", ratio)
	}
	return err
}

// fullest returns the most data that one of the nodes has, relative to the limit.
func fullest(ctx context.Context, nodes []*fleet.Node) (most float64, err error) {
	for _, n := range nodes {
		response, err := n.Client.Do(ctx, http.MethodGet, "/metrics", "")
		if err != nil {
			return 0, err
		}
		ratio, err := strconv.ParseFloat(sizeRatio.ReplaceAllString(sizeRatio.FindString(response.Body), "$1"), 64)
		if err != nil {
			return 0, fmt.Errorf("the size of %s: %w", n.Name, err)
		}
		most = max(most, ratio)
	}
	return most, nil
}

// wholeDaysKept returns the days since the cut-off, or an error unless every node has exactly their samples.
func wholeDaysKept(ctx context.Context, f *fleet.Fleet, end time.Time) (int, error) {
	var policy struct {
		Cutoff time.Time `json:"size_cutoff"`
	}
	if err := f.Nodes[0].Client.Get(ctx, "/cluster/retention", &policy); err != nil {
		return 0, err
	}
	days := int(end.Sub(policy.Cutoff) / (24 * time.Hour))
	for _, n := range f.Nodes {
		var result struct{ Aggregations struct{ Count int } }
		if err := n.Client.Get(ctx, "/aggregate", &result, "metric", "m", "level", "none"); err != nil {
			return 0, err
		}
		if got, want := result.Aggregations.Count, days*sizeSeries*sizePoints; got != want {
			return 0, fmt.Errorf("%s has %d samples, want %d from %v on", n.Name, got, want, policy.Cutoff)
		}
	}
	return days, nil
}

// watchDiskPeaks measures the data directories until stop, which returns the most that a node had in its shard files,
// and in all.
func watchDiskPeaks(ctx context.Context, f *fleet.Fleet) (stop func() (files, all int64)) {
	ctx, cancel := context.WithCancel(ctx)
	var files, all int64
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for fleet.Pause(ctx, 50*time.Millisecond) == nil {
			for _, n := range f.Nodes {
				parts, total := datadir.Usage(n.Dir), int64(0)
				for _, bytes := range parts {
					total += bytes
				}
				files = max(files, parts["shards"])
				all = max(all, total)
			}
		}
	})
	return func() (int64, int64) {
		cancel()
		watcher.Wait()
		return files, all
	}
}
