package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/bench/month"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// The shapes of package month.
const (
	monthShape = "month"
	hostsShape = "hosts"
)

// monthTrial is the shape month with one node, the other version and VictoriaMetrics. -systems can add three nodes.
type monthTrial struct {
	trial
	samples *month.Data
}

// measureMonth loads the systems that do not have the month yet, runs the queries, and prints in Markdown what they
// took. A wrong result is an error; a rejected query is only counted.
func measureMonth(ctx context.Context, o options, shape, folder string, out io.Writer) (err error) {
	t := &monthTrial{trial: trial{options: o}}
	queries, err := t.generate(shape)
	if err == nil {
		queries, err = t.chosenQueries(queries)
	}
	if err != nil {
		return err
	}
	t.folder, err = filepath.Abs(cmp.Or(o.data, filepath.Join(folder, shape)))
	if err != nil {
		return err
	}
	t.peerFlags = []string{"-search.disableCache", "-search.maxQueryDuration=" + queryDurationMax.String()}
	all := slices.DeleteFunc(starters(o), func(s starter) bool { return s.name == "three" && o.systems == "" })
	defer func() { err = errors.Join(err, t.stop()) }() //nolint:contextcheck // What was started ends in any case.
	if err := t.fill(ctx, all); err != nil {
		return err
	}
	// The systems are restarted, so that their caches and memory are the same whether or not they were just loaded.
	t.starters = all
	if err := t.start(ctx); err != nil {
		return err
	}
	if err := onAll(t.systems, func(_ int, s *system) error { return s.prepare(ctx) }); err != nil {
		return err
	}
	report := monthReport{systems: t.systems, peer: t.peer()}
	if report.starts, err = t.describeStarts(); err != nil {
		return err
	}
	for _, q := range queries {
		costs, err := t.measure(ctx, q)
		if err != nil {
			return fmt.Errorf("%s: %w", q.Name, err)
		}
		report.rows = append(report.rows, monthRow{q, costs})
	}
	_, _ = fmt.Fprintf(out, "\n%v\n", t.samples)
	return report.print(out)
}

// generate sets the samples, and returns all queries over them.
func (t *monthTrial) generate(shape string) (queries []month.Query, err error) {
	if shape == hostsShape {
		t.samples, queries = month.ManyHosts(t.seed, cmp.Or(t.span, month.HostsSpan), t.scale)
		return queries, nil
	}
	span := cmp.Or(t.span, month.Span)
	if t.options.dashboards == "" {
		t.samples = month.New(t.seed, span)
		return t.samples.Queries(), nil
	}
	files, err := filepath.Glob(t.options.dashboards)
	if err != nil || len(files) == 0 {
		return nil, fmt.Errorf("-dashboards is %q, expected a pattern that matches files", t.options.dashboards)
	}
	t.samples, queries, err = month.FromDashboards(t.seed, span, files)
	return queries, err
}

// chosenQueries returns the queries that -ask names.
func (t *monthTrial) chosenQueries(all []month.Query) (chosen []month.Query, err error) {
	var names []string
	wanted := strings.Split(t.options.chosen, ",")
	for _, q := range all {
		names = append(names, q.Name)
		if t.options.chosen == "" || slices.Contains(wanted, q.Name) {
			chosen = append(chosen, q)
		}
	}
	if t.options.chosen != "" && t.options.chosen != "none" && len(chosen) != len(wanted) {
		return nil, fmt.Errorf("-ask is %q, expected none or a comma list of %s",
			t.options.chosen, strings.Join(names, ", "))
	}
	return chosen, nil
}

// fill loads the systems that have no data yet, and stops them. A file next to each data directory says what it holds.
func (t *monthTrial) fill(ctx context.Context, all []starter) error {
	receipt := func(s starter) string { return filepath.Join(t.folder, s.name+".loaded") }
	for _, s := range all {
		folder := filepath.Join(t.folder, s.name)
		if _, err := os.Stat(folder); errors.Is(err, os.ErrNotExist) {
			t.starters = append(t.starters, s)
		} else if held, _ := os.ReadFile(receipt(s)); string(held) != t.samples.String() {
			return fmt.Errorf("%s holds %s, expected %v; remove it, or choose another -data",
				folder, cmp.Or(string(held), "no complete load"), t.samples)
		}
	}
	if len(t.starters) == 0 {
		return nil
	}
	if err := t.start(ctx); err != nil {
		return err
	}
	progress("loading %v", t.samples)
	took, err := sendShape(ctx, source{t.samples.Load().Next, math.Inf(1)}, t.systems, t.connections)
	if err != nil {
		return err
	}
	for i, s := range t.systems {
		progress("%s: %.2f CPU s a million settled, %d MiB at most, %.2f B a sample",
			s.name, took[i].cpuSettled(), took[i].memory.Peak/mebi, took[i].bytesASample())
	}
	if err := t.stopSystems(); err != nil {
		return err
	}
	for _, s := range t.starters {
		err = errors.Join(err, os.WriteFile(receipt(s), []byte(t.samples.String()), 0o600))
	}
	return err
}

// prepare switches on the newest formats of a node, whose data an earlier version may have loaded, and waits until
// the system is idle.
func (s *system) prepare(ctx context.Context) error {
	if !s.peer {
		client := node.NewClient(s.urls[0], 1)
		defer client.Close()
		if err := post(ctx, client, "/cluster/upgrade", ""); err != nil {
			return err
		}
	}
	return s.awaitIdleAfterStart(ctx)
}

// describeStarts returns what each system has used since its start. That belongs beside the figures of first runs,
// since a start can do their work in advance.
func (t *trial) describeStarts() (string, error) {
	var text strings.Builder
	for _, s := range t.systems {
		memory, err := node.MemoryOf(s.pids...)
		if err != nil {
			return "", err
		}
		disk, err := diskBytes(s.folder)
		if err != nil {
			return "", err
		}
		_, _ = fmt.Fprintf(&text, "%s: the start took %.2f CPU-seconds and at most %d MiB; %d MiB are on the disk\n",
			s.name, s.cpu().Seconds(), memory.Peak/mebi, disk/mebi)
	}
	return text.String(), nil
}

// measure runs a query on one system after the other.
func (t *monthTrial) measure(ctx context.Context, q month.Query) ([]queryCost, error) {
	want, err := t.expected(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("compute the expected result: %w", err)
	}
	if len(want) == 0 && q.OfDashboard {
		return nil, fmt.Errorf("the generated data has no result for %s", q.Path)
	}
	costs := make([]queryCost, len(t.systems))
	for i, s := range t.systems {
		if s.peer && !q.PromQL {
			continue
		}
		err := t.profiled(ctx, q.Name, []*system{s}, func() (err error) {
			costs[i], err = s.measureQuery(ctx, q, want, t.rounds)
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		progress("%s of %s: %v", q.Name, s.name, costs[i])
	}
	return costs, nil
}

// expected returns the right result of a query. It is kept with the data, because it takes seconds to compute.
func (t *monthTrial) expected(ctx context.Context, q month.Query) (want month.Result, err error) {
	digest := sha256.Sum256([]byte(t.samples.String() + q.Path + q.Body))
	path := filepath.Join(t.folder, "expected", fmt.Sprintf("%s-%x", q.Name, digest[:8]))
	kept, err := os.ReadFile(path)
	if err == nil && gob.NewDecoder(bytes.NewReader(kept)).Decode(&want) == nil {
		return want, nil
	}
	want, err = q.Expect(ctx)
	if err != nil {
		return nil, err
	}
	var encoded bytes.Buffer
	err = errors.Join(gob.NewEncoder(&encoded).Encode(want), os.MkdirAll(filepath.Dir(path), 0o700))
	return want, errors.Join(err, os.WriteFile(path, encoded.Bytes(), 0o600))
}
