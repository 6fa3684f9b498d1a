package apply

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// recordBytes is the size at which a record of the outbox ends. All replicas must use the same.
const recordBytes = 256 << 10

// Outbox returns, without blocking, the state of a shard's outbox on this node, without records.
func (s *StateMachine) Outbox(id shard.ID) outbox.Page {
	m, err := s.machine(id)
	if err != nil {
		return outbox.Page{}
	}
	return *m.outboxState.Load()
}

// publishOutbox updates the result of StateMachine.Outbox.
func (m *machine) publishOutbox() {
	m.outboxState.Store(&outbox.Page{HasReplica: true, State: m.ledger.outbox, LogTime: m.ledger.now})
}

func (m *machine) moveCursor(body []byte) command.Verdict {
	change, err := command.DecodeMoveCursor(body)
	if err != nil {
		return command.Malformed
	}
	state, isCurrent := m.ledger.outbox.With(change)
	if !isCurrent {
		return command.Absent
	}
	m.ledger.outbox = state
	m.publishOutbox()
	return command.Applied
}

// storeAndQueue is store, and also appends an outgoing write to the outbox while the shard has a destination.
func (m *machine) storeAndQueue(ctx context.Context, columns outbound.Columns) (command.Outcome, error) {
	if !columns.Rule.IsOutgoing() || len(m.ledger.outbox.Cursors) == 0 {
		return m.store(ctx, columns)
	}
	w, _ := outgoingWrites.Get().(*outgoingWrite)
	defer outgoingWrites.Put(w)
	if err := m.describeSeries(ctx, w, columns); err != nil {
		return command.Outcome{}, fmt.Errorf("look up the series of outgoing samples: %w", err)
	}
	w.collect(columns)
	if err := m.dropStoredLate(ctx, w, columns.Rule.Slot()); err != nil {
		return command.Outcome{}, fmt.Errorf("look up late outgoing samples: %w", err)
	}
	outcome, err := m.store(ctx, columns)
	if err == nil && outcome.Verdict == command.Applied {
		m.queue(w)
	}
	return outcome, err
}

// outgoingWrite is the memory in which a write becomes records.
type outgoingWrite struct {
	// newest has the newest sample of each series of the write, without its payload. Those that are not sent have no
	// key.
	newest  []outbox.Sample
	samples []outbox.Sample
	arena   []byte // keys and payloads
	data    []byte // of a record
}

var outgoingWrites = sync.Pool{New: func() any { return &outgoingWrite{} }}

// keep returns a copy of data that is valid until the next write.
func (w *outgoingWrite) keep(data []byte) []byte {
	w.arena = append(w.arena, data...)
	return w.arena[len(w.arena)-len(data):]
}

// describeSeries sets w.newest.
func (m *machine) describeSeries(ctx context.Context, w *outgoingWrite, columns outbound.Columns) error {
	w.arena = w.arena[:0]
	w.newest = slices.Grow(w.newest[:0], len(columns.Keys))[:len(columns.Keys)]
	clear(w.newest)
	describe := func(i int, s outbound.SeriesHead) {
		if isInternal(s.Key) {
			return
		}
		w.newest[i] = outbox.Sample{Key: w.keep(s.Key), At: outbox.NoPrevious, Value: s.Value}
		if s.HasSamples {
			w.newest[i].At = s.At.UnixMilli()
		}
	}
	m.writer.DescribeSeries(m.id, columns.Numbers, describe)
	var keyed outbound.Columns
	var indexes []int
	for i, key := range columns.Keys {
		if key != "" {
			describe(i, outbound.SeriesHead{Key: []byte(key)})
			keyed.Keys = append(keyed.Keys, key)
			indexes = append(indexes, i)
		}
	}
	if len(indexes) == 0 {
		return nil
	}
	stored, err := m.writer.NewestSince(ctx, m.id, keyed, metric.TimestampMin)
	for _, s := range stored {
		newest := &w.newest[indexes[s.Key]]
		newest.At = s.At.UnixMilli()
		newest.Value = s.Value
	}
	return err
}

// isInternal reports whether a series holds state of the cluster, exemplars or metadata.
func isInternal(key []byte) bool {
	if !bytes.HasPrefix(key, []byte("__")) {
		return false
	}
	text, _, _ := bytes.Cut(key, []byte("{"))
	name, err := metric.New(string(text))
	return err == nil &&
		(name.IsClusterState() || name.String() == metric.ExemplarsName || name.String() == metric.MetadataName)
}

// collect sets w.samples.
func (w *outgoingWrite) collect(c outbound.Columns) {
	w.samples = w.samples[:0]
	var until int
	for from := 0; from < len(c.Series); from = until {
		at := metric.Timestamp(c.Timestamps[from]).UnixMilli()
		until = from + 1
		for until < len(c.Series) && c.Series[until] == c.Series[from] &&
			c.Timestamps[until] == c.Timestamps[until-1]+1 {
			until++ // The values of a payload are a microsecond apart.
		}
		newest := &w.newest[c.Series[from]]
		isRepetition := at == newest.At && math.Float64bits(c.Values[until-1]) == math.Float64bits(newest.Value)
		if newest.Key == nil || isRepetition {
			continue
		}
		s := outbox.Sample{Key: newest.Key, At: at, Previous: newest.At, Value: c.Values[from]}
		if until-from > 1 || !metric.IsFinite(s.Value) {
			r := rawdata.RecordsOf([]rawdata.Column{rawdata.ColumnOf(c.Timestamps[from:until], c.Values[from:until])})
			if !r.Next() {
				continue
			}
			s.Value = r.Number
			s.Payload = w.keep(r.Payload)
		}
		w.samples = append(w.samples, s)
		if at >= newest.At {
			newest.At = at
			newest.Value = c.Values[until-1]
		}
	}
}

// dropStoredLate removes the samples that are older than the newest of their series and already stored, as after the
// retry of a write. A receiver would reject them. It costs at most one read, so a write with many late samples keeps
// some.
func (m *machine) dropStoredLate(ctx context.Context, w *outgoingWrite, slot target.Slot) error {
	var late []outbound.SeriesSample
	for i := 0; i < len(w.samples) && len(late) < rawdata.SelectorsMax; i++ {
		s := &w.samples[i]
		if s.At >= s.Previous {
			continue
		}
		at := metric.Timestamp(s.At) * metric.Millisecond
		series, err := metric.ParseSeriesKey(string(s.Key))
		if err != nil {
			continue
		}
		isKnownNew := !slot.IsZero() && slot.IsScrapeTime(at) && !metric.IsStale(s.Value) &&
			!slot.Replaces(series.Name(), 0, s.Value) // Otherwise settle would have dropped it.
		if !isKnownNew {
			late = append(late, outbound.SeriesSample{Key: uint32(i), Series: series, At: at})
		}
	}
	if len(late) == 0 {
		return nil
	}
	err := m.eachValue(ctx, late, timeOfSample, func(s outbound.SeriesSample) { w.samples[s.Key].Key = nil })
	if errors.Is(err, rawdata.ErrTooMany) { // on all replicas or on none
		return nil
	}
	w.samples = slices.DeleteFunc(w.samples, func(s outbox.Sample) bool { return s.Key == nil })
	return err
}

func timeOfSample(s outbound.SeriesSample) (calendar.TimeRange, error) {
	return calendar.NewTimeRange(&s.At, &s.At)
}

// queue gives the samples their positions, and appends them to the outbox.
func (m *machine) queue(w *outgoingWrite) {
	for rest := w.samples; len(rest) > 0; {
		end := m.ledger.outbox.End
		record := outbox.Record{Range: outbox.Range{From: end, Until: end}, LogTime: m.ledger.now, Data: w.data[:0]}
		for ; len(rest) > 0 && len(record.Data) < recordBytes; rest = rest[1:] {
			record.Add(rest[0])
		}
		if m.outbox != nil {
			m.outbox.Append(m.id, record)
		}
		m.ledger.outbox.End = record.Until
		w.data = record.Data
	}
	m.publishOutbox()
}
