// Package prove finds out whether a store keeps what it acknowledges. It writes numbered samples and asks for them while
// somebody kills, cuts off or restarts nodes, and counts them afterwards.
//
// Each writer has a series of its own and repeats a batch until it is acknowledged, as agents do. So the acknowledged
// samples are the numbers from 1 to the last one, and whatever is not there afterwards was lost.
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
	writersOfEach = 2 // series of each way to write
	batchSamples  = 10
	// requestMax bounds one request, so that a node that hangs costs no more than its agents would wait.
	requestMax = 5 * time.Second
	// retryPause is between two tries, each at the next node.
	retryPause = 50 * time.Millisecond
	// askPause is between two questions of a series.
	askPause = 100 * time.Millisecond
	// settleMax is how long acknowledged samples may take to be seen after the end.
	settleMax = time.Minute
)

// Config is what to prove.
type Config struct {
	Stores []*client.Client // nodes of one store; each request that fails is repeated at the next one
	Metric string           // whose name no other run has
	Every  time.Duration    // between two batches of a series
	Own    bool             // the store is a RaftMetrics: also write by its own API, where equal samples count twice
}

// Result is what was found.
type Result struct {
	Acknowledged   int
	Missing        int
	Twice          int           // samples that count more than once
	Failures       int           // requests that failed and were repeated
	LongestPause   time.Duration // in which no batch of a series was acknowledged
	Queries        int
	Contradictions int             // answers that lacked what an earlier answer had
	Seen           []time.Duration // how long after their acknowledgement samples were not seen yet, in order; 0: seen at once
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
	way
	number int // of the series
	node   int // that it writes to
	mu     struct {
		sync.Mutex
		last  int       // number of the newest acknowledged sample
		first time.Time // time of the first sample
		until time.Time // time of the newest acknowledged sample
	}
}

// New returns a proof that has not begun.
func New(c Config) *Proof {
	p := &Proof{c: c}
	ways := []way{remoteWrite{c.Metric}}
	if c.Own {
		ways = append(ways, keyedWrite{c.Metric + "_keyed"})
	}
	for _, one := range ways {
		for range writersOfEach {
			p.writers = append(p.writers, &writer{way: one, number: len(p.writers), node: len(p.writers)})
		}
	}
	return p
}

// Write writes and asks until ctx ends. It returns an error if the store refuses the samples themselves.
func (p *Proof) Write(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	for _, w := range p.writers {
		all.Go(func() error { return p.write(ctx, w) })
		all.Go(func() error {
			p.ask(ctx, w)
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
		_ = sleep(ctx, p.c.Every) // the loop looks at ctx
	}
	return nil
}

// store repeats a batch until it is acknowledged. When ctx ends before, it is unknown whether it was stored. An error says that the
// store refuses such samples.
func (p *Proof) store(ctx context.Context, w *writer, batch []sample) (stored bool, err error) {
	rejections := []fault.Kind{fault.Invalid, fault.Unauthenticated, fault.Forbidden, fault.NotFound}
	for ctx.Err() == nil {
		err := p.request(ctx, w.node, func(ctx context.Context, c *client.Client) error { return w.send(ctx, c, w.number, batch) })
		switch {
		case err == nil:
			return true, nil
		case slices.Contains(rejections, fault.KindOf(err)):
			return false, err
		case ctx.Err() == nil:
			p.count(func(r *Result) { r.Failures++ })
		}
		w.node++
		_ = sleep(ctx, retryPause) // the loop looks at ctx
	}
	return false, nil
}

// ask asks for the newest number again and again, each time another node.
func (p *Proof) ask(ctx context.Context, w *writer) {
	seen := 0
	for node := w.number; sleep(ctx, askPause) == nil; {
		w.mu.Lock()
		last, at := w.mu.last, time.Time{}
		w.mu.Unlock()
		for tries := 0; last > seen && ctx.Err() == nil; {
			node++
			found, asked := 0, time.Now()
			err := p.request(ctx, node, func(ctx context.Context, c *client.Client) (err error) {
				found, err = w.newest(ctx, c, w.number)
				return err
			})
			if err != nil {
				_ = sleep(ctx, retryPause)
				continue
			}
			if tries++; tries == 1 {
				at = asked
			}
			p.count(func(r *Result) {
				r.Queries++
				if found < seen {
					r.Contradictions++
				}
				if found >= last {
					r.Seen = append(r.Seen, asked.Sub(at))
				}
			})
			if seen = max(seen, found); seen < last {
				_ = sleep(ctx, askPause)
			}
		}
	}
}

// request sends a request to a node, within a time of its own.
func (p *Proof) request(ctx context.Context, node int, send func(context.Context, *client.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	return send(ctx, p.c.Stores[node%len(p.c.Stores)])
}

func (p *Proof) count(change func(*Result)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.mu.Result)
}

// Result returns what is known until now.
func (p *Proof) Result() Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.mu.Result
	r.Seen = slices.Sorted(slices.Values(r.Seen))
	return r
}

// Count counts what is there, once Write has returned. Samples may take a while to be seen.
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

// countOf counts a series until it is whole or the time is over.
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
		if counted && missing == 0 || sleep(ctx, askPause) != nil {
			return missing, twice, err
		}
	}
}

// compare returns how many of the numbers from 1 to last are missing, and how many are there more than once.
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

// Remove deletes what the run wrote, where the store can do that.
func (p *Proof) Remove(ctx context.Context) (err error) {
	for _, w := range p.writers {
		for node := range p.c.Stores {
			if err = p.request(ctx, node, func(ctx context.Context, c *client.Client) error { return w.remove(ctx, c, p.c.Own) }); err == nil {
				break
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sleep waits, or returns an error if ctx ends before.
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
