package intake

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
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

// indexesOf returns the indexes of a delta's observations.
func indexesOf(d rawdata.PendingDelta) []int {
	all := make([]int, len(d.Values)+1)
	for i := range all {
		all[i] = d.Index + i
	}
	return all
}

func endsDelta(o metric.Observation) bool { return rawdata.HasPendingDeltas(o.At(0).Value()) }

// sumWrite collects the observations that are recorded in the place of a request's.
type sumWrite struct {
	observations []metric.Observation
	sources      [][]int // for each of them, the indexes in the request that are rejected with it
}

// splitDeltas separates the deltas of a request from its other observations.
func splitDeltas(all []metric.Observation) (sent map[rawdata.Slot][]rawdata.PendingDelta, others sumWrite) {
	keys, times, values := make([]string, len(all)), make([]int64, len(all)), make([]float64, len(all))
	for i, o := range all {
		keys[i], times[i], values[i] = o.Series().Key(), int64(o.At(0).Timestamp()), o.At(0).Value()
	}
	deltas := rawdata.PendingDeltas(keys, times, values)
	sent = map[rawdata.Slot][]rawdata.PendingDelta{}
	for i := 0; i < len(all); i++ {
		if len(deltas) == 0 || i < deltas[0].Index {
			others.observations = append(others.observations, all[i])
			others.sources = append(others.sources, []int{i})
			continue
		}
		s := rawdata.SlotOf(all[i].Series(), deltas[0].At)
		sent[s] = append(sent[s], deltas[0])
		i += len(deltas[0].Values)
		deltas = deltas[1:]
	}
	return sent, others
}

// recordSums replaces each slot with the sum of its stored and its new deltas, followed by their IDs. If there is a sum
// and nothing is rejected, Rejections.First is a warning.
func (d Deltas) recordSums(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	sent, w := splitDeltas(req.Observations)
	slots := slices.Collect(maps.Keys(sent))
	stored, err := d.readSlots(ctx, slots)
	if err != nil {
		return inbound.RecordReply{}, err
	}
	var warning error
	for _, s := range slots {
		sum := storedSum(stored[s], sent[s])
		sources := d.addUp(&sum, sent[s], req.Rejections)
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
			o, err := metric.NewRawObservationAt(series, s.From+metric.Timestamp(i), value)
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
func storedSum(records []rawdata.Record, sent []rawdata.PendingDelta) deltaSum {
	sum := deltaSum{ids: map[metric.DeltaID]bool{}}
	for i, r := range records {
		if r.HasID {
			sum.ids[r.ID] = true
		}
		isSample := r.HasNumber || r.IsHistogram()
		sum.closed = sum.closed || r.At != sent[0].At || isSample != (i == 0)
		if i == 0 {
			r.HasID = false
			sum.values = rawdata.AppendRecord(nil, r)
		}
	}
	anonymous := len(records) > 0 && len(sum.ids) == 0 &&
		!slices.ContainsFunc(sent, func(d rawdata.PendingDelta) bool { return d.Repeats(sum.values) })
	sum.closed = sum.closed || anonymous || sum.ids[metric.AnyDelta]
	missing := maps.Clone(sum.ids)
	for _, d := range sent {
		delete(missing, d.ID)
	}
	if len(missing) == 0 && !sum.closed {
		return deltaSum{ids: missing}
	}
	return sum
}

// addUp adds the deltas that are no retries to sum, and returns the indexes of their observations.
func (d Deltas) addUp(sum *deltaSum, sent []rawdata.PendingDelta, rejections *inbound.Rejections) (added []int) {
	for _, delta := range sent {
		if sum.ids[delta.ID] {
			continue
		}
		values := delta.Values
		ok := !sum.closed
		if ok && len(sum.values) > 0 {
			values, ok = d.Add(delta.At.UnixMilli(), sum.values, values)
		}
		if !ok || len(values) >= int(metric.Millisecond) {
			rejections.Note(errNotAdded, indexesOf(delta)...)
			continue
		}
		sum.values = values
		sum.ids[delta.ID] = true
		added = append(added, indexesOf(delta)...)
	}
	return added
}

// encode returns the values to store.
func (s deltaSum) encode() []float64 {
	values := s.values
	if len(values)+len(s.ids) >= int(metric.Millisecond) {
		return rawdata.AppendRecord(values, rawdata.Record{ID: metric.AnyDelta, HasID: true})
	}
	for _, id := range slices.Sorted(maps.Keys(s.ids)) {
		values = rawdata.AppendRecord(values, rawdata.Record{ID: id, HasID: true})
	}
	return values
}
