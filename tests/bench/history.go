package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	historyShape = "history"
	// historyFactor is how many times the history of the young node the old one has.
	historyFactor = 10
)

// The rows of the shape history.
const (
	rowFiles        = "GB in the shard"
	rowIngestCPU    = "ingest and compaction, CPU-seconds a GB"
	rowIngestBytes  = "ingest and compaction, GB written a GB"
	rowScanMemory   = "MiB after ingest and a full scan, anonymous"
	rowFlushBytes   = "flush of one sample, MB written"
	rowLastDay      = "first query of the last day, CPU-ms"
	rowSnapshotDisk = "backup, MB of extra disk"
	rowBackupWait   = "backup, seconds until the first byte"
	rowBackupMemory = "backup, MiB at most, anonymous"
	rowNextBytes    = "second incremental backup, MB uploaded"
	rowNextCPU      = "second incremental backup, CPU-seconds of node and command"
	rowNextMemory   = "second incremental backup, MiB at most in both, anonymous"
	rowVerify       = "repeated verify, CPU-seconds"
	rowDelete       = "deleting a host until it is durable, CPU-ms"
	rowErase        = "erasing its samples, CPU-seconds"
)

// historyRows has the rows in their order, each with the factor by which it may grow with the history; 0: any.
var historyRows = []struct {
	name string
	goal float64
}{
	{rowFiles, 0},
	{rowIngestCPU, 0},
	{rowIngestBytes, 0},
	{rowScanMemory, 1.2},
	{rowFlushBytes, 1.2},
	{rowStartCPU, 1.3},
	{rowLastDay, 1.2},
	{rowSnapshotDisk, 1.3},
	{rowBackupWait, 0},
	{rowBackupMemory, 0},
	{rowNextBytes, 1.3},
	{rowNextCPU, 1.3},
	{rowNextMemory, 1.3},
	{rowVerify, 2},
	{rowDelete, 2},
	{rowErase, 0},
}

// measureHistory compares a node that has -gigabytes in one shard with one that has ten times the days of the same
// series. Both get their samples by remote write, so the memory that writing leaves behind counts.
func measureHistory(ctx context.Context, o options, folder string, out io.Writer) error {
	// Series whose newest sample is months old would end during the load, which they do not in real time.
	o.environment = []string{"SHARDS=1", "ENDED_SERIES_PER_SHARD_MAX=0", "QUERY_TIMEOUT=" + settleDurationMax.String()}
	// With whole seals, both nodes have equally full heads, and differ only in their history.
	seals := int(math.Ceil(o.gigabytes * 1e9 / historyDayBytes / historySealDays))
	// The history ends a day early, since the backups add one.
	young := history{seed: o.seed, days: seals * historySealDays, end: time.Now().Truncate(oneDay).Add(-oneDay)}
	if days := int(math.Ceil(o.gigabytes * 1e9 / historyDayBytes)); days < historySealDays {
		young.days = days // for trying the benchmark
	}
	old := young
	old.days *= historyFactor
	var failures []error
	for _, one := range o.singleNodes() {
		if one.name == "peer" {
			continue
		}
		results := []figures{{}, {}}
		for i, h := range []history{young, old} {
			progress("%s: %d days", one.name, h.days)
			if err := o.withSystems(ctx, folder, []starter{one}, func(t *trial) error {
				return (&aging{trial: t, history: h, figures: results[i]}).measure(ctx)
			}); err != nil {
				failures = append(failures, fmt.Errorf("%s, %d days: %w", one.name, h.days, err))
			}
		}
		_, _ = fmt.Fprintf(out, "| %s \t| %d days \t| %d days \t| ratio \t| goal \t|\n", one.name, young.days, old.days)
		printHistory(out, results[0], results[1])
	}
	return errors.Join(failures...)
}

func printHistory(out io.Writer, young, old figures) {
	_, _ = fmt.Fprintln(out, "|---\t|---\t|---\t|---\t|---\t|")
	for _, row := range historyRows {
		_, hasYoung := young[row.name]
		if _, hasOld := old[row.name]; !hasYoung || !hasOld {
			_, _ = fmt.Fprintf(out, "| %s \t| \t| \t| failed \t| \t|\n", row.name)
			continue
		}
		ratio, goal := old[row.name]/young[row.name], ""
		if row.goal > 0 {
			goal = fmt.Sprintf("%g: %s", row.goal, yes(ratio <= row.goal))
		}
		_, _ = fmt.Fprintf(out, "| %s \t| %s \t| %s \t| %.2f \t| %s \t|\n",
			row.name, formatFigure(young[row.name]), formatFigure(old[row.name]), ratio, goal)
	}
	_, _ = fmt.Fprintln(out)
}

// aging measures the only system of a trial with one history.
type aging struct {
	trial   *trial
	history history
	figures figures
}

func (a *aging) system() *system { return a.trial.systems[0] }

// measure goes on after a step has failed, since filling the node takes long.
func (a *aging) measure(ctx context.Context) (failures error) {
	restart := func(ctx context.Context) error { return a.trial.restart(ctx, []figures{a.figures}) }
	for _, step := range []func(context.Context) error{
		a.ingest, a.scan, a.flushOneSample, restart, a.queryLastDay, a.backUp, a.verify,
		a.backUpNextDay, a.deleteHost,
	} {
		known := maps.Clone(a.figures)
		if err := step(ctx); err != nil {
			clear(a.figures)
			maps.Copy(a.figures, known)
			failures = errors.Join(failures, err)
		}
		if ctx.Err() != nil || len(a.trial.systems) == 0 { // A restart that fails leaves none.
			return errors.Join(failures, ctx.Err())
		}
		for _, row := range historyRows {
			if value, measured := a.figures[row.name]; measured && value != known[row.name] {
				progress("%s: %s", row.name, formatFigure(value))
			}
		}
	}
	return failures
}

// cost is what a system has used for some work.
type cost struct {
	cpu     time.Duration
	written float64 // bytes
}

func (a *aging) costOf(work func() error) (cost, error) {
	s := a.system()
	cpu, written := s.cpu(), node.ActivityOf(s.pids...).WrittenBytes
	err := work()
	return cost{cpu: s.cpu() - cpu, written: float64(node.ActivityOf(s.pids...).WrittenBytes - written)}, err
}

// client returns one that waits for slow requests. Close it.
func (a *aging) client() *node.Client {
	return node.NewClient(a.system().urls[0], 1).WithTimeout(settleDurationMax)
}

// write stores some days, and waits until they are compacted.
func (a *aging) write(ctx context.Context, days history) error {
	client, next := a.client(), days.requests()
	defer client.Close()
	for r := next(); r.Samples > 0; r = next() {
		if err := post(ctx, client, remotePath, r.Body, remoteHeaders...); err != nil {
			return err
		}
	}
	return a.system().settle(ctx)
}

func (a *aging) ingest(ctx context.Context) error {
	s := a.system()
	used, err := a.costOf(func() error { return a.write(ctx, a.history) })
	data, _, errDisk := s.disk()
	a.figures[rowFiles] = float64(data) / 1e9
	a.figures[rowIngestCPU] = used.cpu.Seconds() / a.figures[rowFiles]
	a.figures[rowIngestBytes] = used.written / float64(data)
	return errors.Join(err, errDisk)
}

// readAll aggregates each metric from a time on, with a function for which there are no rollups, and checks the count.
func (a *aging) readAll(ctx context.Context, from time.Time, want int) error {
	client := a.client()
	defer client.Close()
	for metric := range historyMetrics {
		var got node.Aggregate
		if err := client.Get(ctx, "/aggregate", &got,
			"metric", historyMetric(metric), "agg", "count,stddev", "from", from.Format(time.RFC3339)); err != nil {
			return err
		}
		if count := *got.Aggregations["count"]; count != float64(want) {
			return fmt.Errorf("%s has %.0f samples, want %d", historyMetric(metric), count, want)
		}
	}
	return nil
}

func (a *aging) scan(ctx context.Context) error {
	if err := a.readAll(ctx, time.Unix(0, 0), historyHosts*a.history.samplesOfSeries()); err != nil {
		return err
	}
	s := a.system()
	err := s.awaitIdle(ctx)
	memory, errMemory := node.MemoryOf(s.pids...)
	a.figures[rowScanMemory] = float64(memory.Anon) / float64(mebi)
	return errors.Join(err, errMemory)
}

// writeSample stores a sample of a further series.
func (a *aging) writeSample(ctx context.Context) error {
	client := a.client()
	defer client.Close()
	return post(ctx, client, linesPath, "up value=1", linesHeaders...)
}

func (a *aging) flushOneSample(ctx context.Context) error {
	written := make([]float64, a.trial.rounds)
	for i := range written {
		if err := a.writeSample(ctx); err != nil {
			return err
		}
		used, err := a.costOf(func() error { return a.system().flush(ctx) })
		if err != nil {
			return err
		}
		written[i] = used.written
	}
	slices.Sort(written)
	a.figures[rowFlushBytes] = written[len(written)/2] / 1e6
	return nil
}

func (a *aging) queryLastDay(ctx context.Context) error {
	used, err := a.costOf(func() error {
		return a.readAll(ctx, a.history.end.Add(-oneDay), historyHosts*int(oneDay/historyInterval))
	})
	a.figures[rowLastDay] = float64(used.cpu) / milliseconds / historyMetrics
	return err
}

// backUp reads a backup, for which the node makes a snapshot.
func (a *aging) backUp(ctx context.Context) error {
	const interval = 50 * time.Millisecond
	s := a.system()
	before, _, err := s.disk()
	if err != nil {
		return err
	}
	mostDisk := watchHighest(ctx, interval, func() int64 {
		data, _, _ := s.disk() // It has just worked.
		return data
	})
	mostMemory := watchHighest(ctx, interval, func() int64 {
		memory, _ := node.MemoryOf(s.pids...) // A node that has ended fails the download.
		return memory.Anon
	})
	wait, err := s.download(ctx, "/cluster/backup")
	a.figures[rowSnapshotDisk] = float64(mostDisk()-before) / 1e6
	a.figures[rowBackupMemory] = float64(mostMemory()) / float64(mebi)
	a.figures[rowBackupWait] = wait.Seconds()
	return err
}

// download discards the body of a response, and returns how long its first byte took.
func (s *system) download(ctx context.Context, path string) (_ time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.urls[0]+path, nil)
	if err != nil {
		return 0, err
	}
	request.Header.Set("Authorization", "Bearer "+node.Token)
	request.Close = true
	began := time.Now()
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	if response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%s responded %s", path, response.Status)
	}
	if _, err := io.CopyN(io.Discard, response.Body, 1); err != nil {
		return 0, err
	}
	wait := time.Since(began)
	_, err = io.Copy(io.Discard, response.Body)
	return wait, err
}

// verify verifies twice, each time after a new sample. The second time counts.
func (a *aging) verify(ctx context.Context) error {
	client := a.client()
	defer client.Close()
	for range 2 {
		if err := a.writeSample(ctx); err != nil {
			return err
		}
		var got struct{ Result string }
		used, err := a.costOf(func() error {
			return client.Get(ctx, "/cluster/verify", &got, "timeout", settleDurationMax.String())
		})
		if err != nil || got.Result != "equal" {
			return errors.Join(fmt.Errorf("the result of the verification is %q", got.Result), err)
		}
		a.figures[rowVerify] = used.cpu.Seconds()
	}
	return nil
}

func (a *aging) deleteHost(ctx context.Context) error {
	client := a.client()
	defer client.Close()
	query := url.Values{"match[]": {fmt.Sprintf("{host=%q}", historyHost(historyHosts/2))}}
	deleted, err := a.costOf(func() error {
		return post(ctx, client, "/api/v1/admin/tsdb/delete_series?"+query.Encode(), "")
	})
	if err != nil {
		return err
	}
	erased, err := a.costOf(func() error { return a.system().settle(ctx) })
	if err != nil {
		return err
	}
	a.figures[rowDelete] = float64(deleted.cpu) / milliseconds
	a.figures[rowErase] = erased.cpu.Seconds()
	return a.readAll(ctx, time.Unix(0, 0), (historyHosts-1)*a.history.samplesOfSeries())
}
