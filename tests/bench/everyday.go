package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

const (
	everydayShape = "everyday"
	// everydayWarmUp lets leaders settle and gives each series two samples.
	everydayWarmUp = 2 * everydayInterval
	everydaySpan   = 3 * everydayRefresh
)

// measureEveryday has all systems scrape a few hosts side by side, in real time, and prints what they use.
func measureEveryday(ctx context.Context, o options, folder string, out io.Writer) error {
	_, _ = fmt.Fprintln(out, "| Hosts \t| System \t| CPU-seconds an hour \t| Wake-ups a second \t| "+
		"MiB (anonymous) \t| fsyncs a minute \t| MB written an hour \t|\n|---\t|---\t|---\t|---\t|---\t|---\t|---\t|")
	for _, count := range o.targets {
		hosts := scrape.Hosts{Count: count, Series: hostSeries, Interval: everydayInterval}
		if err := measureHosts(ctx, o, hosts, folder, out); err != nil {
			return fmt.Errorf("%d hosts: %w", count, err)
		}
	}
	return nil
}

func measureHosts(ctx context.Context, o options, hosts scrape.Hosts, folder string, out io.Writer) (err error) {
	exporter := httptest.NewServer(hosts)
	defer exporter.Close()
	if hosts.Count > 0 {
		if o, err = o.withEverydayFiles(folder, hosts, exporter.Listener.Addr().String()); err != nil {
			return err
		}
	}
	t := &trial{options: o, folder: filepath.Join(folder, strconv.Itoa(hosts.Count)), starters: o.everydaySystems()}
	defer func() { err = errors.Join(err, t.stop()) }() //nolint:contextcheck // what was started ends in any case
	if err := t.startTogether(ctx); err != nil {
		return err
	}
	if err := fleet.Pause(ctx, everydayWarmUp); err != nil {
		return err
	}
	for _, s := range t.systems {
		s.device = ownDevice(s, t.systems)
	}
	used := make([]usage, len(t.systems))
	if err := t.profiled(ctx, fmt.Sprint(everydayShape, hosts.Count), t.systems, func() error {
		return onAll(t.systems, func(i int, s *system) (err error) {
			used[i], err = s.runEveryday(ctx, hosts.Count, cmp.Or(o.span, everydaySpan))
			return err
		})
	}); err != nil {
		return err
	}
	for i, u := range used {
		_, _ = fmt.Fprintf(out, "| %d \t| %s \t| %.1f \t| %.0f \t| %d (%d) \t| %.0f \t| %s \t|\n",
			hosts.Count, t.systems[i].name, u.cpu.Seconds()/u.span.Hours(), float64(u.WakeUps)/u.span.Seconds(),
			u.memory.Resident/mebi, u.memory.Anon/mebi, u.syncs/u.span.Minutes(),
			u.writtenAnHour())
	}
	return nil
}

// everydaySystems returns the chosen systems, with three nodes of the other version and Prometheus if they are given.
func (o options) everydaySystems() []starter {
	all := starters(o)
	if o.before != "" && slices.ContainsFunc(all, func(s starter) bool { return s.name == "three" }) {
		all = append(all, starter{"three-before", startThreeBefore})
	}
	if o.prometheus != "" {
		all = append(all, starter{"prometheus", startPrometheus})
	}
	return all
}

// startTogether is start for systems that must be of equal age.
func (t *trial) startTogether(ctx context.Context) error {
	started := make([]*system, len(t.starters))
	var group errgroup.Group
	for i, s := range t.starters {
		group.Go(func() (err error) {
			started[i], err = s.start(ctx, t.options, filepath.Join(t.folder, s.name))
			if err != nil {
				return fmt.Errorf("start %s: %w", s.name, err)
			}
			return nil
		})
	}
	err := group.Wait()
	t.systems = slices.DeleteFunc(started, func(s *system) bool { return s == nil })
	return err
}

// runEveryday measures a system for a while. Without hosts it gets no requests.
func (s *system) runEveryday(ctx context.Context, hosts int, span time.Duration) (usage, error) {
	if hosts == 0 {
		return s.measureUsage(ctx, span)
	}
	var queries errgroup.Group
	queries.Go(func() error { return s.queryEveryday(ctx, span) })
	u, err := s.measureUsage(ctx, span)
	return u, errors.Join(err, queries.Wait(), s.checkEveryday(ctx, hosts, span))
}
