package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// basicLoad sends single requests to all nodes of a system, and checks that each write counts once.
type basicLoad struct {
	urls    []string
	api     basicAPI
	written int64
	isPeer  bool // whose count lags, and is not checked
}

// newBasicLoad writes a first sample, so that readers find one.
func newBasicLoad(ctx context.Context, s *system) (*basicLoad, error) {
	l := &basicLoad{urls: s.urls, api: metricsAPI{}, written: 1, isPeer: s.peer}
	switch {
	case s.isEtcd:
		l.api = etcdAPI{}
	case s.peer:
		l.api = peerAPI{}
	}
	client := node.NewClient(s.urls[0], 1)
	defer client.Close()
	return l, l.api.write(ctx, client, 0)
}

// basicClients are the connections of a run.
type basicClients struct {
	writers       int
	writeInterval time.Duration // the pause between two requests of a writer
	hasReaders    bool          // one reads the latest value, and one aggregates all samples
}

// basicLatencies has those of all requests of a run.
type basicLatencies struct{ write, latest, aggregate []time.Duration }

const latencyHeadings = "\t| write, p99 ms \t| latest, p99 ms \t| aggregate, p99 ms \t|"

// String returns the cells below latencyHeadings.
func (l basicLatencies) String() string {
	return fmt.Sprintf("\t| %s \t| %s \t| %s \t|",
		percentile(l.write, 99), percentile(l.latest, 99), percentile(l.aggregate, 99))
}

// percentile returns a cell in milliseconds. It sorts all.
func percentile(all []time.Duration, percent int) string {
	if len(all) == 0 {
		return unknown
	}
	slices.Sort(all)
	return formatFigure(float64(all[len(all)*percent/100]) / milliseconds)
}

// run sends requests for as long as during takes.
func (l *basicLoad) run(
	ctx context.Context, clients basicClients, during func(context.Context) error,
) (latencies basicLatencies, _ error) {
	var isOver atomic.Bool // Canceling a write would leave its outcome unknown.
	group, running := errgroup.WithContext(ctx)
	repeat := func(n int, interval time.Duration, took *[]time.Duration, send func(*node.Client) error) {
		group.Go(func() (err error) {
			client := node.NewClient(l.urls[n%len(l.urls)], 1)
			defer client.Close()
			for err == nil && !isOver.Load() {
				sent := time.Now()
				err = send(client)
				*took = append(*took, time.Since(sent))
				time.Sleep(interval)
			}
			return err
		})
	}
	writes := make([][]time.Duration, clients.writers)
	for n := range writes {
		repeat(n, clients.writeInterval, &writes[n], func(c *node.Client) error { return l.api.write(running, c, n) })
	}
	if clients.hasReaders {
		repeat(1, readInterval, &latencies.latest, func(c *node.Client) error { return l.api.latest(running, c) })
		repeat(2, readInterval, &latencies.aggregate, func(c *node.Client) error {
			_, err := l.api.count(running, c)
			return err
		})
	}
	err := during(running)
	isOver.Store(true)
	if err := cmp.Or(group.Wait(), err); err != nil {
		return latencies, err
	}
	latencies.write = slices.Concat(writes...)
	l.written += int64(len(latencies.write))
	return latencies, l.check(ctx)
}

func (l *basicLoad) check(ctx context.Context) error {
	client := node.NewClient(l.urls[0], 1)
	defer client.Close()
	count, err := l.api.count(ctx, client)
	if err == nil && count != l.written && !l.isPeer {
		err = fmt.Errorf("%d writes are stored, expected %d", count, l.written)
	}
	return err
}
