package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/bench/workload"
)

// starter starts one of the systems that the engine is measured with.
type starter struct {
	name  string
	start func(context.Context, options, string) (*system, error)
}

func starters(o options) []starter {
	all := []starter{{"one", startNode}}
	if o.before != "" {
		all = append(all, starter{"before", startBefore})
	}
	if o.peer != "" {
		all = append(all, starter{"peer", startPeer})
	}
	all = append(all, starter{"three", startThree})
	return slices.DeleteFunc(all, func(s starter) bool {
		return o.systems != "" && !slices.Contains(strings.Split(o.systems, ","), s.name)
	})
}

// measured holds the results of the engine benchmark for one system.
type measured struct {
	system *system
	loads  []loaded
	lone   lone
	stats  []queryStats // by query
}

// measureEngine loads one node, three nodes and, if given, the peer with the same samples. It runs the same queries on
// them in alternation, checks every result, and prints a comparison.
func measureEngine(ctx context.Context, o options, folder string, out io.Writer) (err error) {
	all, err := loadAll(ctx, o, folder)
	defer func() {
		for _, m := range all {
			err = errors.Join(err, m.system.stop())
		}
	}()
	if err != nil {
		return err
	}
	queries, err := o.queries(o.shape())
	if err != nil {
		return err
	}
	systems := make([]*system, len(all))
	for i, m := range all {
		systems[i] = m.system
	}
	var results [][]queryStats
	if err := o.profiled(ctx, "queries", systems, func() (err error) {
		results, err = runAll(ctx, systems, queries, o.rounds)
		return err
	}); err != nil {
		return err
	}
	for i, m := range all {
		for q := range queries {
			m.stats = append(m.stats, results[q][i])
		}
		if m.lone, err = measureLone(ctx, m.system, o); err != nil {
			return fmt.Errorf("lone writes to %s: %w", m.system.name, err)
		}
	}
	report(out, o.shape(), queries, all)
	return failures(queries, all)
}

// loadAll loads every system and returns those that are still running, even after an error. They are loaded in turn, so
// that slow periods of the machine affect all alike.
func loadAll(ctx context.Context, o options, folder string) (all []*measured, err error) {
	load := encode(o.shape())
	list := starters(o)
	measures := make([]measured, len(list))
	defer func() {
		for i := range measures {
			if measures[i].system != nil {
				all = append(all, &measures[i])
			}
		}
	}()
	for turn := range o.loads {
		for i, s := range list {
			m := &measures[i]
			err = m.load(ctx, o, s, load, filepath.Join(folder, fmt.Sprintf("%s-%d", s.name, turn)))
			if err == nil && turn+1 < o.loads {
				err = m.drop()
			}
			if err != nil {
				return all, fmt.Errorf("load %s: %w", s.name, err)
			}
		}
	}
	return all, nil
}

// drop ends the system and removes what it stored.
func (m *measured) drop() error {
	s := m.system
	m.system = nil
	return errors.Join(s.stop(), os.RemoveAll(s.folder))
}

// load starts an empty system and loads it.
func (m *measured) load(ctx context.Context, o options, s starter, load *encoded, folder string) (err error) {
	if m.system, err = s.start(ctx, o, folder); err != nil {
		return err
	}
	var l loaded
	if err := o.profiled(ctx, "load", []*system{m.system}, func() (err error) {
		l, err = load.measure(ctx, m.system)
		return err
	}); err != nil {
		return err
	}
	m.loads = append(m.loads, l)
	progress("%s: %.2f million samples/s, %.3f CPU s a million acknowledged, %.3f settled, %.2f B a sample",
		m.system.name, l.rate()/1e6, l.cpuAcked(), l.cpuSettled(), l.bytesASample())
	return nil
}

// progress reports progress on standard error, because a run takes minutes.
func progress(format string, values ...any) {
	_, _ = fmt.Fprintf(os.Stderr, format+"\n", values...)
}

// queries returns those that -ask selects.
func (o options) queries(shape workload.Shape) ([]workload.Query, error) {
	all := shape.Queries()
	if o.chosen == "" {
		return all, nil
	}
	wanted := strings.Split(o.chosen, ",")
	chosen := slices.DeleteFunc(all, func(q workload.Query) bool { return !slices.Contains(wanted, q.Name) })
	if len(chosen) != len(wanted) && o.chosen != "none" {
		return nil, fmt.Errorf("-ask is %q, expected a comma list of Q1 to Q8, or none", o.chosen)
	}
	return chosen, nil
}
