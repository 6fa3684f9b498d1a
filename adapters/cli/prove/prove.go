// Package prove checks that a store keeps the samples that it acknowledges. It writes and queries numbered samples
// while the user kills, partitions or restarts nodes, and counts them afterwards.
//
// Each writer has its own series and retries a batch until it is acknowledged, as agents do. The acknowledged samples
// are therefore the numbers from 1 to the last one, and any that is missing afterwards was lost.
package prove

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	writersPerProtocol = 2 // series per protocol
	batchSamples       = 10
	// requestTimeout bounds one request, so that a hanging node costs no more time than agents would wait for it.
	requestTimeout = 5 * time.Second
	// retryPause is the delay before a retry, which goes to the next node.
	retryPause = 50 * time.Millisecond
	// queryPause is the delay between two queries of a series.
	queryPause = 100 * time.Millisecond
	// settleMax bounds the wait for acknowledged samples to become visible at the end.
	settleMax = time.Minute
)

// Config configures a Proof.
type Config struct {
	Stores   []*client.Client // nodes of one store; a failed request is retried at the next one
	Metric   string           // unique to this run
	Interval time.Duration    // pause between two batches of a series
	Own      bool             // the store is RaftMetrics: also use its native API, which keeps duplicates
}

// Result holds the findings of a run.
type Result struct {
	Acknowledged   int
	Missing        int
	Twice          int           // samples that count more than once
	Failures       int           // requests that failed and were retried
	LongestPause   time.Duration // without an acknowledged batch of a series
	Queries        int
	Contradictions int             // results that lacked what an earlier result had
	Seen           []time.Duration // sorted delays until acknowledged samples were visible; 0: at once
	Unknown        error           // why samples could not be counted; nil if they were
}

// Proof is a run. Its methods are safe for concurrent use.
type Proof struct {
	c       Config
	writers []*writer
	mu      struct {
		sync.Mutex
		Result
	}
}

// writer writes one series.
type writer struct {
	protocol
	number int // of the series
	node   int // that it writes to
	mu     struct {
		sync.Mutex
		last  int       // number of the newest acknowledged sample
		first time.Time // time of the first sample
		until time.Time // time of the newest acknowledged sample
	}
}

// New returns a Proof that has not started.
func New(c Config) *Proof {
	p := &Proof{c: c}
	protocols := []protocol{remoteWrite{c.Metric}}
	if c.Own {
		protocols = append(protocols, keyedWrite{c.Metric + "_keyed"})
	}
	for _, one := range protocols {
		for range writersPerProtocol {
			p.writers = append(p.writers, &writer{protocol: one, number: len(p.writers), node: len(p.writers)})
		}
	}
	return p
}

// Write writes and queries until ctx ends. It returns an error if the store rejects the samples permanently.
func (p *Proof) Write(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	for _, w := range p.writers {
		all.Go(func() error { return p.write(ctx, w) })
		all.Go(func() error {
			p.poll(ctx, w)
			return nil
		})
	}
	return all.Wait()
}

// write stores batch after batch until ctx ends.
func (p *Proof) write(ctx context.Context, w *writer) error {
	acknowledged := time.Now()
	var newest time.Time
	for first := 1; ctx.Err() == nil; first += batchSamples {
		batch := make([]sample, batchSamples)
		begin := time.Now().Add(-batchSamples * time.Millisecond).Truncate(time.Millisecond)
		if !begin.After(newest) {
			begin = newest.Add(time.Millisecond)
		}
		for i := range batch {
			newest = begin.Add(time.Duration(i) * time.Millisecond)
			batch[i] = sample{first + i, newest}
		}
		if stored, err := p.store(ctx, w, batch); !stored {
			return err
		}
		now := time.Now()
		p.count(func(r *Result) {
			r.Acknowledged += batchSamples
			r.LongestPause = max(r.LongestPause, now.Sub(acknowledged))
		})
		acknowledged = now
		w.mu.Lock()
		w.mu.last, w.mu.until = first+batchSamples-1, newest
		if first == 1 {
			w.mu.first = begin
		}
		w.mu.Unlock()
		_ = sleep(ctx, p.c.Interval) // the loop checks ctx
	}
	return nil
}

// store retries a batch until it is acknowledged. If ctx ends first, it is unknown whether the batch was stored. An
// error means that the store rejects such samples.
func (p *Proof) store(ctx context.Context, w *writer, batch []sample) (stored bool, err error) {
	rejections := []fault.Kind{fault.Invalid, fault.Unauthenticated, fault.Forbidden, fault.NotFound}
	for ctx.Err() == nil {
		// A canceled request could still be stored, after Remove.
		err := p.request(context.WithoutCancel(ctx), w.node, func(ctx context.Context, c *client.Client) error {
			return w.send(ctx, c, w.number, batch)
		})
		switch {
		case err == nil:
			return true, nil
		case slices.Contains(rejections, fault.KindOf(err)):
			return false, err
		case ctx.Err() == nil:
			p.count(func(r *Result) { r.Failures++ })
		}
		w.node++
		_ = sleep(ctx, retryPause) // the loop checks ctx
	}
	return false, nil
}

// poll repeatedly queries the newest number, each time from another node.
func (p *Proof) poll(ctx context.Context, w *writer) {
	seen := 0
	for node := w.number; sleep(ctx, queryPause) == nil; {
		w.mu.Lock()
		last, at := w.mu.last, time.Time{}
		w.mu.Unlock()
		for tries := 0; last > seen && ctx.Err() == nil; {
			node++
			found, queried := 0, time.Now()
			err := p.request(ctx, node, func(ctx context.Context, c *client.Client) (err error) {
				found, err = w.newest(ctx, c, w.number)
				return err
			})
			if err != nil {
				_ = sleep(ctx, retryPause)
				continue
			}
			tries++
			if tries == 1 {
				at = queried
			}
			p.count(func(r *Result) {
				r.Queries++
				if found < seen {
					r.Contradictions++
				}
				if found >= last {
					r.Seen = append(r.Seen, queried.Sub(at))
				}
			})
			seen = max(seen, found)
			if seen < last {
				_ = sleep(ctx, queryPause)
			}
		}
	}
}

// request sends a request to a node, with its own timeout.
func (p *Proof) request(ctx context.Context, node int, send func(context.Context, *client.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return send(ctx, p.c.Stores[node%len(p.c.Stores)])
}

func (p *Proof) count(change func(*Result)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.mu.Result)
}

// Result returns the findings so far.
func (p *Proof) Result() Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.mu.Result
	r.Seen = slices.Sorted(slices.Values(r.Seen))
	return r
}

// Count counts the stored samples after Write has returned. It waits for late samples to become visible.
func (p *Proof) Count(ctx context.Context) Result {
	ctx, cancel := context.WithTimeout(ctx, settleMax)
	defer cancel()
	var all sync.WaitGroup
	for _, w := range p.writers {
		all.Go(func() {
			missing, twice, err := p.countOf(ctx, w)
			p.count(func(r *Result) {
				r.Missing, r.Twice = r.Missing+missing, r.Twice+twice
				if err != nil {
					r.Unknown = err
				}
			})
		})
	}
	all.Wait()
	return p.Result()
}

// countOf counts a series until it is complete or ctx ends.
func (p *Proof) countOf(ctx context.Context, w *writer) (missing, twice int, err error) {
	w.mu.Lock()
	last, from, to := w.mu.last, w.mu.first, w.mu.until
	w.mu.Unlock()
	if last == 0 {
		return 0, 0, nil
	}
	counted := false
	for node := w.number; ; node++ {
		var numbers []int
		failed := p.request(ctx, node, func(ctx context.Context, c *client.Client) (err error) {
			numbers, err = w.stored(ctx, c, w.number, from, to)
			return err
		})
		if failed == nil {
			counted, err = true, nil
			missing, twice = compare(numbers, last)
		} else if !counted {
			err = failed
		}
		if counted && missing == 0 || sleep(ctx, queryPause) != nil {
			return missing, twice, err
		}
	}
}

// compare returns how many of the numbers from 1 to last are missing, and how many are duplicated.
func compare(numbers []int, last int) (missing, twice int) {
	times := make(map[int]int, last)
	for _, n := range numbers {
		times[n]++
	}
	for n := 1; n <= last; n++ {
		switch count := times[n]; {
		case count == 0:
			missing++
		case count > 1:
			twice++
		}
	}
	return missing, twice
}

// Remove deletes the written samples, if the store supports that.
func (p *Proof) Remove(ctx context.Context) (err error) {
	for _, w := range p.writers {
		for node := range p.c.Stores {
			if err = p.request(ctx, node, func(ctx context.Context, c *client.Client) error {
				return w.remove(ctx, c, p.c.Own)
			}); err == nil {
				break
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sleep waits for d, or returns an error if ctx ends first.
func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
