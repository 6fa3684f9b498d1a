package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	shareCustomers = 1000
	shareEndpoints = 5
	shareDays      = 30
	// A round of a query lasts at least shortestShareRound, since the kernel counts CPU time coarsely.
	shortestShareRound = 300 * time.Millisecond
)

// calls are a month of requests, in 10,000 series.
type calls struct {
	count int
	start time.Time
}

// call is a request. callsSQL has the same formulas.
type call struct {
	micros                              int64
	customer, endpoint, status, latency int
}

func (c calls) stepMicros() int64 {
	return (shareDays * 24 * time.Hour).Microseconds() / int64(c.count)
}

func (c calls) at(i int) call {
	hash := func(factor int) int { return i * factor % (1 << 32) >> 8 }
	u, v := hash(2654435761), hash(2246822519)
	one := call{
		micros:   c.start.UnixMicro() + int64(i)*c.stepMicros(),
		customer: u % shareCustomers * (v % shareCustomers) / shareCustomers, // a few are large
		endpoint: u / shareCustomers % shareEndpoints, status: 200, latency: hash(3266489917) % 997,
	}
	if v/shareCustomers%50 == 0 {
		one.status = 500
	}
	return one
}

func (c calls) end() time.Time { return c.start.AddDate(0, 0, shareDays) }

func (c calls) load(ctx context.Context, s *system) error {
	const batch = 20_000
	client := node.NewClient(s.urls[0], 1).WithTimeout(settleDurationMax)
	defer client.Close()
	var lines []byte
	for from := 0; from < c.count; from += batch {
		lines = lines[:0]
		for i := from; i < min(from+batch, c.count); i++ {
			one := c.at(i)
			lines = strconv.AppendInt(append(lines, "calls,customer=c"...), int64(one.customer), 10)
			lines = strconv.AppendInt(append(lines, ",endpoint=e"...), int64(one.endpoint), 10)
			lines = strconv.AppendInt(append(lines, ",status="...), int64(one.status), 10)
			lines = strconv.AppendInt(append(lines, " value="...), int64(one.latency), 10)
			lines = append(strconv.AppendInt(append(lines, ' '), one.micros/1000, 10), '\n')
		}
		target := archivedNode{system: s, api: client}
		if err := target.request(ctx, http.MethodPost, "/write?precision=ms", string(lines)); err != nil {
			return err
		}
	}
	return s.settle(ctx)
}

// shareRunner runs a query on one system, and returns the sum of the values of its result.
type shareRunner struct {
	name   string
	run    func(context.Context, shareQuery) (float64, error) // errors.ErrUnsupported if it has no such query
	cpu    func() time.Duration
	memory func() int64
}

// measureShares compares shares and distinct counts with plain DuckDB, and with the chosen systems.
func measureShares(ctx context.Context, o options, folder string, out io.Writer) error {
	o.peerFlags = append(o.peerFlags, "-influxSkipSingleField", "-search.maxQueryDuration=10m")
	for _, count := range o.sizes {
		c := calls{count: count, start: time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -shareDays-1)}
		if err := c.measure(ctx, o, filepath.Join(folder, fmt.Sprint("shares", count)), out); err != nil {
			return fmt.Errorf("%d events: %w", count, err)
		}
	}
	return nil
}

func (c calls) measure(ctx context.Context, o options, folder string, out io.Writer) (err error) {
	var systems []*system
	var runners []shareRunner
	for _, starter := range o.singleNodes() {
		s, errStart := starter.start(ctx, o, filepath.Join(folder, starter.name))
		if errStart != nil {
			return errStart
		}
		defer func() { err = errors.Join(err, s.stop()) }()
		progress("load %d events into %s %s", c.count, s.name, s.version)
		if err := c.load(ctx, s); err != nil {
			return err
		}
		systems, runners = append(systems, s), append(runners, c.runnerOf(s))
	}
	duck, closeDuck, err := c.plainDuckDB(ctx, folder+".duckdb")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeDuck()) }()
	for _, q := range c.queries() {
		part := fmt.Sprint("shares-", c.count, "-", strings.ReplaceAll(q.name, " ", "-"))
		if err := o.profiled(ctx, part, systems, func() error {
			return q.compare(ctx, append(slices.Clip(runners), duck), o.rounds, c.count, out)
		}); err != nil {
			return fmt.Errorf("%s: %w", q.name, err)
		}
	}
	return nil
}

// compare prints the median CPU time of each runner, and its peak of anonymous memory. The runners take turns.
func (q shareQuery) compare(ctx context.Context, runners []shareRunner, rounds, events int, out io.Writer) error {
	times, peaks := make([][]time.Duration, len(runners)), make([]int64, len(runners))
	for range rounds {
		for i, r := range runners {
			peak := watchHighest(ctx, 20*time.Millisecond, r.memory)
			used, err := q.round(ctx, r)
			peaks[i] = max(peaks[i], peak())
			if err == nil {
				times[i] = append(times[i], used)
			} else if !errors.Is(err, errors.ErrUnsupported) {
				return fmt.Errorf("%s: %w", r.name, err)
			}
		}
	}
	var line strings.Builder
	fmt.Fprintf(&line, "%9d events  %-15s", events, q.name)
	for i, r := range runners {
		if slices.Sort(times[i]); len(times[i]) > 0 {
			fmt.Fprintf(&line, "  %s %.1f ms %d MiB;", r.name, times[i][rounds/2].Seconds()*1000, peaks[i]>>20)
		}
	}
	_, err := fmt.Fprintln(out, line.String())
	return err
}

// round returns the mean CPU time of some runs, whose results it checks.
func (q shareQuery) round(ctx context.Context, r shareRunner) (time.Duration, error) {
	before, runs := r.cpu(), 0
	for began := time.Now(); runs == 0 || time.Since(began) < shortestShareRound; runs++ {
		got, err := r.run(ctx, q)
		if err != nil {
			return 0, err
		}
		if math.Abs(got-q.want) > 1e-9*q.want {
			return 0, fmt.Errorf("its values add up to %v, want %v", got, q.want)
		}
	}
	return (r.cpu() - before) / time.Duration(runs), nil
}
