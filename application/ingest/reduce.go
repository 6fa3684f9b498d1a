package ingest

import (
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// A shard rejects a write as a whole if some of its new series do not fit, and names these. The task then has the shard
// remove its series without samples, which may free capacity, and proposes the command again. If series are rejected
// once more, it proposes the rest. It also proposes again if a series was removed after the command had named it by its
// number. In both cases the driver encodes another command, see the effect Encode.

// reductionsMax bounds how often a command is re-encoded. Each time needs others to add or remove series meanwhile.
const reductionsMax = 8

// reduction says how a task's command differs from what Prepare encoded.
type reduction struct {
	count  int
	pruned bool // the shard has freed what capacity it can
	keyed  bool // all series are named by their keys
	// if some were rejected: the series that are left, as indexes in the keys of the write's part, ascending
	left []uint32
	lost int // number of samples of rejected series
}

// pruneSeries removes the shard's series without samples and ends its idle ones, once for each task. Otherwise a client
// could not write other series until retention.Pruner does that. It returns false if that was done already.
func (s *stepper) pruneSeries(t *Task) bool {
	if t.reduction.pruned {
		return false
	}
	t.reduction.pruned = true
	proposal := removeEmptyCommand
	if t.write.ending.Limit > 0 {
		proposal = command.EncodeEnd(t.write.ending.At(t.sampleTime()))
	}
	s.propose(t, removing, proposal)
	return true
}

// sampleTime returns the time of the task's newest sample, but at most that of its receipt. Series are idle as of this
// time: by the clock alone, all of them would be if it is ahead, or while agents send a backlog.
func (t *Task) sampleTime() time.Time {
	newest := int64(metric.TimestampMin)
	for _, at := range t.columns().Timestamps {
		newest = max(newest, at)
	}
	return time.UnixMicro(min(newest, int64(t.write.received)))
}

// removed proposes the task's command again. A removal that failed, for example in a failover, is repeated if series
// are still rejected, since clients drop rejected samples for good. Half of the attempts are left for reduce.
func (s *stepper) removed(t *Task, err error) {
	t.reduction.pruned = err == nil || t.reduction.count >= reductionsMax/2
	s.reencode(t)
}

// reduce proposes the rest of a command after missing series were rejected. It returns false if nothing is left, or
// after too many attempts.
func (s *stepper) reduce(t *Task, missing []uint32) bool {
	left := t.without(missing)
	if len(left) == 0 || t.reduction.count >= reductionsMax {
		return false
	}
	t.reduction.left = left
	s.reencode(t)
	return true
}

// repeat proposes a command again after a rejection that did not name the rejected series. Only the first outcome names
// them, and that may be lost.
func (s *stepper) repeat(t *Task) bool {
	if t.write.deletion != nil || !t.inDoubt || t.reduction.count >= reductionsMax {
		return false
	}
	s.reencode(t)
	return true
}

// reencode has a rejected command encoded as a new one. The shard remembers the rejection under the old sequence.
func (s *stepper) reencode(t *Task) {
	s.lane(t).resolve(t.session, t.sequence)
	t.session, t.sequence, t.command, t.inDoubt = 0, 0, nil, false
	s.encode(t)
}

// without returns the series of a task's command but the missing ones.
func (t *Task) without(missing []uint32) []uint32 {
	all := t.reduction.left
	if all == nil {
		all = make([]uint32, len(t.columns().Keys))
		for i := range all {
			all[i] = uint32(i)
		}
	}
	left := make([]uint32, 0, len(all))
	for i, key := range all {
		if len(missing) > 0 && int(missing[0]) == i {
			missing = missing[1:]
			continue
		}
		left = append(left, key)
	}
	return left
}

// renameSeries proposes a command again, under its sequence, after it had named a removed series by its number.
func (s *stepper) renameSeries(t *Task) bool {
	if t.reduction.count >= reductionsMax {
		return false
	}
	t.reduction.keyed = true
	s.encode(t)
	return true
}

func (s *stepper) encode(t *Task) {
	t.reduction.count++
	t.state = encoding
	s.effects = append(s.effects, Effect{Kind: Encode, Write: t.write, Task: t})
}

// encoded proposes a command that the driver has re-encoded.
func (s *stepper) encoded(t *Task) {
	if t.state != encoding {
		return
	}
	if t.session == 0 {
		s.start(t)
		return
	}
	t.command = t.frame.Seal(command.Header{Session: t.session, Sequence: t.sequence, Lowest: t.lowest})
	s.propose(t, proposing, t.command)
}

// columns returns the samples of the task before any reduction.
func (t *Task) columns() outbound.Columns { return t.write.splitter.parts[t.part].columns }

// hasLocalNumbers reports whether the task's command has series numbers from this node's replica.
func (t *Task) hasLocalNumbers() bool {
	return t.write.deletion == nil && !t.reduction.keyed && !t.write.splitter.parts[t.part].forwarded &&
		hasNumbers(t.columns())
}

// Encode re-encodes the task's command, for the effect Encode. Drivers call it without a lock.
func (t *Task) Encode() {
	columns := t.columns()
	if t.reduction.keyed {
		columns.Keys, columns.Numbers = t.write.splitter.keysOf(t.part), nil
	}
	if left := t.reduction.left; left != nil {
		columns = only(columns, left)
	}
	t.reduction.lost = len(t.columns().Values) - len(columns.Values)
	t.frame = command.Frame{} // An earlier proposal may still read the old one.
	t.write.encodeColumns(int(t.part), columns)
}

// only returns the samples of some series, which are indexes in the keys of c, ascending.
func only(c outbound.Columns, series []uint32) outbound.Columns {
	kept := c
	kept.Keys, kept.Numbers = make([]string, len(series)), make([]uint32, len(series))
	kept.Series, kept.Timestamps, kept.Values, kept.Identities = nil, nil, nil, nil
	place := make([]uint32, len(c.Keys)) // by old index: the new one plus one
	for i, old := range series {
		place[old] = uint32(i) + 1
		kept.Keys[i] = c.Keys[old]
		if c.Numbers != nil {
			kept.Numbers[i] = c.Numbers[old]
		}
	}
	for i, old := range c.Series {
		if place[old] > 0 {
			kept.Series = append(kept.Series, place[old]-1)
			kept.Timestamps, kept.Values = append(kept.Timestamps, c.Timestamps[i]), append(kept.Values, c.Values[i])
			if c.Identities != nil {
				kept.Identities = append(kept.Identities, c.Identities[i])
			}
		}
	}
	return kept
}

// lost returns the number of samples that a task has not stored although it succeeded: their series were rejected.
func (t *Task) lost() (lost int) {
	if t.result != succeeded || t.reduction.lost == 0 && len(t.outcome.Missing) == 0 {
		return 0
	}
	rejected := t.rejectedSeries()
	for _, key := range t.columns().Series {
		if rejected[key] {
			lost++
		}
	}
	return lost
}

// rejectedSeries returns for each series in the keys of the task's part whether it was rejected because of a limit.
func (t *Task) rejectedSeries() []bool {
	rejected := make([]bool, len(t.columns().Keys))
	if left := t.reduction.left; left != nil || t.result != succeeded {
		for i := range rejected {
			rejected[i] = true
		}
		for _, key := range left {
			rejected[key] = t.result != succeeded
		}
	}
	// An earlier attempt with the same Idempotency-Key may have lost some, too.
	for _, key := range t.outcome.Missing {
		if t.result == succeeded && t.reduction.left != nil {
			key = t.reduction.left[key]
		}
		if t.result == succeeded {
			rejected[key] = true
		}
	}
	return rejected
}

// isFull reports whether none of the task's series fit into the shard.
func (t *Task) isFull() bool {
	return t.result == rejected && t.outcome.Verdict == command.SeriesRejected && t.reduction.count < reductionsMax
}

// noteRejections adds the samples of rejected series to the request's Rejections, and returns how many there are.
func (w *Write) noteRejections() int {
	s := &w.splitter
	var rejected []bool // by entry; nil while there is none
	for i := range w.stores {
		t := &w.stores[i]
		if t.lost() == 0 && !t.isFull() {
			continue
		}
		if rejected == nil {
			rejected = make([]bool, len(s.entries))
		}
		keys := t.rejectedSeries()
		for k, e := range s.parts[t.part].entries {
			rejected[e] = keys[k]
		}
	}
	if rejected == nil {
		return 0
	}
	var indexes []int
	for i := range w.request.Observations {
		if rejected[s.entryOf[i]] {
			indexes = append(indexes, i)
		}
	}
	w.request.Rejections.Note(command.SeriesLimit.Fault(), indexes...)
	return len(indexes)
}

// keysOf returns the keys of all series of a part, in the order of its columns.
func (s *splitter) keysOf(part uint32) []string {
	keys := make([]string, 0, len(s.parts[part].columns.Keys))
	for _, e := range s.parts[part].entries {
		keys = append(keys, s.entries[e].series.Key())
	}
	return keys
}
