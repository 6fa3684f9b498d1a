package apply_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const minuteMicros = 60_000_000

type event struct {
	key string
	at  int64
	id  metric.EventID
}

func eventOf(series, minute, id int) event {
	packed, _ := metric.NewEventID([]byte("order-" + strconv.Itoa(id)))
	return event{key: fmt.Sprintf(`m{c="%d"}`, series), at: int64(minute) * minuteMicros, id: packed}
}

// backfill is a shard, and a map of the events that it must have.
type backfill struct {
	*scraped
	stored map[event]float64
}

func newBackfill(t fatalfer) *backfill {
	return &backfill{scraped: newScraped(t), stored: map[event]float64{}}
}

// write applies columns, which name their series by number every other time.
func (b *backfill) write(c outbound.Columns, want command.Verdict) command.Outcome {
	b.t.Helper()
	b.sequence++
	if b.sequence%2 == 0 {
		c.Numbers = make([]uint32, len(c.Keys))
		b.store.NumberSeries(0, c.Keys, c.Numbers)
	}
	var f command.Frame
	f.EncodeWrite(none, c)
	return b.verdict(f.Seal(at1(b.sequence)), want)
}

// merge merges events, which it groups by series, and compares their fates with the map.
func (b *backfill) merge(mode merge.Mode, value float64, events []event) {
	b.t.Helper()
	c := outbound.Columns{Rule: rules.Merge(mode)}
	bySeries := map[string][]event{}
	for _, e := range events {
		bySeries[e.key] = append(bySeries[e.key], e)
	}
	c.Keys = slices.Sorted(maps.Keys(bySeries))
	var want []merge.Fate
	for series, key := range c.Keys {
		for _, e := range bySeries[key] {
			put(&c, uint32(series), e.at, value)
			c.Identities = append(c.Identities, merge.Identity{ID: e.id})
			want = append(want, b.decide(mode, e, value))
		}
	}
	if got := b.write(c, command.Merged).Merge.Fates; !slices.Equal(got, want) {
		b.t.Fatalf("write %d in mode %d: fates %v, want %v", b.sequence, mode, got, want)
	}
}

func put(c *outbound.Columns, series uint32, at int64, value float64) {
	c.Series = append(c.Series, series)
	c.Timestamps = append(c.Timestamps, at)
	c.Values = append(c.Values, value)
}

func (b *backfill) decide(mode merge.Mode, e event, value float64) merge.Fate {
	old, has := b.stored[e]
	switch {
	case mode == merge.Remove && has:
		delete(b.stored, e)
		return merge.Replaced
	case mode == merge.Remove, has && old == value:
		return merge.Present
	case has && mode != merge.Replace:
		return merge.Conflict
	}
	b.stored[e] = value
	if has {
		return merge.Replaced
	}
	return merge.Added
}

// appendRaw stores a new event by a write that is no merge.
func (b *backfill) appendRaw(e event) {
	if _, has := b.stored[e]; has {
		return
	}
	c := outbound.Columns{Keys: []string{e.key}}
	for _, value := range append(metric.AppendEventID(nil, e.id), 1) {
		put(&c, 0, e.at, value)
	}
	b.write(c, command.Applied)
	b.stored[e] = 1
}

func (b *backfill) flush() {
	b.machine.Cut(0)
	if _, err := b.store.Flush(context.Background(), 0); err != nil {
		b.t.Fatalf("flush: %v", err)
	}
}

// wantStored compares the shard's events with the map.
func (b *backfill) wantStored() {
	b.t.Helper()
	name, _ := metric.New("m")
	q, _ := rawdata.NewQuery(rawdata.Selector{Metric: name})
	result, err := b.store.Store.ReadSamples(context.Background(), []shard.ID{0}, q)
	got, count := map[event]float64{}, 0
	for _, found := range slices.Concat(result...) {
		for _, r := range merge.AppendRows(nil, 0, found.Columns...) {
			got[event{found.Series.Key(), int64(r.At), r.ID}] = r.Value
			count++
		}
	}
	if err != nil || count != len(b.stored) || !maps.Equal(got, b.stored) {
		b.t.Fatalf("%d events (%v), want %d with the values of the map", count, err, len(b.stored))
	}
}

// TestShuffledEventsAreStoredOnce merges events of which many share their timestamps, or are stored already.
func TestShuffledEventsAreStoredOnce(t *testing.T) {
	t.Parallel()
	for _, seed := range testseed.Range(t, 10) {
		random := rand.New(rand.NewPCG(seed, 0))
		b := newBackfill(t)
		minutes, ids := 20<<random.IntN(8), 1+random.IntN(50)
		var sent []event
		for step := range 60 {
			events := make([]event, 1+random.IntN(200))
			for i := range events { // They go further back, and have more series, with each step.
				events[i] = eventOf(random.IntN(1+step/8), 1e6-random.IntN(minutes*(1+step*step/100)), random.IntN(ids))
			}
			if len(sent) > 0 && random.IntN(2) == 0 {
				events = append(events, sent[random.IntN(len(sent))], sent[len(sent)-1])
			}
			modes := []merge.Mode{merge.Append, merge.Append, merge.Replace, merge.Union, merge.Restore, merge.Remove}
			b.merge(modes[random.IntN(len(modes))], float64(random.IntN(2)), events)
			sent = append(sent, events...)
			switch random.IntN(20) {
			case 0:
				sent = append(sent, eventOf(0, 1e6-random.IntN(minutes), ids+step))
				b.appendRaw(sent[len(sent)-1])
			case 1, 2:
				b.flush()
			}
		}
		b.wantStored()
	}
}

// TestShuffledEventsNeedNoReads backfills beside more events than a read may have. Each command reads a bounded part of
// them, until new events need no read; the stored ones are still found.
func TestShuffledEventsNeedNoReads(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	synctest.Test(t, testShuffledEventsNeedNoReads) // On a slow machine, the reads would exceed their deadline.
}

func testShuffledEventsNeedNoReads(t *testing.T) {
	const stored, batch, minutes = 200_000, 100, 40_000
	f := func(series int, minuteOf func(id int) int) {
		t.Helper()
		random := rand.New(rand.NewPCG(testseed.Get(t), 0))
		b := newBackfill(t)
		var events []event
		for id := range stored {
			events = append(events, eventOf(id%series, minuteOf(id), id))
		}
		for some := range slices.Chunk(events, 20_000) {
			b.merge(merge.Append, 1, some)
		}
		b.flush()
		reads := 0
		for step := range 40 {
			late := make([]event, batch)
			for i := range late {
				late[i] = eventOf(i%series, random.IntN(minutes), stored+step*batch+i)
			}
			b.store.reads = 0
			b.store.values = 0
			b.merge(merge.Append, 1, late)
			if b.store.values > 3*rawdata.SlotReadSamplesMax {
				t.Errorf("step %d read %d values", step, b.store.values)
			}
			if step >= 20 {
				reads += b.store.reads
			}
		}
		if reads > 4 {
			t.Errorf("the last 20 writes needed %d reads, want only the rare errors of the filter", reads)
		}
		random.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
		b.merge(merge.Append, 2, events[:2000])
	}
	evenly := func(id int) int { return id * minutes / stored }
	f(1, evenly)
	f(20, evenly)
	f(1, func(id int) int { // Three quarters have one timestamp.
		if id < stored*3/4 {
			return minutes / 2
		}
		return evenly(id)
	})
}

// TestFailedExtensionChangesNoOutcome fails the read that would extend the filter.
func TestFailedExtensionChangesNoOutcome(t *testing.T) {
	t.Parallel()
	b := newBackfill(t)
	var events []event
	for id := range 200 {
		events = append(events, eventOf(0, id, id))
	}
	b.merge(merge.Append, 1, events)
	b.store.failures = 1
	b.merge(merge.Append, 1, events)
	b.merge(merge.Append, 2, events)
	b.wantStored()
}
