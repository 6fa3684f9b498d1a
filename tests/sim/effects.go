package sim

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// The effect of a dependent operation depends on its position in the log. So the model applies what the client has sent
// when the first replica applies the command, and all replicas, replays and responses are compared with that.

// commandID identifies a command and its repetitions.
type commandID struct {
	shard             shard.ID
	session, sequence uint64
}

// position is that of a command in a shard's log.
type position struct {
	index   uint64
	command int
}

// effect is what a dependent operation has done in one shard.
type effect struct {
	position position
	outcome  []byte       // of the replica that applied it first
	fates    []merge.Fate // by the model, of the rows of that shard
	deleted  uint64       // by the model
}

// effects has those of the shards that have applied their part.
type effects map[shard.ID]*effect

// commandOf returns the ID of a command, whose session is 0 if it has none.
func commandOf(id shard.ID, data []byte) (commandID, error) {
	header, _, err := command.DecodeHeader(data)
	if header.Kind == command.Register {
		return commandID{shard: id}, err
	}
	return commandID{shard: id, session: header.Session, sequence: header.Sequence}, err
}

// noteCommand remembers which operation a proposed command belongs to.
func (op *operation) noteCommand(id shard.ID, data []byte) {
	c, err := commandOf(id, data)
	if err != nil {
		op.failf("operation %d: decode its command: %w", op.id, err)
	}
	if op.dependent != nil && c.session != 0 {
		op.history.byCommand[c] = op
	}
}

// checkOutcomes checks the commands of dependent operations among the entries that the replica has applied.
func (r *replica) checkOutcomes(entries []inbound.Entry, outcomes [][]byte) {
	for _, e := range entries {
		for i, data := range e.Commands {
			c, err := commandOf(r.shard, data)
			r.must(err, "decode a command")
			if op := r.history.byCommand[c]; op != nil {
				r.checkOutcome(op, position{index: e.Index, command: i}, outcomes[0])
			}
			outcomes = outcomes[1:]
		}
	}
}

func (r *replica) checkOutcome(op *operation, at position, data []byte) {
	outcome, err := command.DecodeOutcome(data)
	r.must(err, "decode an outcome")
	hasEffect := slices.Contains([]command.Verdict{command.Applied, command.Merged, command.Deleted}, outcome.Verdict)
	if hasEffect && op.dependent.effects[r.shard] == nil {
		op.applyToModel(r.shard, &effect{position: at, outcome: slices.Clone(data)})
	}
	first := op.dependent.effects[r.shard]
	switch {
	case first == nil:
	case hasEffect != (at == first.position):
		r.failf("node %d shard %d: operation %d has the verdict %v at %+v, and took effect at %+v",
			r.node.id, r.shard, op.id, outcome.Verdict, at, first.position)
	case outcome.Verdict == command.Deleted && outcome.Samples != first.deleted:
		r.failf("node %d shard %d: operation %d has deleted %d samples, want %d",
			r.node.id, r.shard, op.id, outcome.Samples, first.deleted)
	case hasEffect && op.deletion == nil && !bytes.Equal(data, first.outcome): // Counting a deletion may time out.
		r.failf("node %d shard %d: operation %d has the outcome %x at %+v, and had %x when it was first applied",
			r.node.id, r.shard, op.id, data, at, first.outcome)
	}
}

// applyToModel applies a shard's part of the operation, and completes e.
func (op *operation) applyToModel(id shard.ID, e *effect) {
	d, m := op.dependent, op.history.model
	if d.effects == nil {
		d.effects = effects{}
	}
	d.effects[id] = e
	rows := filter(d.rows, func(r row) bool { return op.shards.Of(r.series) == id })
	switch {
	case op.deletion != nil:
		for _, series := range op.dependents.series() {
			if series.Name() == op.deletion.Metric && op.shards.Of(series) == id {
				e.deleted += m.deleteRange(series, op.deletion.Range)
			}
		}
	case d.mode != 0:
		op.counts.Merged += len(rows)
		e.fates = m.merge(d.mode, rows)
	case !d.slot.IsZero():
		op.counts.Scraped += len(rows)
		for _, r := range rows {
			m.scrape(d.slot, r)
		}
	default:
		op.counts.Deltas += len(rows)
		for _, r := range rows {
			m.addDelta(r)
		}
	}
}

// checkFates checks that an acknowledged dependent operation has taken effect, and that the reported fates are those of
// the model.
func (op *operation) checkFates(reply inbound.RecordReply) {
	next := map[shard.ID]int{}
	for i, r := range op.dependent.rows {
		id := op.shards.Of(r.series)
		e := op.dependent.effects[id]
		if e == nil {
			op.failf("operation %d was acknowledged, and shard %d has not applied it", op.id, id)
			return
		}
		if reply.Merged == nil {
			continue
		}
		if got, want := reply.Merged.Fates[i], e.fates[next[id]]; got != merge.Unknown && got != want {
			op.failf("operation %d in mode %d: row %d of %v has the fate %d, want %d",
				op.id, op.dependent.mode, i, op.dependent.rows, got, want)
		}
		next[id]++
	}
}

// checkModel compares each replica's series with the model, and checks that rejected operations had no effect.
func (w *world) checkModel() {
	for _, series := range w.dependents.series() {
		for _, r := range w.replicas(int(w.shards.Of(series))) {
			got, want := describe(r.rows(series)), describe(w.history.model[series.Key()])
			if !slices.Equal(got, want) {
				w.failf("node %d shard %d holds\n%q, want\n%q", r.node.id, r.shard, got, want)
			}
		}
	}
	for _, op := range w.history.ops {
		if op.dependent != nil && op.attempts == 1 && rejected(op.err) && len(op.dependent.effects) > 0 &&
			op.deletion == nil {
			w.failf("operation %d has taken effect, and was rejected: %v", op.id, op.err)
		}
	}
}

// rows returns the samples of a series as the replica has them, with their IDs.
func (r *replica) rows(of metric.Series) (rows []row) {
	r.must(r.store.Walk(r.shard, func(series metric.Series, points []memtable.Point) error {
		if series.Key() != of.Key() || len(points) == 0 {
			return nil
		}
		column := memtable.NewSamples(points)
		if !slices.Contains(r.dependents.deltas, of) {
			for _, s := range merge.AppendRows(nil, 0, column) {
				rows = append(rows, row{series: of, at: s.At, value: s.Value, event: s.ID})
			}
			return nil
		}
		for d := rawdata.RecordsOf([]rawdata.Column{column}); d.Next(); {
			stored := row{series: of, at: d.At, value: d.Number}
			if d.HasID {
				stored.delta = d.ID
			}
			rows = append(rows, stored)
		}
		return nil
	}), "walk")
	return rows
}

// describe returns rows in a form that does not depend on their order. The digests of the replicas compare that.
func describe(rows []row) []string {
	lines := make([]string, len(rows))
	for i, r := range rows {
		lines[i] = r.String()
	}
	slices.Sort(lines)
	return lines
}

// String describes the row, with its time in microseconds from the start of the run.
func (r row) String() string {
	return fmt.Sprintf("%s at %d: %v (event %v, delta %d)", r.series.Key(), r.at-startOfTime, r.value, r.event, r.delta)
}
