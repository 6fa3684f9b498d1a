package upload

import (
	"cmp"
	"context"
	"hash/maphash"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// byID brings the rows and the stored events of an ID together, by time. Within a slot, rows keep their order.
func byID(a, b *entry) int {
	if a.ID != b.ID {
		return strings.Compare(a.ID.Packed(), b.ID.Packed())
	}
	return cmp.Or(
		strings.Compare(a.Series.Name().String(), b.Series.Name().String()),
		cmp.Compare(a.At, b.At),
		strings.Compare(a.Series.Key(), b.Series.Key()),
		cmp.Compare(a.order, b.order),
	)
}

// idFilter is a Bloom filter, which keeps most stored events with other IDs than those of the input out of the spool.
type idFilter struct {
	seed  maphash.Seed
	words []uint64
}

func newIDFilter(ids int) idFilter {
	const wordsMin, wordsMax = 1 << 12, 4 << 20
	return idFilter{seed: maphash.MakeSeed(), words: make([]uint64, min(max(ids, wordsMin), wordsMax))}
}

// bitsOf returns the word of an ID, and its two bits there.
func (f idFilter) bitsOf(id metric.EventID) (word *uint64, bits uint64) {
	hash := maphash.String(f.seed, id.Packed())
	return &f.words[(hash>>12)%uint64(len(f.words))], 1<<(hash&63) | 1<<(hash>>6&63)
}

func (f idFilter) add(id metric.EventID) {
	word, bits := f.bitsOf(id)
	*word |= bits
}

func (f idFilter) mayHave(id metric.EventID) bool {
	word, bits := f.bitsOf(id)
	return *word&bits == bits
}

// events are the rows with IDs, and the stored events that may have these IDs in the time range of the input.
type events struct {
	*sorter

	ids     idFilter
	files   map[uint32]metric.Interval // by Source
	metrics map[metric.Metric]metric.Interval
	renamed map[origin]bool // the tag values whose events are moved
}

func (u *upload) gatherEvents(ctx context.Context, p *part) (*events, error) {
	all := &events{
		sorter:  newSorter(u.shared, u.limits, byID),
		ids:     newIDFilter(p.events),
		files:   map[uint32]metric.Interval{},
		metrics: map[metric.Metric]metric.Interval{},
		renamed: map[origin]bool{},
	}
	err := p.each(func(r row) error {
		if r.ID.IsZero() {
			return nil
		}
		all.ids.add(r.ID)
		extend(all.metrics, r.Series.Name(), r.At)
		extend(all.files, r.Source, r.At)
		return all.add(r)
	})
	for name, times := range all.metrics {
		if err != nil || u.identity.IsNew {
			break
		}
		times = metric.Between(times.First()-second, times.Last()+second).Intersect(metric.AllTime)
		var errSpool error
		err = eachStored(ctx, u.target, name, times, func(stored row) {
			p.meetsPlainSamples = p.meetsPlainSamples || stored.ID.IsZero()
			if errSpool == nil && !stored.ID.IsZero() && all.ids.mayHave(stored.ID) {
				errSpool = all.add(stored)
			}
		})
		err = cmp.Or(err, errSpool)
	}
	return all, err
}

// eachID visits the rows of each ID and metric. Those of a very common ID come in several parts, each of whole slots.
func (e *events) eachID(visit func([]row) error) error {
	var rows []row
	err := e.each(func(r row) (err error) {
		n := len(rows)
		isFull := n >= eventsMax && !r.IsTied(rows[n-1])
		if n > 0 && (r.ID != rows[0].ID || r.Series.Name() != rows[0].Series.Name() || isFull) {
			err = visit(rows)
			rows = rows[:0]
		}
		// Beyond that, only further repetitions of one slot are omitted.
		if len(rows) < 2*eventsMax || r.Source == merge.StoredSource {
			rows = append(rows, r)
		}
		return err
	})
	if err != nil || len(rows) == 0 {
		return err
	}
	return visit(rows)
}

// checkIDs stops an input in which an ID would count twice or lose a value. It returns what move needs, or nil.
func (u *upload) checkIDs(ctx context.Context, p *part) (*events, error) {
	if p.events == 0 {
		return nil, nil
	}
	all, err := u.gatherEvents(ctx, p)
	if err != nil {
		return nil, err
	}
	check := idCheck{
		identity: u.identity, files: all.files, reply: &u.reply,
		origins: map[origin]bool{}, formerValues: map[origin]*formerValue{},
	}
	if err := all.eachID(func(rows []row) error {
		check.add(rows)
		return ctx.Err()
	}); err != nil {
		return nil, err
	}
	moving, err := u.checkMoves(ctx, all, &check)
	if err == nil {
		err = u.checkRenames(ctx, all, check.formerValues)
	}
	if len(all.renamed) > 0 {
		moving = all
	}
	switch {
	case err != nil || u.identity.Adds:
	case check.shared.Count > 0:
		err = &inbound.DoublingError{Doubling: inbound.SharedID, Matches: check.shared}
	case check.elsewhere.Count > 0:
		err = &inbound.DoublingError{Doubling: inbound.OtherTime, Matches: check.elsewhere}
	}
	return moving, err
}

// checkMoves stops at the events that certainly count twice or lose a value, unless they may be moved.
func (u *upload) checkMoves(ctx context.Context, all *events, check *idCheck) (*events, error) {
	switch {
	case check.twoValues.Count > 0:
		return nil, &inbound.DoublingError{Doubling: inbound.TwoValues, Matches: check.twoValues}
	case check.inOtherFile.Count > 0:
		return nil, &inbound.DoublingError{Doubling: inbound.KnownID, Matches: check.inOtherFile}
	case check.movable.Count == 0, !u.identity.Moves && !check.wouldDouble:
		return nil, nil
	case check.doubtful.Count > 0:
		return nil, &inbound.DoublingError{Doubling: inbound.DoubtfulID, Matches: check.doubtful}
	}
	switch omits, err := u.omitsEvents(ctx, all, check); {
	case err != nil:
		return nil, err
	case omits:
		return nil, &inbound.DoublingError{Doubling: inbound.OtherSource, Matches: check.movable}
	case !u.identity.Moves:
		return nil, &inbound.DoublingError{Doubling: inbound.KnownID, Matches: check.movable}
	}
	u.reply.Moved = check.movable
	return all, u.target.CheckRemoval(ctx, check.movable.Other)
}

// move removes events from their former slots. Their rows are stored first, so an interruption loses none, and a
// repetition finds those that are left.
func (u *upload) move(ctx context.Context, all *events) error {
	if all == nil {
		return nil
	}
	return all.eachID(func(rows []row) error {
		slots := slotsOf(rows)
		var former []row
		for _, m := range formerSlots(slots, u.identity.NamedTags) {
			if m.isMovable() {
				former = append(former, m.stored)
			}
		}
		for _, twin := range renamedTwins(slots, u.identity) {
			if all.renamed[twin.origin] {
				former = append(former, twin.stored)
			}
		}
		for _, stored := range former {
			if err := u.target.Remove(ctx, stored, furtherTags(stored, rows)); err != nil {
				return err
			}
		}
		return nil
	})
}

// furtherTags returns the keys that an event lacks, and that others with its ID and time have.
func furtherTags(event row, rows []row) (keys []string) {
	seen := map[string]bool{}
	for _, r := range rows {
		for _, tag := range r.Series.Tags().All() {
			if _, has := event.Series.Tags().Get(tag.Key); r.At == event.At && !has && !seen[tag.Key] {
				seen[tag.Key] = true
				keys = append(keys, tag.Key)
			}
		}
	}
	return keys
}
