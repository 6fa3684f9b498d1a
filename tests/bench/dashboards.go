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
	viewers        = 8 // each looks at the dashboard of an application
	panelsEach     = 20
	repeatsMin     = 3 // of a question about everything
	repeatsMax     = 30
	repeatSpan     = 3 * time.Second
	emptyResponse  = `"result":[]`
	rejectedFigure = "refused"
)

// query is what a kind of question took of each system.
type query struct {
	says  string
	times []timing
}

type timing struct {
	cpu       time.Duration // of all requests
	latencies []time.Duration
	rejected  string
}

func (t timing) cpuEach() float64 { return float64(t.cpu) / milliseconds / float64(len(t.latencies)) }

func (t timing) median() float64 { return float64(middle(t.latencies)) / milliseconds }

// ask has people look at dashboards and ask about everything, or about days, while samples come in at the pace of life: before
// and after a restart.
func (t *trial) ask(ctx context.Context) error {
	began := time.Now()
	now := func() time.Time { return t.load.Begin.Add(t.shape.Span() + time.Since(began)) }
	for _, state := range []string{"in memory", "after a restart"} {
		if state != "in memory" {
			if err := t.stopSystems(); err != nil {
				return err
			}
			t.pace(1) // as the samples come in from now on
			if err := t.start(ctx); err != nil {
				return err
			}
		}
		// The samples go on where the load ended.
		life := t.shape
		life.Speed = 1
		sending, stop := context.WithCancel(ctx)
		sent := make(chan error, 1)
		go func() { sent <- t.goOn(sending, life.New(t.seed, now().Add(t.shape.Span()))) }()
		err := t.profiled(ctx, t.shape.Name+"."+strings.ReplaceAll(state, " ", "-"), t.systems, func() error { return t.askAll(ctx, state, now) })
		stop()
		if err := errors.Join(err, <-sent); err != nil {
			return err
		}
		if err := t.check(ctx); err != nil {
			return fmt.Errorf("%s: %w", state, err)
		}
	}
	return nil
}

// watch has people look at their dashboards while the load is sent, if that is wanted, until ctx ends. A refusal is an error.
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
				return cmp.Or(err, errors.New("a panel was refused"))
			}
			latencies = append(latencies, taken.latencies...)
		}
		if len(latencies) > 0 {
			progress("%s answered %d panels meanwhile: median %v, at most %v", s.name, len(latencies), middle(latencies), slices.Max(latencies))
		}
		return nil
	})
}

// goOn sends a load to all systems until ctx ends.
func (t *trial) goOn(ctx context.Context, load *scrape.Load) error {
	queues := produce(ctx, source{load.Next, load.Shape.Speed}, len(t.systems))
	return onAll(t.systems, func(i int, s *system) error {
		if _, err := consume(ctx, s, queues[i], t.connections); ctx.Err() == nil {
			return err
		}
		return nil
	})
}

func (t *trial) askAll(ctx context.Context, state string, now func() time.Time) error {
	if t.shape.ByDay {
		return t.askByDay(ctx, state, now())
	}
	dashboards := query{says: fmt.Sprintf("a panel of %d dashboards, %s", viewers, state)}
	for _, s := range t.systems {
		taken, err := t.view(ctx, s, now)
		if err != nil {
			return err
		}
		dashboards.times = append(dashboards.times, taken)
	}
	t.asked = append(t.asked, dashboards)
	says, paths := t.shape.Everything(now())
	for i, path := range paths {
		if err := t.askEach(ctx, "`"+says[i]+"`, "+state, slices.Repeat([]string{path}, repeatsMax)); err != nil {
			return err
		}
	}
	return nil
}

// askByDay asks for days: what nobody has asked before, and the same again.
func (t *trial) askByDay(ctx context.Context, state string, now time.Time) error {
	says, paths := t.shape.Days(now)
	for i := range paths {
		for _, again := range []string{"", "the same again, "} {
			if err := t.askEach(ctx, says[i]+", "+again+state, paths[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// askEach sends requests to one system after the other.
func (t *trial) askEach(ctx context.Context, says string, paths []string) error {
	q := query{says: says}
	for _, s := range t.systems {
		taken, err := askRepeatedly(ctx, s, paths)
		if err != nil {
			return err
		}
		q.times = append(q.times, taken)
	}
	t.asked = append(t.asked, q)
	return nil
}

// view has all viewers look at their dashboards at the same time.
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
			each[viewer], errs[viewer] = askRepeatedly(ctx, s, paths)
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

// askRepeatedly sends requests one after the other, equal ones for repeatSpan at most. An answer without a result is an error, a refusal is none.
func askRepeatedly(ctx context.Context, s *system, paths []string) (t timing, err error) {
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
			progress("%s of %s answered %d: %.300s", path, s.name, a.Status, a.Body)
			t.rejected = rejectedFigure
		} else if strings.Contains(a.Body, emptyResponse) {
			return t, fmt.Errorf("%s: %s is empty: %.300s", s.name, path, a.Body)
		}
	}
	t.cpu = s.cpu() - cpu
	return t, nil
}

// printQueries prints what questions took in Markdown, if there were any.
func (t *trial) printQueries(out io.Writer) {
	if len(t.asked) == 0 {
		return
	}
	_, _ = fmt.Fprintln(out, "\n| question \t| system \t| CPU ms \t| median, ms \t|\n|---\t|---\t|---\t|---\t|")
	peer := t.peer()
	for _, q := range t.asked {
		for i, s := range t.systems {
			if i == peer {
				continue
			}
			cpu, median := compared(q.times, i, peer, timing.cpuEach), compared(q.times, i, peer, timing.median)
			if q.times[i].rejected != "" {
				cpu, median = rejectedFigure, rejectedFigure
			}
			_, _ = fmt.Fprintf(out, "| %s \t| %s \t| %s \t| %s \t|\n", q.says, s.name, cpu, median)
		}
	}
}
