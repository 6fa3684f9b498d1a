package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	eventCustomers = 50_000
	eventDays      = 30
	eventAgeDays   = 40 // of the first one
)

// events is a node with a month of events, each of which has a tag value of its own and so is a series.
type events struct {
	archivedNode
	options
	count int
	start time.Time
	out   io.Writer
}

// event returns the i-th event.
func (e *events) event(i int) (at time.Time, value int, customer, id string) {
	at = e.start.Add(eventDays * 24 * time.Hour / time.Duration(e.count) * time.Duration(i)).Truncate(time.Millisecond)
	id = fmt.Sprintf("%016x-%019d", uint64(i+1)*0x9E3779B97F4A7C15, i)
	return at, i % 997, "c" + strconv.Itoa(i%eventCustomers), id
}

// measureEvents reads the events from the shards, with half of them archived, and from the archive.
func measureEvents(ctx context.Context, o options, folder string, out io.Writer) (err error) {
	// In a real month few series are active at a time. Here the limit ends them as fast as they come.
	o.environment = []string{"SERIES_PER_SHARD_MAX=10000"}
	for _, count := range o.sizes {
		start := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -eventAgeDays)
		e := &events{options: o, count: count, start: start, out: out}
		err = errors.Join(err, e.run(ctx, filepath.Join(folder, fmt.Sprint("events", count))))
	}
	if o.memory != "" {
		err = errors.Join(err, removeEmptyImage()) //nolint:contextcheck // what was made is removed in any case
	}
	return err
}

func (e *events) run(ctx context.Context, folder string) (failures error) {
	for _, stage := range []struct {
		name     string
		keptDays int
	}{{"shards", 0}, {"both", eventAgeDays - eventDays/2}, {"archive", 7}} {
		if stage.name == "both" && !e.asks(stage.name) {
			continue
		}
		prepare := eventQuery{name: "load", run: e.load}
		if stage.keptDays > 0 {
			prepare = eventQuery{name: "archiving", run: func(ctx context.Context) error {
				return e.archive(ctx, stage.keptDays)
			}}
		}
		if err := e.measureAll(ctx, folder, stage.name, prepare); err != nil {
			return errors.Join(failures, err)
		}
		queries := slices.DeleteFunc(e.queries(), func(q eventQuery) bool { return !e.asks(q.name) })
		failures = errors.Join(failures, e.measureAll(ctx, folder, stage.name, queries...))
	}
	return failures
}

// asks reports whether -ask includes a query, or the stage both.
func (e *events) asks(name string) bool {
	return e.chosen == "" || slices.Contains(strings.Split(e.chosen, ","), name)
}

// measureAll starts the node, so that its memory is that of the queries, and stops it after them.
func (e *events) measureAll(ctx context.Context, folder, stage string, queries ...eventQuery) error {
	s, err := startNode(ctx, e.options, folder)
	if err != nil {
		return err
	}
	e.archivedNode = archivedNode{s, node.NewClient(s.urls[0], 1).WithTimeout(settleDurationMax)}
	defer e.api.Close()
	err = s.awaitIdleAfterStart(ctx)
	for _, q := range queries {
		if failure := e.measure(ctx, stage, q); failure != nil {
			err = errors.Join(err, fmt.Errorf("%d events, %s, %s: %w", e.count, stage, q.name, failure))
		}
	}
	return errors.Join(err, s.stop())
}

// measure prints the CPU time of a query's first run, the median of its repetitions, and the peak of anonymous memory.
func (e *events) measure(ctx context.Context, stage string, q eventQuery) (err error) {
	peak := watchHighest(ctx, 50*time.Millisecond, e.anonymous)
	var seconds []float64
	for len(seconds) <= q.repetitions && err == nil {
		before := e.cpuWithChildren()
		err = q.run(ctx)
		seconds = append(seconds, (e.cpuWithChildren() - before).Seconds())
	}
	line := fmt.Sprintf("%8d events  %-8s %-12s %4d MiB %8.3f CPU-s", e.count, stage, q.name, peak()>>20, seconds[0])
	if err != nil {
		line += "  failed"
	} else if q.repetitions > 0 {
		slices.Sort(seconds[1:])
		line += fmt.Sprintf(", then %.4f", seconds[1+q.repetitions/2])
	}
	ofGo, native, errShares := e.memoryShares(ctx)
	_, errPrint := fmt.Fprintf(e.out, "%s; afterwards %.0f MiB in Go, %.0f outside\n", line, ofGo, native)
	return errors.Join(err, errShares, errPrint)
}

func (e *events) load(ctx context.Context) error {
	const batch, flushed = 10_000, 200_000
	for from := 0; from < e.count; from += batch {
		var lines strings.Builder
		for i := from; i < min(from+batch, e.count); i++ {
			at, value, customer, id := e.event(i)
			_, _ = fmt.Fprintf(&lines, "calls,customer=%s,request_id=%s value=%d %d\n",
				customer, id, value, at.UnixMilli())
		}
		err := e.request(ctx, "POST", "/write?precision=ms", lines.String())
		if err == nil && (from+batch)%flushed == 0 { // as the node does every hour
			err = e.flush(ctx)
		}
		if err != nil {
			return err
		}
	}
	return e.settle(ctx)
}

func (e *events) archive(ctx context.Context, keptDays int) error {
	store := filepath.Join(e.folder, "store")
	if err := os.MkdirAll(store, 0o750); err != nil {
		return err
	}
	settings := fmt.Sprintf(`{"url":%q,"after":"%dd","keep_local":"%[2]dd","start":true}`, store, keptDays)
	if err := e.startArchive(ctx, settings, e.start.AddDate(0, 0, eventAgeDays-keptDays-1)); err != nil {
		return err
	}
	return e.settle(ctx)
}
