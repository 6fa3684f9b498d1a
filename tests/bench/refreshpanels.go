package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/tests/bench/month"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	refreshInterval = 15 * time.Second
	// refreshSpan is the time that the refreshes cover. They start that far in the past, and so need no pauses.
	refreshSpan = 3 * time.Minute
	// peerLagMax is how late a sample may be. A later one empties the peer's result cache, within peerFlush.
	peerLagMax = 290 * time.Second
	// browserConnections is how many connections a browser opens to a server.
	browserConnections = 6
)

// variation is variantOf or unvaried.
type variation func(path string) (string, error)

func unvaried(path string) (string, error) { return path, nil }

// loadFirst measures dashboards that no system has seen before. Their samples may be in its caches.
func (t *refreshTrial) loadFirst(ctx context.Context) error {
	for range t.rounds {
		if err := t.advance(ctx, refreshInterval); err != nil {
			return err
		}
		if err := t.loadNew(ctx, variantOf, firstLoad); err != nil {
			return err
		}
	}
	return nil
}

func (t *refreshTrial) loadNew(ctx context.Context, vary variation, kinds ...loadKind) error {
	return t.systems[0].withoutReuse(ctx, func() error { return t.loadDashboards(ctx, vary, kinds...) })
}

// loadKind names the row for which a load counts.
type loadKind string

const (
	firstLoad     loadKind = "first load"
	firstTenLoads loadKind = "first ten loads" // their sum, while other rows are means
	refreshLoad   loadKind = "refresh"
)

// kindsOf returns the rows for a load of a repeated query, counted from 0. The second is no refresh yet: a node keeps
// some results only once their query has been repeated.
func kindsOf(load int) []loadKind {
	switch {
	case load == 0:
		return []loadKind{firstLoad, firstTenLoads}
	case load == 1:
		return []loadKind{firstTenLoads}
	case load < 10:
		return []loadKind{refreshLoad, firstTenLoads}
	}
	return []loadKind{refreshLoad}
}

// refresh opens the dashboards, and loads them again after each scrape. The nodes flush once on the way.
func (t *refreshTrial) refresh(ctx context.Context) error {
	if err := t.advance(ctx, max(0, time.Since(t.incoming.End())-refreshSpan)); err != nil {
		return err
	}
	if t.peer() >= 0 {
		if err := fleet.Pause(ctx, peerFlush); err != nil {
			return err
		}
	}
	const loads = int(refreshSpan / refreshInterval)
	for load := range loads {
		if t.peer() >= 0 && time.Since(t.incoming.End()) > peerLagMax {
			return errors.New("the samples are too late for VictoriaMetrics to keep its result cache; lower -scale")
		}
		err := t.advance(ctx, refreshInterval)
		if err == nil && load == loads/2 {
			err = t.flushNodes(ctx)
		}
		if err != nil {
			return err
		}
		if load == 0 {
			err = t.loadNew(ctx, unvaried, kindsOf(load)...)
		} else {
			err = t.loadDashboards(ctx, unvaried, kindsOf(load)...)
		}
		if err != nil {
			return err
		}
	}
	for _, d := range t.dashboards {
		progress("%s, CPU ms of each refresh, by system: %.1f", d.Name, t.measured[d.Name+", refresh: CPU ms"])
	}
	return nil
}

// loadDashboards measures each dashboard on each system, and compares their results. The systems take turns to begin,
// because the first one may still be busy with the last write.
func (t *refreshTrial) loadDashboards(ctx context.Context, vary variation, kinds ...loadKind) error {
	t.turn++
	for _, d := range t.dashboards {
		if err := t.loadDashboard(ctx, d, t.incoming.End(), vary, kinds...); err != nil {
			return err
		}
	}
	return nil
}

func (t *refreshTrial) loadDashboard(
	ctx context.Context, d month.Dashboard, now time.Time, vary variation, kinds ...loadKind,
) error {
	results := make([][]month.Result, len(t.systems))
	for k := range t.systems {
		i := (t.turn + k) % len(t.systems)
		got, cpu, err := t.systems[i].loadPanels(ctx, t.browsers[i], d.Requests(now), vary)
		if err != nil {
			return fmt.Errorf("%s of %s: %w", d.Name, t.systems[i].name, err)
		}
		results[i] = got
		for _, kind := range kinds {
			row := d.Name + ", " + string(kind) + ": CPU ms"
			if sum := t.measured[row]; kind == firstTenLoads && sum != nil && sum[i] != nil {
				sum[i][0] += float64(cpu) / milliseconds
			} else {
				t.note(row, i, float64(cpu)/milliseconds)
			}
		}
	}
	for i, s := range t.systems {
		tolerance := month.Exact
		if s.peer {
			tolerance = d.OfPeer
		}
		if err := comparePanels(results[i], results[0], tolerance); err != nil {
			t.wrong = errors.Join(t.wrong, fmt.Errorf("%s, %s of %s: %w", d.Name, kinds[0], s.name, err))
		}
	}
	return nil
}

// checkReused compares what the first system reuses with what it computes. That needs no other system.
func (t *refreshTrial) checkReused(ctx context.Context) error {
	for _, d := range t.dashboards {
		requests := d.Requests(t.incoming.End())
		reused, _, errReused := t.systems[0].loadPanels(ctx, t.browsers[0], requests, unvaried)
		computed, _, errComputed := t.systems[0].loadPanels(ctx, t.browsers[0], requests, variantOf)
		if err := errors.Join(errReused, errComputed); err != nil {
			return err
		}
		if err := comparePanels(reused, computed, month.Exact); err != nil {
			return fmt.Errorf("%s, refreshed against computed: %w", d.Name, err)
		}
		if err := t.checkTrue(ctx, d); err != nil {
			return err
		}
	}
	return nil
}

// checkTrue compares a dashboard of the first system with Prometheus' engine, if the trial has the samples for that.
func (t *refreshTrial) checkTrue(ctx context.Context, d month.Dashboard) error {
	if t.truth == nil {
		return nil
	}
	got, _, errGot := t.systems[0].loadPanels(ctx, t.browsers[0], d.Requests(t.incoming.End()), unvaried)
	want, errWant := d.Expected(ctx, t.truth, t.incoming.End())
	if err := errors.Join(errGot, errWant); err != nil {
		return err
	}
	if err := comparePanels(got, want, month.Exact); err != nil {
		return fmt.Errorf("%s, against Prometheus' engine: %w", d.Name, err)
	}
	return nil
}

// loadPanels sends all requests at once, as a browser does. It returns the result of each panel, and the CPU time.
func (s *system) loadPanels(
	ctx context.Context, client *node.Client, panels [][]string, vary variation,
) (results []month.Result, cpu time.Duration, err error) {
	var group errgroup.Group
	bodies, before := make([][]string, len(panels)), s.cpu()
	for p, paths := range panels {
		bodies[p] = make([]string, len(paths))
		for i := range paths {
			group.Go(func() error {
				path, err := vary(paths[i])
				if err != nil {
					return err
				}
				response, err := client.Do(ctx, http.MethodGet, path, "")
				if err == nil && response.Status != http.StatusOK {
					return &node.StatusError{Request: "GET " + path, Response: response}
				}
				bodies[p][i] = response.Body
				return err
			})
		}
	}
	if err := errors.Join(group.Wait(), fleet.Pause(ctx, afterSmallResponse)); err != nil {
		return nil, 0, err
	}
	cpu = s.cpu() - before
	for p := range bodies {
		result, err := month.ParsePanel(bodies[p]...)
		if len(result) == 0 {
			return nil, 0, errors.Join(fmt.Errorf("panel %d has no values", p+1), err)
		}
		results = append(results, result)
	}
	return results, cpu, nil
}

func comparePanels(got, want []month.Result, tolerance month.Tolerance) error {
	for p := range got {
		if err := got[p].Compare(want[p], tolerance); err != nil {
			return fmt.Errorf("panel %d: %w", p+1, err)
		}
	}
	return nil
}
