package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// requestsPerFlush is the number of a history's requests that nearly fill the 128 MiB at which a shard is flushed.
const requestsPerFlush = 96

// steadyClients write about a thousand samples a second.
var steadyClients = basicClients{writers: 16, writeInterval: 15 * time.Millisecond, hasReaders: true}

// defaultShardsFlushes is the number of flushes with the default shards, which would take many more to seal a file.
const defaultShardsFlushes = 2

// measureMaintenance prints the latency of single requests while full memtables are flushed: with the default shards,
// and in the worst case of a single one, until that is sealed.
func measureMaintenance(ctx context.Context, o options, folder string, out io.Writer) error {
	o.peer = "" // It has no such flush.
	_, _ = fmt.Fprintln(out, "\n| system \t| shards \t| during \t| seconds "+latencyHeadings)
	_, _ = fmt.Fprintln(out, "|---\t|---\t|---\t|---\t|---\t|---\t|---\t|")
	for _, count := range []int{shards, 1} {
		o.environment = []string{
			fmt.Sprintf("SHARDS=%d", count),
			"ENDED_SERIES_PER_SHARD_MAX=0",
		} // as in the shape history
		for _, one := range o.singleNodes() {
			if err := o.withSystems(ctx, folder, []starter{one}, func(t *trial) error {
				return t.flushRepeatedly(ctx, count, out)
			}); err != nil {
				return fmt.Errorf("%s: %w", one.name, err)
			}
		}
	}
	return nil
}

// flushRepeatedly fills and flushes the only system's memtables again and again, and prints a row each time.
func (t *trial) flushRepeatedly(ctx context.Context, shardCount int, out io.Writer) error {
	s := t.systems[0]
	load, err := newBasicLoad(ctx, s)
	if err != nil {
		return err
	}
	quiet, err := load.run(ctx, steadyClients, func(ctx context.Context) error { return fleet.Pause(ctx, basicSpan) })
	if err != nil {
		return err
	}
	const row = "| %s \t| %d \t| %s \t| %.1f %v\n"
	_, _ = fmt.Fprintf(out, row, s.name, shardCount, "no maintenance", basicSpan.Seconds(), quiet)
	const flushesMax = 2 * historySealDays
	next := history{seed: t.seed, days: 2 * flushesMax, end: time.Now().Truncate(oneDay)}.requests()
	for flushes := range flushesMax {
		if shardCount > 1 && flushes == defaultShardsFlushes {
			return nil
		}
		if _, err := t.sendPods(ctx, atMost(requestsPerFlush, next)); err != nil {
			return err
		}
		began := time.Now()
		latencies, err := load.run(ctx, steadyClients, s.flush)
		if err != nil {
			return err
		}
		seconds := time.Since(began).Seconds()
		if sealed, _ := filepath.Glob(filepath.Join(s.folder, "shards", "0", "*.sealed")); len(sealed) > 0 {
			_, _ = fmt.Fprintf(out, row, s.name, shardCount, "flush and seal", seconds, latencies)
			return nil
		}
		_, _ = fmt.Fprintf(out, row, s.name, shardCount, "flush and compaction", seconds, latencies)
	}
	return fmt.Errorf("no file was sealed after %d flushes", flushesMax)
}

// atMost returns a function that yields the next count requests, and then one without samples.
func atMost(count int, next func() scrape.Request) func() scrape.Request {
	return func() scrape.Request {
		if count == 0 {
			return scrape.Request{}
		}
		count--
		return next()
	}
}
