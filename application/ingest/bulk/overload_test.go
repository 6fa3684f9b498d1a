package bulk_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/application/ingest/bulk"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

const (
	narrowSamplesPerSecond = 130_000 // 10 Mbit/s

	// Telegraf's defaults, with 12 fields in a line.
	agentSamples  = 12_000
	agentTimeout  = 5 * time.Second
	flushInterval = 10 * time.Second

	importAttemptsMax = 20
)

func batchOf(samples int) inbound.RecordRequest {
	return inbound.RecordRequest{Observations: large.Observations[:samples], Idempotency: large.Idempotency}
}

// crowd is the clients of a queue before a narrow link. Each has an endless backlog, and sends until stop is called.
type crowd struct {
	t       *testing.T
	queue   *bulk.Queue
	stopped atomic.Bool
	running sync.WaitGroup
	// isProxied hides from the queue that an agent has disconnected.
	isProxied bool

	agentBatches, agentFailures, bulkBatches atomic.Int64
}

func newCrowd(t *testing.T) *crowd {
	t.Helper()
	l := &link{samplesPerSecond: narrowSamplesPerSecond, roundTrips: 10 * time.Millisecond}
	return &crowd{t: t, queue: bulk.NewQueue(l, states.Clock{}, states.Clock{})}
}

func (c *crowd) stop() {
	c.stopped.Store(true)
	c.running.Wait()
}

// startAgents spreads the agents' flushes over a time. An agent sends until a batch fails, and then waits for its next
// flush.
func (c *crowd) startAgents(agents int, spread time.Duration) {
	for i := range agents {
		c.running.Go(func() {
			time.Sleep(spread * time.Duration(i) / time.Duration(agents))
			first := time.Now()
			for !c.stopped.Load() {
				if c.sendAsAgent() {
					c.agentBatches.Add(1)
					continue
				}
				c.agentFailures.Add(1)
				time.Sleep(flushInterval - time.Since(first)%flushInterval)
			}
		})
	}
}

func (c *crowd) sendAsAgent() (isAcknowledged bool) {
	ctx, disconnect := context.WithCancel(c.t.Context())
	defer disconnect()
	if c.isProxied {
		ctx = c.t.Context()
	}
	response := make(chan error, 1)
	c.running.Go(func() {
		_, err := c.queue.Record(ctx, batchOf(agentSamples))
		response <- err
	})
	select {
	case err := <-response:
		return err == nil
	case <-time.After(agentTimeout):
		return false
	}
}

func (c *crowd) startBulkClients(clients, samples int) {
	for range clients {
		c.running.Go(func() {
			for !c.stopped.Load() {
				if _, err := c.queue.Record(c.t.Context(), batchOf(samples)); err != nil {
					time.Sleep(fault.From(err).RetryAfter())
					continue
				}
				c.bulkBatches.Add(1)
			}
		})
	}
}

// measureMinute lets the overload begin, and then counts for a minute, in which small writes must meet their deadline.
func (c *crowd) measureMinute() (agentBatches, agentFailures, bulkBatches int64) {
	time.Sleep(15 * time.Second)
	c.agentBatches.Store(0)
	c.agentFailures.Store(0)
	c.bulkBatches.Store(0)
	for began := time.Now(); time.Since(began) < time.Minute; {
		sent := time.Now()
		_, err := c.queue.Record(c.t.Context(), small)
		if took := time.Since(sent); err != nil || took >= ingest.TimeoutDefault {
			c.t.Errorf("a small write took %v, with error %v", took, err)
		}
	}
	return c.agentBatches.Load(), c.agentFailures.Load(), c.bulkBatches.Load()
}

func TestImpatientAgentsAdvance(t *testing.T) {
	const possible = 60 * narrowSamplesPerSecond / agentSamples
	f := func(name string, shareMin float64, start func(*crowd)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCrowd(t)
				defer c.stop()
				start(c)
				batches, _, _ := c.measureMinute()
				t.Logf("%d of %d possible batches were acknowledged", batches, possible)
				if float64(batches) < shareMin*possible {
					t.Errorf("want a share of at least %v", shareMin)
				}
			})
		})
	}
	f("200 agents", 0.9, func(c *crowd) { c.startAgents(200, flushInterval) })
	f("2,000 agents", 0.9, func(c *crowd) { c.startAgents(2000, flushInterval) })
	f("all flush within 3 s", 0.3, func(c *crowd) { c.startAgents(200, 3*time.Second) })
	f("behind a proxy", 0.4, func(c *crowd) {
		c.isProxied = true
		c.startAgents(200, flushInterval)
	})
	f("beside bulk clients", 0.3, func(c *crowd) {
		c.startAgents(200, flushInterval)
		c.startBulkClients(16, 100_000)
	})
}

// TestFewAgentsDoNotWaitForBulkClients allows each agent one failure, when the queue tries the order of arrival again.
func TestFewAgentsDoNotWaitForBulkClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd(t)
		defer c.stop()
		c.startBulkClients(16, 100_000)
		c.startAgents(3, flushInterval)
		batches, failures, bulkBatches := c.measureMinute()
		t.Logf("agents: %d batches and %d failures; bulk clients: %d batches", batches, failures, bulkBatches)
		if batches < 30 || failures > 3 || bulkBatches < 50 {
			t.Error("want at least 30 batches, at most 3 failures, and at least 50 batches")
		}
	})
}

// TestImportFinishesInOverload repeats each batch as often as the import command does.
func TestImportFinishesInOverload(t *testing.T) {
	f := func(name string, samples int, start func(*crowd)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCrowd(t)
				defer c.stop()
				start(c)
				time.Sleep(15 * time.Second)
				for batch := range 20 {
					for attempt := 1; ; attempt++ {
						_, err := c.queue.Record(t.Context(), batchOf(samples))
						if err == nil {
							break
						}
						if attempt == importAttemptsMax {
							t.Fatalf("batch %d: %v", batch, err)
						}
						time.Sleep(fault.From(err).RetryAfter())
					}
				}
			})
		})
	}
	agents := func(c *crowd) { c.startAgents(1000, flushInterval) }
	f("beside agents", 100_000, agents)
	f("with batches like the agents'", agentSamples, agents)
	f("beside patient agents", 100_000, func(c *crowd) { c.startBulkClients(200, inbound.LargeWriteSamples) })
	f("between smaller and larger batches", 50_000, func(c *crowd) {
		c.startAgents(200, flushInterval)
		c.startBulkClients(16, 100_000)
	})
}

// TestLongQueueIsNotRejected keeps the wait just below its limit, which only the order of arrival can do.
func TestLongQueueIsNotRejected(t *testing.T) {
	f := func(clients, samples int, before func(context.Context, *bulk.Queue)) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			q := bulk.NewQueue(&link{samplesPerSecond: 1_000_000}, states.Clock{}, states.Clock{})
			before(t.Context(), q)
			var rejected atomic.Int64
			var running sync.WaitGroup
			for range clients {
				running.Go(func() {
					for range 3 {
						if _, err := q.Record(t.Context(), batchOf(samples)); err != nil {
							rejected.Add(1)
						}
					}
				})
			}
			running.Wait()
			if got := rejected.Load(); got > 0 {
				t.Errorf("%d clients with %d samples: %d writes were rejected", clients, samples, got)
			}
		})
	}
	f(750, inbound.LargeWriteSamples, func(context.Context, *bulk.Queue) {})
	f(75, 100_000, func(context.Context, *bulk.Queue) {})
	f(75, 100_000, func(ctx context.Context, q *bulk.Queue) { // an overload that is over
		var running sync.WaitGroup
		for range 200 {
			running.Go(func() { _, _ = q.Record(ctx, large) })
		}
		running.Wait()
		time.Sleep(time.Minute)
	})
	f(750, inbound.LargeWriteSamples, func(ctx context.Context, q *bulk.Queue) { // one client leaves
		time.AfterFunc(time.Second, func() {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			_, _ = q.Record(ctx, large)
		})
	})
}

func TestOnlyAMissingLeaderAdmitsAll(t *testing.T) {
	f := func(failure error, wantAll bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			l := &link{samplesPerSecond: 5_000_000, roundTrips: 5 * time.Second, failure: failure}
			q := bulk.NewQueue(l, states.Clock{}, states.Clock{})
			const writes = 40
			var running sync.WaitGroup
			for range writes {
				running.Go(func() { _, _ = q.Record(t.Context(), large) })
			}
			running.Wait()
			if admitted := int(l.stored.Load()) / len(large.Observations); (admitted == writes) != wantAll {
				t.Errorf("%d of %d writes were admitted after: %v", admitted, writes, failure)
			}
		})
	}
	f(outbound.ErrNotProposed, true)
	f(ingest.ErrTimeout.WithCause(outbound.ErrNotProposed), false)
}

func TestWhatEndsAWriteUnderWay(t *testing.T) {
	f := func(name string, end func(context.Context) (context.Context, func()), want error) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			q := bulk.NewQueue(&link{samplesPerSecond: 50_000}, states.Clock{}, states.Clock{})
			ctx, afterSecond := end(t.Context())
			time.AfterFunc(time.Second, afterSecond)
			if _, err := q.Record(ctx, large); !errors.Is(err, want) {
				t.Errorf("%s: error %v, want %v", name, err, want)
			}
			time.Sleep(time.Second)
		})
	}
	f("the client leaves", func(ctx context.Context) (context.Context, func()) {
		return context.WithTimeout(ctx, time.Minute)
	}, nil)
	f("the client has left before", func(ctx context.Context) (context.Context, func()) {
		ctx, cancel := context.WithCancel(ctx)
		cancel()
		return ctx, cancel
	}, context.Canceled)
	f("the deadline passes", func(ctx context.Context) (context.Context, func()) {
		return context.WithTimeout(ctx, time.Second/2)
	}, context.DeadlineExceeded)
	f("the server stops", func(ctx context.Context) (context.Context, func()) {
		ctx, cancel := context.WithCancelCause(ctx)
		return ctx, func() { cancel(errors.New("stopping")) }
	}, context.Canceled)
}

// TestOnlyRepeatableWritesOutlastTheirClient: a client that has left sends its write again, which must not count twice.
func TestOnlyRepeatableWritesOutlastTheirClient(t *testing.T) {
	f := func(name string, rule write.Rule, o metric.Observation, want error) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			q := bulk.NewQueue(&link{samplesPerSecond: 5000}, states.Clock{}, states.Clock{})
			ctx, leave := context.WithCancel(t.Context())
			time.AfterFunc(time.Second, leave)
			observations := slices.Repeat([]metric.Observation{o}, inbound.LargeWriteSamples)
			_, err := q.Record(ctx, inbound.RecordRequest{Observations: observations, Rule: rule})
			if !errors.Is(err, want) {
				t.Errorf("%s: error %v, want %v", name, err, want)
			}
		})
	}
	var untimed metric.Observation
	series, err := metric.ParseSeriesKey("m")
	if err != nil {
		t.Fatal(err)
	}
	timed, err := metric.NewObservationAt(series, 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	f("native samples", write.Append, timed, context.Canceled)
	f("lines without timestamps", write.Overwrite, untimed, context.Canceled)
	f("lines with timestamps", write.Overwrite, timed, nil)
	f("an import", write.Merge(merge.Replace), timed, nil)
}
