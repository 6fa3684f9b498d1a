package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/demodata"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	demoBatch = 2000 // samples
	// livePeriod is the interval between samples with --live.
	livePeriod = time.Second
)

type demoOptions struct{ live, remove bool }

func (c *factory) demo() *cobra.Command {
	var o demoOptions
	cmd := &cobra.Command{
		Use: "demo", Short: "load real sample data into the running server and suggest queries",
		Long: "The data is two weeks of metrics from seven cloud servers (from the Numenta Anomaly Benchmark), " +
			"shifted to end now.\n" +
			"The metric names begin with demo_. Running the command again replaces them.\n" +
			"With the scope admin, it also installs the dashboard Demo, unless another dashboard has that name.",
	}
	cmd.Flags().BoolVar(&o.live, "live", false, "then write a sample for each server every second, until Ctrl-C")
	cmd.Flags().BoolVar(&o.remove, "remove", false, "delete the demo data, and its dashboard unless that was edited")
	return c.clientCommand(cmd, o.run)
}

func (o *demoOptions) run(ctx context.Context, s *session) error {
	series, err := demodata.Load()
	if err != nil {
		return err
	}
	if o.remove {
		if err := s.removeDemo(ctx, series); err != nil {
			return err
		}
		return cmp.Or(s.outf("The demo data is deleted."), s.removeDemoDashboard(ctx))
	}
	now, err := s.prepareDemo(ctx, series)
	if err != nil {
		return err
	}
	var closed client.ClosedDays
	stored, err := s.loadDemo(ctx, series, now.Truncate(time.Minute), &closed)
	if err != nil {
		return err
	}
	if err := closed.Err(); err != nil {
		if !o.live {
			return cmp.Or(s.outf("Stored %s.", plural(stored, "sample")), err)
		}
		s.notef("Stored %s; %v", plural(stored, "sample"), err)
		return cmp.Or(s.liveDemo(ctx, series), err)
	}
	server := ""
	if named := s.flags.Server; named != "" {
		server = " --server " + named
	}
	if err := s.outf(`Stored %d samples: two weeks of %d real servers, which end now. Three queries to start with:

  When do people come?            %[3]s query demo_request_count --agg sum --window 1h --since 3d%[5]s
  Which server works hardest?     %[3]s query demo_cpu_utilization --by instance --since 7d%[5]s
  How bad are the worst moments?  %[3]s query demo_cpu_utilization --agg p99,p50,max --by service --since 7d%[5]s

  In the browser                  %[4]s
  New samples every second        %[3]s demo --live%[5]s
  Delete the data                 %[3]s demo --remove%[5]s
`, stored, len(series), cli.Name(), s.installDemoDashboard(ctx), server); err != nil {
		return err
	}
	if !o.live {
		return nil
	}
	return s.liveDemo(ctx, series)
}

// prepareDemo deletes the samples of an earlier run, and returns the time at which the new ones end.
func (s *session) prepareDemo(ctx context.Context, series []demodata.Series) (time.Time, error) {
	names, err := s.metricNames(ctx)
	if hasCode(err, "missing_scope") {
		s.notef("This token cannot read, so the samples of an earlier run would stay and count twice.")
		return time.Now(), nil
	}
	if err != nil {
		return time.Time{}, err
	}
	if err := s.deleteDemoMetrics(ctx, names, series); err != nil {
		return time.Time{}, err
	}
	return s.Now(ctx)
}

func (s *session) removeDemo(ctx context.Context, series []demodata.Series) error {
	names, err := s.metricNames(ctx)
	if err != nil {
		return err
	}
	return s.deleteDemoMetrics(ctx, names, series)
}

// deleteDemoMetrics deletes those of the named metrics that belong to the demo.
func (s *session) deleteDemoMetrics(ctx context.Context, names []string, series []demodata.Series) error {
	for _, name := range names {
		if !slices.ContainsFunc(series, func(one demodata.Series) bool { return one.Metric == name }) {
			continue
		}
		if _, err := s.sendDeletion(ctx, client.MetricDeletion(name, nil), 0); err != nil {
			return err
		}
	}
	return nil
}

// loadDemo stores all series, shifted to end at the same time. It skips batches that are outside the retention.
func (s *session) loadDemo(
	ctx context.Context, series []demodata.Series, end time.Time, closed *client.ClosedDays,
) (stored int, err error) {
	p := cli.NewProgress(s.stderr, -1)
	defer p.End()
	for _, one := range series {
		if cli.IsTerminal(s.stderr) {
			p.Step("%s of %s", one.Metric, one.Instance)
		}
		shift := end.Sub(one.Points[len(one.Points)-1].At)
		for points := range slices.Chunk(one.Points, demoBatch) {
			batch := make([]sample, len(points))
			for i, point := range points {
				batch[i] = demoSample(one, point.Value, point.At.Add(shift))
			}
			for again := true; again; again = closed.Learn(err) {
				for len(points) > 0 && closed.Skip(metric.Timestamp(points[0].At.Add(shift).UnixMicro())) {
					points, batch = points[1:], batch[1:]
				}
				err = s.store(ctx, batch)
			}
			if e := fault.From(err); e != nil && e.Code() == "timestamp_expired" {
				continue
			}
			if err != nil {
				return stored, err
			}
			stored += len(batch)
		}
	}
	return stored, nil
}

// demoSample returns a sample. With the zero time, the server assigns the timestamp.
func demoSample(of demodata.Series, value float64, at time.Time) sample {
	one := sample{
		Metric: of.Metric, Value: json.Number(strconv.FormatFloat(value, 'g', -1, 64)),
		Tags: map[string]string{"service": of.Service, "instance": of.Instance},
	}
	if !at.IsZero() {
		one.Timestamp = at.Format(time.RFC3339Nano)
	}
	return one
}

func (s *session) store(ctx context.Context, samples []sample) error {
	if len(samples) == 0 {
		return nil
	}
	body, err := json.Marshal(samples)
	if err != nil {
		return err
	}
	_, err = s.Fetch(ctx, client.Request{Method: http.MethodPost, Path: "/metrics", Body: body})
	return err
}

// liveDemo replays the series, one sample per livePeriod, until ctx ends.
func (s *session) liveDemo(ctx context.Context, series []demodata.Series) error {
	if err := s.outf("Writing a sample for each server every second; Ctrl-C stops."); err != nil {
		return err
	}
	for i := 0; client.Pause(ctx, livePeriod) == nil; i++ {
		batch := make([]sample, len(series))
		for k, one := range series {
			batch[k] = demoSample(one, one.Points[i%len(one.Points)].Value, time.Time{})
		}
		if err := s.store(ctx, batch); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}
