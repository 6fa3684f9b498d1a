package upload

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/merge"
)

// keyBytesMax bounds the series keys of a request, which the server may pass on in a query.
const keyBytesMax = 256 << 10

// batcher cuts rows into requests. It holds back the rows of one unit, which the server must see together: a series
// and timestamp, or a millisecond of a native export.
type batcher struct {
	use    func(context.Context, []row) error // gets each request
	limits limits

	unit []row
	// copies counts the values of a unit that is too large for a request. It is nil for all others.
	copies map[float64]uint32

	request  []row
	sources  map[string]uint32 // of the request's series, by key
	keyBytes int
}

func newBatcher(l limits, use func(context.Context, []row) error) *batcher {
	return &batcher{use: use, limits: l, sources: map[string]uint32{}}
}

func (b *batcher) add(ctx context.Context, r row) (err error) {
	switch {
	case len(b.unit) == 0:
	case !isSameUnit(b.unit[0], r):
		err = b.release(ctx)
		b.copies = nil
	case len(b.unit) >= b.limits.tiesMax, r.Mode == merge.Union && len(b.unit) >= b.limits.requestRows:
		if b.copies == nil {
			b.copies = map[float64]uint32{}
		}
		err = b.release(ctx)
	}
	b.unit = append(b.unit, r)
	return err
}

func isSameUnit(a, b row) bool {
	switch {
	case a.Mode != b.Mode, a.Mode == merge.Append, a.Mode == merge.Replace && !b.ID.IsZero():
		return false
	case a.Mode == merge.Restore:
		return a.Source == b.Source && a.At.MillisecondStart() == b.At.MillisecondStart()
	}
	return a.IsTied(b)
}

// release moves the unit into a request.
func (b *batcher) release(ctx context.Context) error {
	if b.copies != nil {
		b.number()
	}
	first := b.unit[0]
	if len(b.request) > 0 && !b.fits(first) {
		if err := b.send(ctx); err != nil {
			return err
		}
	}
	if _, known := b.sources[first.Series.Key()]; !known {
		b.sources[first.Series.Key()] = first.Source
		b.keyBytes += len(first.Series.Key())
	}
	b.request = append(b.request, b.unit...)
	b.unit = b.unit[:0]
	return nil
}

// number prepares a part of a large unit. Only the first part replaces, since each would replace the previous one.
func (b *batcher) number() {
	isFirst := len(b.copies) == 0
	for i := range b.unit {
		r := &b.unit[i]
		if r.ID.IsZero() {
			b.copies[r.Value]++
			r.Copy = b.copies[r.Value]
		}
		if r.Mode == merge.Replace && !isFirst {
			r.Mode = merge.Union
		}
	}
}

// fits reports whether the unit that begins with r may join the request.
func (b *batcher) fits(r row) bool {
	if r.Mode == merge.Restore {
		// Two records of a series may be copies of the same samples, which must not add up.
		source, known := b.sources[r.Series.Key()]
		if (known && source != r.Source) || r.Series.Name() != b.request[0].Series.Name() {
			return false
		}
	}
	return r.Mode == b.request[0].Mode && len(b.request)+len(b.unit) <= b.limits.requestRows && b.keyBytes < keyBytesMax
}

func (b *batcher) send(ctx context.Context) error {
	err := b.use(ctx, b.request)
	b.request = b.request[:0]
	b.keyBytes = 0
	clear(b.sources)
	return err
}

// flush sends what is left.
func (b *batcher) flush(ctx context.Context) error {
	if len(b.unit) == 0 {
		return nil
	}
	if err := b.release(ctx); err != nil {
		return err
	}
	return b.send(ctx)
}
