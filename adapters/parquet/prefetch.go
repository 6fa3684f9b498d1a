package parquet

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/ports/panics"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// Limits on the queue of a prefetcher.
const (
	aheadPartsMax   = 16
	aheadTargetsMax = 8192
)

// prefetcher delays the visits of a walk, and meanwhile fetches their files concurrently. Each file stays in
// the cache until its visit, so it is fetched once however small the cache is.
type prefetcher struct {
	*reader
	bytesMax int64
	queue    []delayedVisit
	targets  int // in the queue
	fetching panics.Group
}

type delayedVisit struct {
	targets []target
	visit   func([]target) error
	release func()
}

// prefetching calls walk, and then the visits that are still delayed.
func (r *reader) prefetching(walk func(*prefetcher) error) error {
	f := &prefetcher{reader: r, bytesMax: r.cache.aheadBytesMax()}
	defer func() {
		for _, v := range f.queue {
			v.release()
		}
		f.fetching.Wait()
	}()
	err := walk(f)
	for err == nil && len(f.queue) > 0 {
		err = f.visitNext()
	}
	return err
}

// delay calls visit, which reads o, with the targets, now or later but in order, unless there are none. It may return
// the error of an earlier visit.
func (f *prefetcher) delay(ctx context.Context, o object, targets []target, visit func([]target) error) error {
	if len(targets) == 0 {
		return nil
	}
	for !f.reserve(o) {
		if len(f.queue) == 0 {
			return visit(targets)
		}
		if err := f.visitNext(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancel(workload.Background(ctx))
	release := f.cache.hold(o)
	f.enqueue(targets, visit, func() {
		cancel()
		release()
		f.cache.aheadBytes.Add(-o.Bytes)
	})
	f.fetching.Go(func() {
		_ = f.cache.load(ctx, o, f.fetch) // The visit tries again, and reports the error.
	})
	return nil
}

// delayReading is delay for a visit that reads samples. Their file is not fetched if they are remembered.
func (f *prefetcher) delayReading(ctx context.Context, p *part, targets []target, visit func([]target) error) error {
	if !f.remembers(p.Samples, targets) {
		return f.delay(ctx, p.Samples, targets, visit)
	}
	return f.delayWithoutFile(targets, visit)
}

// delayWithoutFile is delay for a visit that needs no file.
func (f *prefetcher) delayWithoutFile(targets []target, visit func([]target) error) error {
	if len(targets) == 0 {
		return nil
	}
	for f.isFull() {
		if err := f.visitNext(); err != nil {
			return err
		}
	}
	if len(f.queue) == 0 {
		return visit(targets)
	}
	f.enqueue(targets, visit, func() {})
	return nil
}

func (f *prefetcher) enqueue(targets []target, visit func([]target) error, release func()) {
	f.targets += len(targets)
	f.queue = append(f.queue, delayedVisit{targets: slices.Clone(targets), visit: visit, release: release})
}

func (f *prefetcher) isFull() bool {
	return len(f.queue) == aheadPartsMax || f.targets >= aheadTargetsMax
}

// delaySamples is a delayed call of samples.
func (f *prefetcher) delaySamples(
	ctx context.Context, p *part, targets []target, use func(t *target, times []int64, values []float64) error,
) error {
	return f.delayReading(ctx, p, targets, func(targets []target) error { return f.samples(ctx, p, targets, use) })
}

// reserve accounts for one more file, and reports false if that would exceed a limit.
func (f *prefetcher) reserve(o object) bool {
	if f.isFull() {
		return false
	}
	if f.cache.aheadBytes.Add(o.Bytes) > f.bytesMax {
		f.cache.aheadBytes.Add(-o.Bytes)
		return false
	}
	return true
}

func (f *prefetcher) visitNext() error {
	v := f.queue[0]
	f.queue = slices.Delete(f.queue, 0, 1)
	f.targets -= len(v.targets)
	defer v.release()
	return v.visit(v.targets)
}
