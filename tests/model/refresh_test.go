package model

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// glanceMax bounds the refresh after a step, so that the next step still meets a fault that has just begun.
const glanceMax = 300 * time.Millisecond

func (w *world) writeTokens() (path string) {
	var lines strings.Builder
	for _, host := range restrictedHosts {
		fmt.Fprintf(&lines, "%s read{host=%q} %s\n", host, host, tokenOf(host))
	}
	return w.writeFile("tokens", lines.String())
}

// refreshes moves the panels, and returns the requests of the admin and of a restricted token.
func (w *world) refreshes() (requests []request) {
	for i := range w.panels {
		p := &w.panels[i]
		if !w.has("fixed-panels") {
			p.move(w.rand)
		}
		requests = append(requests, p.request(w, ""), p.request(w, pick(w, restrictedHosts...)))
	}
	return requests
}

// glance refreshes the panels after a step. A response may fail or be late, but not be wrong.
func (w *world) glance() error {
	requests, through := w.refreshes(), w.gateway()
	ctx, cancel := context.WithTimeout(w.ctx, glanceMax)
	defer cancel()
	errs := make([]error, len(requests))
	var all sync.WaitGroup
	for i, do := range requests {
		all.Go(func() { errs[i] = do(ctx, through.Client) })
	}
	all.Wait()
	errs = slices.DeleteFunc(errs, isTransient)
	w.total.addPanels(len(requests), len(errs))
	return errors.Join(errs...)
}

// readPanels is a refresh that must succeed like any read.
func (w *world) readPanels() error { return w.readAll(w.refreshes()) }

func (w *world) readAll(requests []request) error {
	return w.read(archived, func(ctx context.Context, c *node.Client) error {
		for _, do := range requests {
			if err := do(ctx, c); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkReuse flushes, and repeats each panel until the nodes report that they reuse its results. So the next steps
// change samples of which there are results.
func (w *world) checkReuse() error {
	if w.has("no-cache") || w.has("no-pushdown") || w.runsRelease() {
		return errSkip
	}
	if err := w.flush(); err != nil {
		return err
	}
	// The archive's steps are reused from the third request on, which no metric counts. A small cache has room for
	// few results, or none.
	if w.archive.prefix != "" || w.has("small-cache") {
		return w.readAll(slices.Repeat(w.refreshes(), 3))
	}
	reused := 0
	for _, p := range w.panels {
		host := pick(w, restrictedHosts...)
		hasSamples := func(from, until time.Duration) bool {
			end := w.daysAgo(0).Add(p.end)
			q := oracle.Query{Kind: p.kind, Host: host, From: end.Add(from), Until: end.Add(until)}
			return len(selected(w.samples, q)) > 0
		}
		if !hasSamples(-5*day, -4*day) || !hasSamples(-2*day, 0) { // Results of a short time are not kept.
			continue
		}
		for _, viewer := range []string{"", host} {
			if err := w.awaitReuse(p.request(w, viewer)); err != nil {
				return fmt.Errorf("%v for the host %q: %w", &p, viewer, err)
			}
			reused++
		}
	}
	w.notef("%d panels", reused)
	w.total.addReused(reused)
	if reused == 0 && w.has("must-reuse") {
		return errors.New("no panel has enough samples to be reused")
	}
	return nil
}

func (w *world) awaitReuse(do request) error {
	return w.await(0, func(ctx context.Context, c *node.Client) error {
		before, errBefore := w.reused(ctx)
		if err := do(ctx, c); err != nil {
			return err
		}
		after, errAfter := w.reused(ctx)
		if err := errors.Join(errBefore, errAfter); err != nil || after > before {
			return err
		}
		return fmt.Errorf("%w nothing is reused", errNotYet)
	})
}

func (w *world) reused(ctx context.Context) (total float64, err error) {
	for _, n := range w.Nodes {
		count, err := n.Client.Reused(ctx)
		if err != nil {
			return 0, err
		}
		total += count
	}
	return total, nil
}
