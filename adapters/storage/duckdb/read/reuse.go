package read

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// A repeated pushdown reuses what it has computed from a shard's unchanged samples: the steps of a range query, or the
// middles of one long range. ../cache/DESIGN.md explains the design.

const (
	// stepsSpanMin is the shortest time whose steps are worth keeping.
	stepsSpanMin = shardfile.HourMicros
	// longSpanMin is that for middles, and the time below which steps are cache.Key.Brief.
	longSpanMin = 12 * shardfile.HourMicros
	// middleLead is how far a range may at least move on before its middles are computed again.
	middleLead = 3 * shardfile.HourMicros
)

func lasts(times metric.Interval, micros int64) bool {
	return !times.IsEmpty() && times.To-times.From >= micros
}

// reuse is what the read of one selection takes from the cache, and what it records for the next query.
type reuse struct {
	past cache.Lookup

	recorded *rangefunc.Recorded // or nil
	replayed rangefunc.Steps     // the query's steps that come from recorded
	middles  middles             // or nil

	basis      cache.Basis           // of the recording
	memory     *outbound.MemoryScope // of the recording
	recorder   *rangefunc.Recorder   // nil unless steps are recorded
	newMiddles middles               // nil unless middles are recorded
}

// middles has those of all selected series with samples in the times of their basis.
type middles map[catalog.SeriesID]*rangefunc.Middle

// Bytes returns the memory in use.
func (all middles) Bytes() (n int64) {
	for _, m := range all {
		n += m.Bytes()
	}
	return n
}

// plan decides what each selection reuses and records, and removes the times from its spans that it need not read.
func (w *pushdownReceiver) plan(s *Reader, part *samplesPart) {
	hasSteps := w.query.Steps() > 1
	if !hasSteps && !w.query.HasMiddles(part.selector) {
		return
	}
	spanMin := longSpanMin
	if hasSteps {
		spanMin = stepsSpanMin
	}
	var identity string
	var phase int64
	for i := range part.others {
		p := &part.others[i]
		stored := p.spans.Hull().Intersect(p.extent.All)
		if !lasts(stored, spanMin) {
			continue
		}
		r := &reuse{basis: p.basis()}
		if !lasts(r.basis.Times, spanMin) {
			continue
		}
		if identity == "" {
			identity, phase = w.query.Identity(part.selector)
		}
		key := cache.Key{Owner: p.shard.Owner(), Metric: p.metric, Query: identity}
		key.Brief = !lasts(stored, longSpanMin) || !lasts(r.basis.Times, longSpanMin)
		key.Period = w.period(part.selector, key)
		r.past = s.cache.GetResult(key, phase, len(part.others))
		if key.Brief && !r.past.IsRepeated() {
			continue
		}
		r.memory = outbound.NewLimitedMemoryScope(w.memory.spare(), max(1, r.past.BytesMax)) // 0 would be no limit
		if hasSteps {
			r.planSteps(p, w.query, part.selector)
		} else {
			r.planMiddles(p)
		}
		p.reuse = r
	}
}

// period numbers the time at which a part begins, so that the same part with an offset has a result of its own.
func (w *pushdownReceiver) period(part int, key cache.Key) int64 {
	const microsPerMilli = 1000
	width := middleLead / microsPerMilli
	switch {
	case key.Brief:
		width = max(shardfile.HourMicros/microsPerMilli, w.query.Step())
	case w.query.Steps() > 1:
		width = max(shardfile.DayMicros/microsPerMilli, w.query.Step())
	}
	return w.query.Parts()[part].First / width
}

// planSteps replays the steps whose ranges are unchanged. It records the query if the next one could then replay more.
func (r *reuse) planSteps(p *selection, q rangefunc.Query, part int) {
	if recorded, ok := r.past.Value.(*rangefunc.Recorded); ok {
		if steps := q.Within(part, p.unchangedSince(r.past.Basis)); !steps.IsEmpty() {
			r.recorded, r.replayed = recorded, steps
			p.spans = p.spans.Without(q.NeededOnlyBy(part, steps))
			if ids := p.view.SelectedIn(p.spans.Hull()); len(ids) > 0 { // A selection needs at least one.
				p.ids = ids
			}
		}
	}
	if stored := q.Within(part, r.basis.Times); !stored.IsEmpty() && stored != r.replayed {
		r.recorder = rangefunc.NewRecorder(q.WithMemoryBudget(r.memory), part)
	}
}

// planMiddles uses the cached middles if all their times are unchanged, unless new ones would be much longer.
// Otherwise a repeated query records new ones.
func (r *reuse) planMiddles(p *selection) {
	r.basis.Times = metric.Interval{
		From: shardfile.FloorTo(r.basis.Times.From, shardfile.HourMicros) + shardfile.HourMicros + middleLead,
		// The runs of the newest day are compacted again and again, which looks like a change.
		To: shardfile.FloorTo(r.basis.Times.To, shardfile.DayMicros) - 1,
	}
	cached, ok := r.past.Value.(middles)
	span := r.past.Basis.Times
	switch {
	case ok && p.unchangedSince(r.past.Basis).Covers(span) && r.basis.Times.To-span.To <= shardfile.DayMicros:
		r.middles = cached
		p.spans = p.spans.Without(span)
	case r.past.IsRepeated() && lasts(r.basis.Times, longSpanMin):
		r.newMiddles = middles{}
	}
}

// usesMiddles reports whether the selection's series have samples that are not read.
func (p *selection) usesMiddles() bool { return p.reuse != nil && p.reuse.middles != nil }

// selection carries out the plan of a selection.
func (w *pushdownReceiver) selection(ctx context.Context, c *sampleCollector, p *selection) error {
	r := p.reuse
	if r == nil {
		return c.read(ctx, p)
	}
	defer r.stopRecording()
	if r.recorded != nil {
		if err := w.builder.Replay(c.selector, r.recorded, r.replayed, r.recorder); err != nil {
			return err
		}
	}
	if err := c.read(ctx, p); err != nil || w.isDone(c.selector) {
		return err
	}
	if !p.shard.Unchanged(p.since) {
		return ErrRewritten
	}
	if r.recorded != nil || r.middles != nil {
		c.reader.reuses.Add(1)
	}
	r.keepRecording(c.reader.cache)
	return nil
}

// addSeries calls add with a series and all that the plan has for it.
func (r *reuse) addSeries(id catalog.SeriesID, s rangefunc.Series, add func(rangefunc.Series) error) error {
	s.Replayed = r.replayed
	s.Recorder = r.recorder
	s.Middle = r.middles[id]
	if r.newMiddles == nil {
		return add(s)
	}
	s.NewMiddle = &rangefunc.Middle{Span: r.basis.Times}
	if err := add(s); err != nil || s.NewMiddle.IsEmpty() {
		return err
	}
	r.newMiddles[id] = s.NewMiddle
	if fits := r.memory.Take(s.NewMiddle.Bytes()) == nil; !fits {
		r.stopRecording()
	}
	return nil
}

// keepRecording caches what was recorded, after all series were added.
func (r *reuse) keepRecording(c *cache.Cache) {
	if r.newMiddles != nil {
		c.PutResult(&r.past, cache.Result{Basis: r.basis, Value: r.newMiddles})
	}
	if recorded := r.recorder.Recorded(); recorded != nil {
		c.PutResult(&r.past, cache.Result{Basis: r.basis, Value: recorded})
	}
}

func (r *reuse) stopRecording() {
	r.recorder, r.newMiddles = nil, nil
	r.memory.Release()
}
