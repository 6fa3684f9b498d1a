package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/aged"
	"github.com/raftmetrics/raftmetrics/tests/bench/month"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// chooseAgedData is chooseData for replaced pods and for an archived year.
func (t *refreshTrial) chooseAgedData(shape string, end time.Time) (_ phase, err error) {
	if shape == podsShape {
		pods := aged.NewPods(t.seed, end, t.scale)
		t.incoming, t.truth, t.dashboards = pods, pods.Source(), slices.Clone(month.PodCharts)
		if t.scale > 1 { // One pod's rates then have few samples, and VictoriaMetrics also takes the one before them.
			t.dashboards[0].OfPeer = month.Rough
		}
		return phase{"ending", t.awaitEvicted}, nil
	}
	hosts := aged.NewHosts(t.seed, end, t.scale)
	t.incoming, t.truth, t.dashboards = hosts, hosts.Source(), []month.Dashboard{month.YearChart}
	t.environment = []string{"ARCHIVE_SCRUB=off", "QUERY_TIMEOUT=" + queryDurationMax.String()}
	if shape == yearInS3Shape {
		err = t.startStores()
	}
	return phase{"archiving", t.archive}, err
}

// startStores gives each system an S3 service, and a cache that is smaller than the year's files.
func (t *refreshTrial) startStores() error {
	for i, s := range t.starters {
		store, err := aged.NewStore()
		if err != nil {
			return err
		}
		t.stores = append(t.stores, store)
		t.starters[i].start = func(ctx context.Context, o options, folder string) (*system, error) {
			o.environment = slices.Concat(o.environment, store.Environment(), []string{"ARCHIVE_CACHE=64MiB"})
			return s.start(ctx, o, folder)
		}
	}
	return nil
}

// awaitEvicted waits until the series of replaced pods have ended, and flushes them. The next write evicts them.
func (t *refreshTrial) awaitEvicted(ctx context.Context) error {
	const firstRoundMax = 76 * time.Second // after a start, in which a leader ends series
	if err := fleet.Pause(ctx, firstRoundMax); err != nil {
		return err
	}
	active := int(2*aged.LivePods*t.scale) + shards*endedTogetherMin
	return onAll(t.systems, func(_ int, s *system) error {
		if s.peer {
			return nil
		}
		if left := s.awaitEnded(ctx, active); left > 1.1*float64(active) {
			return fmt.Errorf("%s still has %v active series", s.name, left)
		}
		return s.settle(ctx)
	})
}

// archive starts an archive with the default ages, and waits until only the last 30 days are in the shards.
func (t *refreshTrial) archive(ctx context.Context) error {
	return onAll(t.systems, func(_ int, s *system) error {
		if s.peer {
			return nil
		}
		url := aged.StoreURL
		if t.stores == nil {
			url = filepath.Join(s.folder, "store")
			if err := os.Mkdir(url, 0o750); err != nil {
				return err
			}
		}
		n := archivedNode{s, node.NewClient(s.urls[0], 1)}
		defer n.api.Close()
		settings := fmt.Sprintf(`{"url":%q,"start":true}`, url)
		if err := n.startArchive(ctx, settings, t.incoming.End().UTC().AddDate(0, 0, -30)); err != nil {
			return err
		}
		return s.settle(ctx)
	})
}

// measureStats loads a stat of the year as of yesterday, with empty caches, and then as of now. It does so -loads
// times. Then it refreshes another one.
func (t *refreshTrial) measureStats(ctx context.Context) error {
	for range t.loads {
		if err := t.restartCold(ctx); err != nil {
			return err
		}
		if err := t.runPhase(ctx, phase{"stat", t.loadStat}); err != nil {
			return err
		}
	}
	if err := t.runPhase(ctx, phase{"increase", t.refreshIncrease}); err != nil {
		return err
	}
	return errors.Join(t.checkTrue(ctx, month.YearStat), t.checkTrue(ctx, month.YearIncrease))
}

// refreshIncrease loads the year's increase at each refresh. What the nodes write meanwhile bounds their traffic.
func (t *refreshTrial) refreshIncrease(ctx context.Context) error {
	const loads = 12
	for load := range loads {
		t.turn++
		before := make([]int64, len(t.systems))
		for i, s := range t.systems {
			before[i] = node.ActivityOf(s.pids...).OutputBytes
		}
		now := t.incoming.End().Add(-time.Duration(loads-1-load) * refreshInterval)
		if err := t.loadDashboard(ctx, month.YearIncrease, now, unvaried, kindsOf(load)...); err != nil {
			return err
		}
		for i, s := range t.systems {
			if s.cluster != nil && slices.Contains(kindsOf(load), refreshLoad) {
				written := node.ActivityOf(s.pids...).OutputBytes - before[i]
				t.note(month.YearIncrease.Name+", refresh: MB to sockets and files", i, float64(written)/1e6)
			}
		}
	}
	return nil
}

func (t *refreshTrial) loadStat(ctx context.Context) error {
	t.turn++
	for _, store := range t.stores {
		store.Reset()
	}
	now := t.incoming.End()
	if err := t.loadDashboard(ctx, month.YearStat, now.Add(-24*time.Hour), unvaried, "cold"); err != nil {
		return err
	}
	for i, store := range t.stores {
		if traffic := store.Reset(); traffic.Requests > 0 {
			row := month.YearStat.Name + ", cold: "
			t.note(row+"requests", i, float64(traffic.Requests))
			t.note(row+"MiB needed", i, float64(traffic.Distinct)/float64(mebi))
			t.note(row+"fetched / needed", i, float64(traffic.Bytes)/float64(traffic.Distinct))
		}
	}
	return t.loadDashboard(ctx, month.YearStat, now, unvaried, "a day later")
}

// restartCold is restartWithoutCaches with new browsers.
func (t *refreshTrial) restartCold(ctx context.Context) error {
	t.closeBrowsers()
	defer t.openBrowsers()
	return t.restartWithoutCaches(ctx)
}

// restartWithoutCaches restarts all systems: nodes without their archive's cached files, and VictoriaMetrics without
// its cached results.
func (t *trial) restartWithoutCaches(ctx context.Context) error {
	removeCaches := func(dir string) error {
		return errors.Join(os.RemoveAll(filepath.Join(dir, "archive-cache")),
			os.RemoveAll(filepath.Join(dir, "cache", "rollupResult")))
	}
	return onAll(t.systems, func(i int, s *system) error {
		if s.cluster != nil {
			return s.restartCluster(ctx, removeCaches)
		}
		if err := errors.Join(s.stop(), removeCaches(s.folder)); err != nil {
			return err
		}
		next, err := t.starters[i].start(ctx, t.options, s.folder)
		if err != nil {
			return err
		}
		t.systems[i] = next
		return next.awaitIdleAfterStart(ctx)
	})
}
