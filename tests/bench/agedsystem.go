package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/aged"
	"github.com/raftmetrics/raftmetrics/tests/bench/month"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// agedSystem is a system of the shape aged, with an object store of its own. After its first failure, its methods do
// nothing.
type agedSystem struct {
	*system
	trial   *agedTrial
	options options
	store   *aged.Store
	data    *aged.Data // that was loaded
	err     error
}

// with starts a system with further settings, calls use, and removes it.
func (t *agedTrial) with(
	ctx context.Context, start func(context.Context, options, string) (*system, error), use func(*agedSystem),
	settings ...string,
) error {
	store, err := aged.NewStore()
	if err != nil {
		return err
	}
	defer store.Close()
	s := &agedSystem{trial: t, options: t.options, store: store}
	settings = append(settings, "ARCHIVE_SCRUB=off", "QUERY_TIMEOUT="+queryDurationMax.String())
	s.options.environment = append(store.Environment(), settings...)
	s.options.peerFlags = []string{"-search.disableCache"}
	if s.system, err = start(ctx, s.options, filepath.Join(t.folder, agedShape)); err != nil {
		return err
	}
	use(s)
	return errors.Join(s.err, s.stop(), os.RemoveAll(s.folder))
}

// do runs a step unless one has failed.
func (s *agedSystem) do(name string, step func() error) {
	if s.err != nil {
		return
	}
	if err := step(); err != nil {
		s.err = fmt.Errorf("%s: %s: %w", s.name, name, err)
	}
}

// send sends a load, and returns the size of the settled files without the log.
func (s *agedSystem) send(ctx context.Context, load func(aged.Post) error) (bytes int64) {
	s.do("load", func() error {
		client := node.NewClient(s.urls[0], 1)
		defer client.Close()
		err := load(func(path string, body []byte) error {
			if path == aged.OTLP {
				return post(ctx, client, path, string(body), "Content-Type", "application/x-protobuf")
			}
			return post(ctx, client, path, string(body), remoteHeaders...)
		})
		if err := errors.Join(err, s.settle(ctx)); err != nil {
			return err
		}
		bytes, _, err = s.disk()
		return err
	})
	return bytes
}

func (s *agedSystem) load(ctx context.Context, d *aged.Data, names ...string) {
	progress("%s: loading %v", s.name, names)
	s.data = d
	s.send(ctx, func(post aged.Post) error { return d.Load(post, 0, names...) })
}

// archive moves all days but the last two to the store, and returns the CPU time that this took.
func (s *agedSystem) archive(ctx context.Context) time.Duration {
	before := s.cpu()
	s.do("archive", func() error {
		n := archivedNode{s.system, node.NewClient(s.urls[0], 1)}
		defer n.api.Close()
		settings := fmt.Sprintf(`{"url":%q,"after":"1d","keep_local":"1d","start":true}`, aged.StoreURL)
		if err := n.startArchive(ctx, settings, s.data.Boundary); err != nil {
			return err
		}
		return s.settle(ctx)
	})
	return s.cpu() - before
}

// restart restarts all nodes, and meanwhile removes some folders of their data directories.
func (s *agedSystem) restart(ctx context.Context, remove ...string) {
	removeAll := func(dir string) (err error) {
		for _, name := range remove {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
		}
		return err
	}
	s.do("restart", func() error {
		if s.cluster != nil {
			return s.restartCluster(ctx, removeAll)
		}
		if err := errors.Join(s.stop(), removeAll(s.folder)); err != nil {
			return err
		}
		next, err := startNode(ctx, s.options, s.folder)
		if err == nil {
			s.system = next
		}
		return err
	})
	s.do("restart", func() error { return s.awaitIdleAfterStart(ctx) })
}

func (s *system) restartCluster(ctx context.Context, whileDown func(dir string) error) error {
	for _, n := range s.cluster.Nodes {
		n.Kill()
		if err := whileDown(n.Dir); err != nil {
			return err
		}
	}
	if err := s.cluster.Start(ctx); err != nil {
		return err
	}
	for i, n := range s.cluster.Nodes {
		s.pids[i] = n.Process.PID()
	}
	return awaitWhole(ctx, s.cluster)
}

// run is measureQuery. It returns false if there is no figure.
func (s *agedSystem) run(ctx context.Context, q month.Query, state string, rounds int) (cost queryCost, ok bool) {
	s.do(q.Name, func() (err error) {
		key := fmt.Sprintf("%p %s", s.data, q.Path+q.Body)
		if s.trial.expected[key] == nil {
			s.trial.expected[key], err = q.Expect(ctx)
		}
		if err != nil || len(s.trial.expected[key]) == 0 {
			return errors.Join(errors.New("there is no expected result"), err)
		}
		name := filepath.Base(
			s.options.binary,
		) + "." + q.Name + "." + strings.NewReplacer(",", "", " ", "-").
			Replace(state)
		return s.options.profiled(ctx, name, []*system{s.system}, func() (err error) {
			cost, err = s.measureQuery(ctx, q, s.trial.expected[key], rounds)
			return errors.Join(err, cost.wrong)
		})
	})
	if cost.rejected != "" {
		progress("%s, %s: %v", q.Name, state, cost)
	}
	return cost, s.err == nil && cost.valid()
}

// once notes the CPU time of one run of a query, also of each node of a cluster.
func (s *agedSystem) once(ctx context.Context, q month.Query, state string) bool {
	cost, ok := s.run(ctx, q, state, 0)
	if ok {
		s.trial.note(cpuRow(q, state), cost.first.Seconds()*1e3)
	}
	for i := 0; ok && s.cluster != nil && i < len(cost.nodes); i++ {
		s.trial.note(fmt.Sprintf("%s of node %d", cpuRow(q, state), i+1), cost.nodes[i].Seconds()*1e3)
	}
	return ok
}

// repeated notes the CPU time of a query that has run before.
func (s *agedSystem) repeated(ctx context.Context, q month.Query, state string) {
	if cost, ok := s.run(ctx, q, state, s.options.rounds); ok {
		s.trial.note(cpuRow(q, state), cost.repeated.Seconds()*1e3)
	}
}

// cold is once after a restart without cached files. It also notes and returns the traffic, which is zero if the query
// failed.
func (s *agedSystem) cold(ctx context.Context, q month.Query, state string) aged.Traffic {
	s.restart(ctx, "archive-cache")
	s.store.Reset()
	if !s.once(ctx, q, state) {
		return aged.Traffic{}
	}
	traffic := s.store.Reset()
	s.trial.note(q.Name+", "+state+": requests", float64(traffic.Requests))
	return traffic
}
