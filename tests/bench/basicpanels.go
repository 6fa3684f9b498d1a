package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// A heavy panel sums the rates of counters that each rise by one a second: 6.9 million samples.
const (
	panelQuery    = "sum(rate(cpu_seconds[%dms]))"
	panelWindow   = 5 * time.Minute
	panelSeries   = 600
	panelRange    = 2 * oneDay
	panelStep     = 3 * time.Minute
	panelInterval = 15 * time.Second
	// panelSpan is how long each number of panels is loaded again and again.
	panelSpan = 5 * time.Second
	// panelRuns is the number of runs of a panel alone, of which the CPU time is averaged.
	panelRuns = 20
)

// lightClients take little CPU time themselves.
var lightClients = basicClients{writers: 4, writeInterval: 10 * time.Millisecond, hasReaders: true}

// peerAPI is the basicAPI of VictoriaMetrics. It acknowledges a write before that is durable or visible.
type peerAPI struct{}

func (peerAPI) write(ctx context.Context, client *node.Client, writer int) error {
	body := fmt.Sprintf(`cpu_usage{host="web-%d"} 75.5`, writer)
	response, err := client.Do(ctx, http.MethodPost, "/api/v1/import/prometheus", body, "Content-Type", "text/plain")
	if err == nil && response.Status != http.StatusNoContent {
		err = fmt.Errorf("a write got %d: %s", response.Status, response.Body)
	}
	return err
}

func (peerAPI) latest(ctx context.Context, client *node.Client) error {
	return client.Get(ctx, "/api/v1/query", new(struct{}), "query", "cpu_usage")
}

// count does the work of counting, but returns no number, since that lacks the newest writes.
func (peerAPI) count(ctx context.Context, client *node.Client) (int64, error) {
	return 0, client.Get(ctx, "/api/v1/query", new(struct{}), "query", "sum(count_over_time(cpu_usage[1h]))")
}

// measurePanels prints the latency of single requests beside one heavy panel, and beside a dashboard of them.
func measurePanels(ctx context.Context, o options, folder string, out io.Writer) error {
	_, _ = fmt.Fprintln(out, "\n| system \t| panels \t| CPU ms a panel alone \t| panels a second \t| write, median ms "+
		latencyHeadings)
	_, _ = fmt.Fprintln(out, "|---\t|---\t|---\t|---\t|---\t|---\t|---\t|---\t|")
	clusters := slices.DeleteFunc(o.threeNodes(), func(s starter) bool { return s.name == "peer" })
	for _, one := range append(o.singleNodes(), clusters...) {
		if err := o.withSystems(ctx, folder, []starter{one}, func(t *trial) error {
			return t.systems[0].withoutReuse(ctx, func() error { return t.writeBesidePanels(ctx, out) })
		}); err != nil {
			return fmt.Errorf("%s: %w", one.name, err)
		}
	}
	return nil
}

// writeBesidePanels loads the only system, and prints a row for each number of panels.
func (t *trial) writeBesidePanels(ctx context.Context, out io.Writer) error {
	p := &panel{system: t.systems[0], end: time.Now().Truncate(oneDay)}
	if _, err := t.sendPods(ctx, p.requests(t.seed)); err != nil {
		return err
	}
	if err := p.system.settle(ctx); err != nil {
		return err
	}
	cost, err := p.cpuAlone(ctx)
	if err != nil {
		return err
	}
	load, err := newBasicLoad(ctx, p.system)
	if err != nil {
		return err
	}
	for _, panels := range []int{1, 12} {
		var rate float64
		latencies, err := load.run(ctx, lightClients, func(ctx context.Context) (err error) {
			rate, err = p.repeat(ctx, panels)
			return err
		})
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(out, "| %s \t| %d \t| %s \t| %s \t| %s %v\n", p.system.name, panels,
			formatFigure(float64(cost)/milliseconds), formatFigure(rate), percentile(latencies.write, 50), latencies)
	}
	return nil
}

// panel is the heavy panel of a system, whose samples end at a time.
type panel struct {
	system *system
	end    time.Time
	loads  atomic.Int64
}

// requests returns a function that yields the samples, an hour at a time, and then a request without any.
func (p *panel) requests(seed uint64) func() scrape.Request {
	random := rand.New(rand.NewPCG(seed, 0))
	begin := p.end.Add(-panelRange)
	from := begin
	return func() (r scrape.Request) {
		if !from.Before(p.end) {
			return r
		}
		var request prompb.WriteRequest
		for host := range panelSeries {
			series := prompb.TimeSeries{
				Labels: []prompb.Label{
					{Name: "__name__", Value: "cpu_seconds"},
					{Name: "host", Value: historyHost(host)},
				},
			}
			for at := from; at.Before(from.Add(time.Hour)); at = at.Add(panelInterval) {
				value := math.Round((at.Sub(begin).Seconds()+random.Float64())*100) / 100
				series.Samples = append(series.Samples, prompb.Sample{Timestamp: at.UnixMilli(), Value: value})
			}
			request.Timeseries = append(request.Timeseries, series)
			r.Samples += len(series.Samples)
		}
		from = from.Add(time.Hour)
		plain, _ := request.Marshal() // It fails only for a buffer that is too short.
		r.Body = string(snappy.Encode(nil, plain))
		return r
	}
}

// load runs the panel's query, and checks its middle step. Each load has a window that is a millisecond longer, so that
// it cannot reuse an earlier result.
func (p *panel) load(ctx context.Context, client *node.Client) error {
	parameters := []string{
		"query", fmt.Sprintf(panelQuery, panelWindow.Milliseconds()+p.loads.Add(1)), "step", panelStep.String(),
		"start", strconv.FormatInt(p.end.Add(-panelRange).Unix(), 10), "end", strconv.FormatInt(p.end.Unix(), 10),
	}
	if p.system.peer {
		parameters = append(parameters, "nocache", "1") // Its cache of results would leave no work.
	}
	var response struct {
		Data struct{ Result []struct{ Values [][2]any } }
	}
	if err := client.Get(ctx, "/api/v1/query_range", &response, parameters...); err != nil {
		return err
	}
	result := response.Data.Result
	if len(result) != 1 || len(result[0].Values) == 0 {
		return fmt.Errorf("the panel has %d series, expected one with values", len(result))
	}
	text := fmt.Sprint(result[0].Values[len(result[0].Values)/2][1])
	if value, err := strconv.ParseFloat(text, 64); err != nil || math.Abs(value-panelSeries) > 1 {
		return fmt.Errorf("the panel shows %s, expected about %d", text, panelSeries)
	}
	return nil
}

// cpuAlone returns the CPU time of a panel, once the caches are filled.
func (p *panel) cpuAlone(ctx context.Context) (time.Duration, error) {
	const warmUps = 3
	client := node.NewClient(p.system.urls[0], 1)
	defer client.Close()
	var before time.Duration
	for run := range warmUps + panelRuns {
		if run == warmUps {
			before = p.system.cpu()
		}
		if err := p.load(ctx, client); err != nil {
			return 0, err
		}
	}
	return (p.system.cpu() - before) / panelRuns, nil
}

// repeat loads the panel on several connections without a pause, and returns how often it did so in a second.
func (p *panel) repeat(ctx context.Context, connections int) (float64, error) {
	var isOver atomic.Bool
	var loaded atomic.Int64
	began := time.Now()
	group, running := errgroup.WithContext(ctx)
	for n := range connections {
		group.Go(func() (err error) {
			client := node.NewClient(p.system.urls[n%len(p.system.urls)], 1)
			defer client.Close()
			for ; err == nil && !isOver.Load(); loaded.Add(1) {
				err = p.load(running, client)
			}
			return err
		})
	}
	group.Go(func() error {
		defer isOver.Store(true)
		return fleet.Pause(running, panelSpan)
	})
	err := group.Wait()
	return float64(loaded.Load()) / time.Since(began).Seconds(), err
}
