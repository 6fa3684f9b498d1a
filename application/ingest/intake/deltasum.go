package intake

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const upgradeAdvice = "once all nodes run this version, send POST /cluster/upgrade"

var (
	errNotAdded = fault.New(fault.Invalid, "invalid_delta",
		"below format level 5, a delta cannot be added to those of its series and millisecond, or cannot be told "+
			"from a retry; "+upgradeAdvice)
	errSummed = errors.New("below format level 5, the deltas of one series and millisecond are stored as a sum, " +
		"which a simultaneous request or a retry through an older node can overwrite; " + upgradeAdvice)
)

// sentDelta is a delta in a request. Its ID follows its values.
type sentDelta struct {
	index  int // of the first observation
	values []float64
	id     metric.DeltaID
}

func (d sentDelta) indexes() []int {
	all := make([]int, len(d.values)+1)
	for i := range all {
		all[i] = d.index + i
	}
	return all
}

func endsDelta(o metric.Observation) bool { return metric.IsPendingDelta(o.At(0).Value()) }

// sumWrite collects the observations that are recorded in the place of a request's.
type sumWrite struct {
	observations []metric.Observation
	sources      [][]int // for each of them, the indexes in the request that are rejected with it
}

// splitDeltas separates the deltas of a request from its other observations.
func splitDeltas(all []metric.Observation) (slots []slot, sent map[slot][]sentDelta, others sumWrite) {
	sent = map[slot][]sentDelta{}
	for i, o := range all {
		s := slotOf(o.Series(), o.At(0).Timestamp())
		length := int(o.At(0).Timestamp() - s.start)
		kept := len(others.sources) - length
		if !endsDelta(o) || length == 0 || kept < 0 {
			others.observations = append(others.observations, o)
			others.sources = append(others.sources, []int{i})
			continue
		}
		delta := sentDelta{index: i - length}
		delta.id, _ = metric.DeltaIDOf(o.At(0).Value())
		for _, part := range all[delta.index:i] {
			delta.values = append(delta.values, part.At(0).Value())
		}
		others = sumWrite{others.observations[:kept], others.sources[:kept]}
		if sent[s] == nil {
			slots = append(slots, s)
		}
		sent[s] = append(sent[s], delta)
	}
	return slots, sent, others
}

// recordSums replaces each slot with the sum of its stored and its new deltas, followed by their IDs. If there is a sum
// and nothing is rejected, Rejections.First is a warning.
func (d Deltas) recordSums(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	slots, sent, w := splitDeltas(req.Observations)
	stored, err := d.readSlots(ctx, slots)
	if err != nil {
		return inbound.RecordReply{}, err
	}
	var warning error
	for _, s := range slots {
		sum := storedSum(stored[s], sent[s])
		sources := d.addUp(&sum, s, sent[s], req.Rejections)
		if len(sources) == 0 {
			continue
		}
		if len(sum.ids) > 1 {
			warning = errSummed
		}
		values := sum.encode()
		if len(w.observations)+len(values) > metric.BatchSamplesMax {
			if err := d.flush(ctx, req, w); err != nil {
				return inbound.RecordReply{}, err
			}
			w = sumWrite{}
		}
		series := req.Observations[sources[0]].Series()
		for i, value := range values {
			o, err := metric.NewRawObservationAt(series, s.start+metric.Timestamp(i), value)
			if err != nil {
				return inbound.RecordReply{}, err
			}
			w.observations = append(w.observations, o)
			w.sources = append(w.sources, sources)
			sources = nil
		}
	}
	if err := d.flush(ctx, req, w); err != nil {
		return inbound.RecordReply{}, err
	}
	req.Rejections.Note(warning)
	return inbound.RecordReply{Stored: len(req.Observations) - len(req.Rejections.Observations)}, nil
}

// flush records w as a part of req.
func (d Deltas) flush(ctx context.Context, req inbound.RecordRequest, w sumWrite) error {
	if len(w.observations) == 0 {
		return nil
	}
	part := req
	part.Observations = w.observations
	part.Rejections = &inbound.Rejections{}
	_, err := d.Recorder.Record(ctx, part)
	for _, i := range part.Rejections.Observations {
		req.Rejections.Note(part.Rejections.First, w.sources[i]...)
	}
	return err
}

// deltaSum is the content of a slot.
type deltaSum struct {
	values []float64
	ids    map[metric.DeltaID]bool
	closed bool // nothing can be added: it has deltas without IDs, or is not a single sum
}

// storedSum returns the sum to add the sent deltas to. It is empty if they include all stored ones, so that a complete
// retry repairs a sum that an older node has overwritten.
func storedSum(samples []slotSample, sent []sentDelta) deltaSum {
	sum := deltaSum{ids: map[metric.DeltaID]bool{}}
	for i, s := range samples {
		if id, ok := metric.DeltaIDOf(s.value); ok {
			sum.ids[id] = true
		} else if len(sum.ids) == 0 {
			sum.values = append(sum.values, s.value)
		}
		sum.closed = sum.closed || s.offset != i || (i > 0 && metric.IsFinite(s.value))
	}
	sameBits := func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) }
	anonymous := len(samples) > 0 && len(sum.ids) == 0 && !slices.ContainsFunc(sent, func(d sentDelta) bool {
		return slices.EqualFunc(d.values, sum.values[:min(len(d.values), len(sum.values))], sameBits)
	})
	sum.closed = sum.closed || anonymous || sum.ids[metric.AnyDelta]
	missing := maps.Clone(sum.ids)
	for _, d := range sent {
		delete(missing, d.id)
	}
	if len(missing) == 0 && !sum.closed {
		return deltaSum{ids: missing}
	}
	return sum
}

// addUp adds the deltas that are no retries to sum, and returns the indexes of their observations.
func (d Deltas) addUp(sum *deltaSum, s slot, sent []sentDelta, rejections *inbound.Rejections) (added []int) {
	for _, delta := range sent {
		if sum.ids[delta.id] {
			continue
		}
		values := delta.values
		ok := !sum.closed
		if ok && len(sum.values) > 0 {
			values, ok = d.Add(s.start.UnixMilli(), sum.values, values)
		}
		if !ok || len(values) >= microsPerMilli {
			rejections.Note(errNotAdded, delta.indexes()...)
			continue
		}
		sum.values = values
		sum.ids[delta.id] = true
		added = append(added, delta.indexes()...)
	}
	return added
}

// encode returns the values to store.
func (s deltaSum) encode() []float64 {
	values := s.values
	if len(values)+len(s.ids) >= microsPerMilli {
		return append(values, metric.AnyDelta.Value())
	}
	for _, id := range slices.Sorted(maps.Keys(s.ids)) {
		values = append(values, id.Value())
	}
	return values
}
