package appender

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// refsMax bounds the series that Appendable remembers by number. Beyond it all are forgotten and numbered anew.
	refsMax = 1 << 22
	// refBytes is the memory that a numbered series takes besides its key.
	refBytes = 100
	// From refsKeptMin series on those without a sample for endedAfter are forgotten if they are most, as where pods come and go.
	refsKeptMin = 1 << 14
	endedAfter  = 15 * time.Minute
	// commitMax bounds how long appended samples may wait for a shard without a leader.
	commitMax = 30 * time.Second
	// commitPause is the time between two attempts to store them.
	commitPause = 100 * time.Millisecond
)

// Appendable stores what packages of Prometheus append. It is safe for concurrent use.
type Appendable struct {
	recorder inbound.Recorder
	batches  sync.Pool // of *Batch
	refs     refs
}

// NewAppendable returns an appendable that records with recorder. It remembers series in up to refBytesMax of memory,
// or without a limit if that is 0.
func NewAppendable(recorder inbound.Recorder, refBytesMax int64) (*Appendable, error) {
	known, err := NewKnown()
	a := &Appendable{recorder: recorder, refs: refs{byKey: map[string]storage.SeriesRef{}, bytesMax: refBytesMax}}
	a.batches.New = func() any { return NewBatch(known) }
	return a, err
}

// refs numbers series. The upper half of a number is the generation, which grows when they are numbered anew.
type refs struct {
	sync.RWMutex
	numbered
	byKey           map[string]storage.SeriesRef
	bytes, bytesMax int64
}

// entry is a numbered series, with the time of its newest sample from here.
type entry struct {
	series metric.Series
	newest atomic.Int64
}

// numbered are the series that had numbers at a time.
type numbered struct {
	generation uint32
	entries    []*entry
}

func (n numbered) get(ref storage.SeriesRef) *entry {
	if i := int(uint32(ref)) - 1; uint32(ref>>32) == n.generation && i >= 0 && i < len(n.entries) {
		return n.entries[i]
	}
	return nil
}

func (r *refs) now() numbered {
	r.RLock()
	defer r.RUnlock()
	return r.numbered
}

// add returns the number of a series that has a sample at a time.
func (r *refs) add(series metric.Series, at int64) (storage.SeriesRef, *entry) {
	r.Lock()
	defer r.Unlock()
	if ref, ok := r.byKey[series.Key()]; ok {
		return ref, r.entries[uint32(ref)-1]
	}
	r.forgetEnded(at)
	e := &entry{series: series}
	e.newest.Store(math.MinInt64)
	return r.number(e), e
}

func (r *refs) number(e *entry) storage.SeriesRef {
	r.entries = append(r.entries, e)
	r.bytes += refBytes + int64(len(e.series.Key()))
	ref := storage.SeriesRef(r.generation)<<32 | storage.SeriesRef(len(r.entries))
	r.byKey[e.series.Key()] = ref
	return ref
}

// forgetEnded looks for ended series whenever there are twice as many series, and when their memory is full.
func (r *refs) forgetEnded(now int64) {
	count := len(r.entries)
	full := count >= refsMax || r.bytesMax > 0 && r.bytes >= r.bytesMax
	if !full && (count < refsKeptMin || count&(count-1) != 0) {
		return
	}
	live := slices.DeleteFunc(slices.Clone(r.entries), func(e *entry) bool { return e.newest.Load() < now-endedAfter.Milliseconds() })
	if 2*len(live) >= count {
		if !full {
			return
		}
		live = nil
	}
	r.generation++
	r.entries, r.byKey, r.bytes = nil, make(map[string]storage.SeriesRef, len(live)), 0
	for _, e := range live {
		r.number(e)
	}
}

// Appender returns an appender for samples of a scrape in a slot, which may be none. Commit stores everything, with one write to each
// shard for every metric.BatchSamplesMax samples, and returns an error if something may not be stored when ctx ends or after commitMax.
func (a *Appendable) Appender(ctx context.Context, slot target.Slot) storage.AppenderV2 {
	p := a.appender(func(req inbound.RecordRequest) (inbound.RecordReply, error) {
		req.Slot = slot
		return a.record(ctx, req)
	})
	p.slot = slot
	return p
}

func (a *Appendable) appender(record func(inbound.RecordRequest) (inbound.RecordReply, error)) *appender {
	p := &appender{to: a, known: a.refs.now(), record: record}
	p.next()
	return p
}

// record tries again while the cluster is unavailable: samples that replace others may be stored twice.
func (a *Appendable) record(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	ctx, cancel := context.WithTimeout(ctx, commitMax)
	defer cancel()
	for {
		reply, err := a.recorder.Record(ctx, req)
		if !isPassing(err) {
			return reply, err
		}
		*req.Rejections = inbound.Rejections{}
		select {
		case <-ctx.Done():
			return reply, err
		case <-time.After(commitPause):
		}
	}
}

// isPassing reports whether err says that the cluster is unavailable for the moment.
func isPassing(err error) bool {
	return err != nil && fault.KindOf(err) == fault.Unavailable && !errors.Is(err, errLevel)
}

// errLevel is the recorder's refusal of values that older nodes do not read. It lasts until somebody upgrades the cluster.
var errLevel = fault.New(fault.Unavailable, "format_level", "")

// appender implements storage.AppenderV2.
type appender struct {
	to     *Appendable
	known  numbered // without a lock
	record func(inbound.RecordRequest) (inbound.RecordReply, error)
	slot   target.Slot
	batch  *Batch
	full   []*Batch // before batch
	text   []byte
	early  int // samples that Append has refused
}

// samples returns about how many samples were appended.
func (a *appender) samples() int {
	return len(a.full)*metric.BatchSamplesMax + len(a.batch.observations)
}

// next takes another batch, because a full one would be recorded before Commit.
func (a *appender) next() {
	if a.batch != nil {
		a.full = append(a.full, a.batch)
	}
	b, ok := a.to.batches.Get().(*Batch)
	if !ok {
		panic("the pool of batches holds something else")
	}
	b.Begin(time.Now(), metric.Part{}, a.record)
	a.batch = b
}

func (a *appender) find(ref storage.SeriesRef, ls labels.Labels, at int64) (storage.SeriesRef, *entry, error) {
	if ref != 0 {
		if e := a.known.get(ref); e != nil {
			return ref, e, nil
		}
	}
	a.text = a.text[:0]
	ls.Range(func(l labels.Label) { a.text = AppendLabel(a.text, l.Name, l.Value) })
	series, err := a.batch.NewSeries(a.text)
	if err != nil {
		return 0, nil, err
	}
	ref, e := a.to.refs.add(series, at)
	return ref, e, nil
}

// Append implements storage.AppenderV2. Samples may be out of order, but a stale marker with RejectOutOfOrder is refused if this
// node has appended a sample of the series at its time or later: it would hide that one for a while.
func (a *appender) Append(ref storage.SeriesRef, ls labels.Labels, st, t int64, v float64, h *histogram.Histogram, fh *histogram.FloatHistogram, opts storage.AOptions) (storage.SeriesRef, error) {
	ref, e, err := a.find(ref, ls, t)
	if err != nil {
		return 0, err
	}
	if newest := e.newest.Load(); t > newest {
		e.newest.Store(t)
	} else if opts.RejectOutOfOrder && value.IsStaleNaN(v) {
		return ref, storage.ErrOutOfOrderSample
	}
	if a.batch.Room() < microsPerMilli {
		a.next()
	}
	rejected, _ := a.batch.Rejected()
	switch {
	case fh != nil:
		of := writev2.FromFloatHistogram(st, t, fh)
		err = a.batch.Histogram(e.series, &of)
	case h != nil:
		of := writev2.FromIntHistogram(st, t, h)
		err = a.batch.Histogram(e.series, &of)
	default:
		err = a.batch.Number(e.series, t, v, st)
	}
	if after, why := a.batch.Rejected(); err == nil && after != rejected {
		a.early++
		return ref, why
	}
	if err != nil || len(opts.Exemplars) == 0 && opts.MetricFamilyName == "" {
		return ref, err
	}
	return ref, a.appendMore(e.series, opts)
}

// appendMore appends what belongs to a sample. What of it cannot be stored is left out.
func (a *appender) appendMore(series metric.Series, opts storage.AOptions) error {
	for _, x := range opts.Exemplars {
		one := prompb.Exemplar{Value: x.Value, Timestamp: x.Ts}
		x.Labels.Range(func(l labels.Label) { one.Labels = append(one.Labels, prompb.Label{Name: l.Name, Value: l.Value}) })
		if a.batch.Room() < microsPerMilli {
			a.next()
		}
		if err := a.batch.Exemplar(series, one); err != nil {
			return err
		}
	}
	m := opts.Metadata
	if opts.MetricFamilyName == "" || m.Type == model.MetricTypeUnknown || m.Type == "" {
		return nil
	}
	return a.batch.Metadata(prompb.MetricMetadata{Type: prompb.FromMetadataType(m.Type), MetricFamilyName: opts.MetricFamilyName, Help: m.Help, Unit: m.Unit})
}

// Commit implements storage.AppenderV2. The samples are durable and visible when it returns. If some that
// Append has taken can never be stored, as when there are too many series, it returns a *target.RejectedError.
func (a *appender) Commit() (err error) {
	lost, why := -a.early, error(nil)
	for _, b := range append(a.full, a.batch) {
		if err == nil {
			err = b.Flush()
		}
		counts, first := b.Rejected()
		lost, why = lost+counts[Number]+counts[Histogram], cmp.Or(why, first)
	}
	if err == nil && lost > 0 {
		err = &target.RejectedError{Samples: lost, Reason: why}
	}
	_ = a.Rollback() // never fails
	return err
}

// Rollback implements storage.AppenderV2.
func (a *appender) Rollback() error {
	for _, b := range append(a.full, a.batch) {
		b.Reset()
		a.to.batches.Put(b)
	}
	a.full, a.batch = nil, nil
	return nil
}
