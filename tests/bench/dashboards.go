package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	viewers        = 8 // each loads the dashboard of one application
	panelsEach     = 20
	repeatsMin     = 3 // of a query over all metrics
	repeatsMax     = 30
	repeatSpan     = 3 * time.Second
	emptyResponse  = `"result":[]`
	rejectedFigure = "rejected"
)

// query is what a kind of query cost each system.
type query struct {
	title string
	times []timing
}

type timing struct {
	cpu       time.Duration // of all requests
	latencies []time.Duration
	rejected  string
}

func (t timing) cpuEach() float64 { return float64(t.cpu) / milliseconds / float64(len(t.latencies)) }

func (t timing) median() float64 { return float64(middle(t.latencies)) / milliseconds }

// runQueries loads dashboards and queries all metrics, or queries by day, before and after a restart. Samples keep
// arriving in real time.
func (t *trial) runQueries(ctx context.Context) error {
	began := time.Now()
	now := func() time.Time { return t.load.Begin.Add(t.shape.Span() + time.Since(began)) }
	for _, state := range []string{"in memory", "after a restart"} {
		if state != "in memory" {
			if err := t.stopSystems(); err != nil {
				return err
			}
			t.pace(1) // as the samples come in from now on
			if err := t.startAndReport(ctx); err != nil {
				return err
			}
		}
		// The samples continue where the load ended.
		life := t.shape
		life.Speed = 1
		sending, stop := context.WithCancel(ctx)
		sent := make(chan error, 1)
		go func() { sent <- t.keepSending(sending, life.New(t.seed, now().Add(t.shape.Span()))) }()
		err := t.profiled(ctx, t.shape.Name+"."+strings.ReplaceAll(state, " ", "-"), t.systems, func() error {
			return t.runAll(ctx, state, now)
		})
		stop()
		if err := errors.Join(err, <-sent); err != nil {
			return err
		}
		if err := t.check(ctx, t.load.Checks()); err != nil {
			return fmt.Errorf("%s: %w", state, err)
		}
	}
	return nil
}

// watch loads dashboards while the load is sent, with -watched, until ctx ends. A rejection is an error.
func (t *trial) watch(ctx context.Context) error {
	if !t.watched {
		return nil
	}
	began := time.Now()
	now := func() time.Time {
		return t.load.Begin.Add(min(t.shape.Span(), time.Duration(float64(time.Since(began))*t.shape.Speed)))
	}
	return onAll(t.systems, func(_ int, s *system) error {
		var latencies []time.Duration
		for fleet.Pause(ctx, compressed(time.Minute, t.shape.Speed)) == nil {
			taken, err := t.view(context.WithoutCancel(ctx), s, now)
			if err != nil || taken.rejected != "" {
				return cmp.Or(err, errors.New("a panel was rejected"))
			}
			latencies = append(latencies, taken.latencies...)
		}
		if len(latencies) > 0 {
			progress("%s served %d panels meanwhile: median %v, at most %v", s.name, len(latencies), middle(latencies),
				slices.Max(latencies))
		}
		return nil
	})
}

// startAndReport starts the systems, and reports what they use until they are idle.
func (t *trial) startAndReport(ctx context.Context) error {
	if err := t.start(ctx); err != nil {
		return err
	}
	if err := onAll(t.systems, func(_ int, s *system) error { return s.awaitIdleAfterStart(ctx) }); err != nil {
		return err
	}
	starts, err := t.describeStarts()
	progress("%s", starts)
	return err
}

// keepSending sends a load to all systems until ctx ends.
func (t *trial) keepSending(ctx context.Context, load *scrape.Load) error {
	queues := produce(ctx, source{load.Next, load.Shape.Speed}, len(t.systems))
	return onAll(t.systems, func(i int, s *system) error {
		if _, err := consume(ctx, s, queues[i], t.connections); ctx.Err() == nil {
			return err
		}
		return nil
	})
}

func (t *trial) runAll(ctx context.Context, state string, now func() time.Time) error {
	if t.shape.ByDay {
		return t.queryByDay(ctx, state, now())
	}
	dashboards := query{title: fmt.Sprintf("a panel of %d dashboards, %s", viewers, state)}
	for _, s := range t.systems {
		taken, err := t.view(ctx, s, now)
		if err != nil {
			return err
		}
		dashboards.times = append(dashboards.times, taken)
	}
	t.queryCosts = append(t.queryCosts, dashboards)
	says, paths := t.shape.Everything(now())
	for i, path := range paths {
		repeats := slices.Repeat([]string{path}, repeatsMax)
		if err := t.runEach(ctx, "`"+says[i]+"`, "+state, repeats, repeatRequests); err != nil {
			return err
		}
	}
	return nil
}

// queryByDay runs queries with windows of a day, first cold and then warm.
func (t *trial) queryByDay(ctx context.Context, state string, now time.Time) error {
	says, paths := t.shape.Days(now)
	for i := range paths {
		for _, again := range []string{"", "computed again, "} {
			if err := t.runEach(ctx, says[i]+", "+again+state, paths[i], computeRequests); err != nil {
				return err
			}
		}
	}
	return nil
}

// runEach sends requests to one system after the other.
func (t *trial) runEach(
	ctx context.Context, says string, paths []string, send func(context.Context, *system, []string) (timing, error),
) error {
	q := query{title: says}
	for _, s := range t.systems {
		taken, err := send(ctx, s, paths)
		if err != nil {
			return err
		}
		q.times = append(q.times, taken)
	}
	t.queryCosts = append(t.queryCosts, q)
	return nil
}

// view loads the dashboards of all viewers concurrently.
func (t *trial) view(ctx context.Context, s *system, now func() time.Time) (all timing, err error) {
	each, errs := make([]timing, viewers), make([]error, viewers)
	cpu := s.cpu()
	var wg sync.WaitGroup
	for viewer := range viewers {
		wg.Go(func() {
			var paths []string
			for range t.refreshes {
				paths = append(paths, t.shape.Panels(viewer%t.shape.Apps, panelsEach, now())...)
			}
			each[viewer], errs[viewer] = repeatRequests(ctx, s, paths)
		})
	}
	wg.Wait()
	all.cpu = s.cpu() - cpu
	for _, one := range each {
		all.latencies = append(all.latencies, one.latencies...)
		all.rejected += one.rejected
	}
	return all, errors.Join(errs...)
}

// repeatRequests sends requests sequentially, equal ones for at most repeatSpan. An empty result is an error, but a
// rejection is not.
func repeatRequests(ctx context.Context, s *system, paths []string) (t timing, err error) {
	client := node.NewClient(s.urls[0], 1)
	defer client.Close()
	cpu, began := s.cpu(), time.Now()
	for i, path := range paths {
		if i >= repeatsMin && path == paths[i-1] && time.Since(began) > repeatSpan {
			break
		}
		sent := time.Now()
		a, err := client.Do(ctx, http.MethodGet, path, "")
		if err != nil {
			return t, err
		}
		t.latencies = append(t.latencies, time.Since(sent))
		if a.Status != http.StatusOK {
			progress("%s of %s responded %d: %.300s", path, s.name, a.Status, a.Body)
			t.rejected = rejectedFigure
		} else if strings.Contains(a.Body, emptyResponse) {
			return t, fmt.Errorf("%s: %s is empty: %.300s", s.name, path, a.Body)
		}
	}
	t.cpu = s.cpu() - cpu
	return t, nil
}

// computeRequests is repeatRequests for ranges that are long enough for a node to reuse results.
func computeRequests(ctx context.Context, s *system, paths []string) (t timing, err error) {
	varied := make([]string, len(paths))
	for i, path := range paths {
		if varied[i], err = s.asNew(path); err != nil {
			return t, err
		}
	}
	err = s.withoutReuse(ctx, func() (err error) {
		t, err = repeatRequests(ctx, s, varied)
		return err
	})
	return t, err
}

// printQueries prints the cost of the queries in Markdown, if there were any.
func (t *trial) printQueries(out io.Writer) {
	if len(t.queryCosts) == 0 {
		return
	}
	_, _ = fmt.Fprintln(out, "\n| query \t| system \t| CPU ms \t| median, ms \t|\n|---\t|---\t|---\t|---\t|")
	peer := t.peer()
	for _, q := range t.queryCosts {
		for i, s := range t.systems {
			if i == peer {
				continue
			}
			cpu, median := compared(q.times, i, peer, timing.cpuEach), compared(q.times, i, peer, timing.median)
			if q.times[i].rejected != "" {
				cpu, median = rejectedFigure, rejectedFigure
			}
			_, _ = fmt.Fprintf(out, "| %s \t| %s \t| %s \t| %s \t|\n", q.title, s.name, cpu, median)
		}
	}
}
