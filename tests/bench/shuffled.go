package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	shuffledStored    = 600_000
	shuffledBatch     = 1000
	shuffledBatches   = 50 // of each measurement
	shuffledSpan      = 30 * 24 * time.Hour
	shuffledLoadBatch = 20_000
)

// backfill sends events with IDs to one node, as a program that backfills orders does. Their times are whole seconds.
type backfill struct {
	*system
	api       *node.Client
	random    *rand.Rand
	metric    string
	customers int
	end       time.Time // of the month
	count     int
}

// measureShuffled compares the CPU time of events in random order with that of events in time order, beside 600,000
// stored ones. The first shuffled events also pay for the filter of the stored ones.
func measureShuffled(ctx context.Context, o options, folder string, out io.Writer) error {
	nodes := slices.DeleteFunc(o.singleNodes(), func(s starter) bool { return s.name == "peer" })
	return o.withSystems(ctx, folder, nodes, func(t *trial) error {
		_, _ = fmt.Fprintln(out, "| system \t| series \t| events \t| CPU-µs an event \t| to one in order \t|")
		_, _ = fmt.Fprintln(out, "|---\t|---\t|---\t|---\t|---\t|")
		for _, customers := range []int{100, 1} {
			for _, s := range t.systems {
				b := &backfill{
					system: s, api: node.NewClient(s.urls[0], 1).WithTimeout(settleDurationMax), customers: customers,
					random: rand.New(rand.NewPCG(o.seed, 0)), metric: fmt.Sprint("orders", customers),
					end: time.Now().Add(-24 * time.Hour),
				}
				err := b.run(ctx, o, out)
				b.api.Close()
				if err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
			}
		}
		return nil
	})
}

func (b *backfill) run(ctx context.Context, o options, out io.Writer) error {
	start := b.end.Add(-shuffledSpan)
	for b.count < shuffledStored {
		if err := b.send(ctx, b.batch(shuffledLoadBatch, func() time.Time {
			return start.Add(shuffledSpan / shuffledStored * time.Duration(b.count))
		})); err != nil {
			return err
		}
	}
	if err := b.settle(ctx); err != nil {
		return err
	}
	inOrder := b.batches(func() time.Time { return b.end.Add(time.Duration(b.count-shuffledStored) * time.Second) })
	anyTime := func() time.Time { return start.Add(time.Duration(b.random.Int64N(int64(shuffledSpan)))) }
	shuffled, further := b.batches(anyTime), b.batches(anyTime)
	var first float64
	for i, part := range []struct {
		name   string
		bodies []string
	}{{"in order", inOrder}, {"shuffled", shuffled}, {"further shuffled", further}, {"those again", further}} {
		var used time.Duration
		if err := o.profiled(ctx, fmt.Sprint(b.metric, "-", i), []*system{b.system}, func() error {
			before := b.cpu()
			err := b.send(ctx, part.bodies...)
			used = b.cpu() - before
			return err
		}); err != nil {
			return err
		}
		micros := float64(used.Microseconds()) / (shuffledBatches * shuffledBatch)
		if i == 0 {
			first = micros
		}
		_, _ = fmt.Fprintf(out, "| %s \t| %d \t| %s \t| %.1f \t| %.2f \t|\n",
			b.name, b.customers, part.name, micros, micros/first)
	}
	return errors.Join(checkTotal(ctx, b.api, b.metric, b.count, float64(b.count)), b.settle(ctx))
}

func (b *backfill) batches(next func() time.Time) (bodies []string) {
	for range shuffledBatches {
		bodies = append(bodies, b.batch(shuffledBatch, next))
	}
	return bodies
}

// batch returns a request with new events, at the times that next returns.
func (b *backfill) batch(size int, next func() time.Time) string {
	events := make([]string, size)
	for i := range events {
		high, low := b.random.Uint64(), b.random.Uint64()
		id := fmt.Sprintf("%08x-%04x-%04x-%04x-%012x", high>>32, uint16(high>>16), uint16(high), low>>48, low<<16>>16)
		events[i] = fmt.Sprintf(`{"metric_name":%q,"value":1,"id":%q,"timestamp":%d,"tags":{"customer":"c%d"}}`,
			b.metric, id, next().Unix(), b.count%b.customers)
		b.count++
	}
	return "[" + strings.Join(events, ",") + "]"
}

func (b *backfill) send(ctx context.Context, bodies ...string) error {
	for _, body := range bodies {
		if err := post(ctx, b.api, "/metrics", body); err != nil {
			return err
		}
	}
	return nil
}

// checkTotal compares the count and the sum of all samples of a metric on a node.
func checkTotal(ctx context.Context, api *node.Client, metric string, count int, sum float64) error {
	var got struct {
		Aggregations struct{ Count, Sum float64 }
	}
	if err := api.Get(ctx, "/aggregate", &got, "metric", metric, "agg", "count,sum"); err != nil {
		return err
	}
	if a := got.Aggregations; a.Count != float64(count) || a.Sum != sum {
		return fmt.Errorf("%s has %v samples with the sum %v; expected %d and %v", metric, a.Count, a.Sum, count, sum)
	}
	return nil
}
