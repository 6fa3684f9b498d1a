package upload

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// twinsMax bounds the rows that are compared with one stored sample.
const twinsMax = 1000

// separator does not occur in UTF-8.
const separator = "\xff"

// tagGuard finds rows that are stored samples with other tag keys, because a file has gained or lost a
// column, or because --tag names others. It pairs each row with one sample at most.
type tagGuard struct {
	target   outbound.ImportTarget
	identity inbound.ImportIdentity
	pending  pendingRows
	// checksEvents says that the server has samples without IDs, which rows with IDs may repeat.
	checksEvents bool

	possible int // the pairs that there would be if the rows were the stored samples
	lacked   int // the stored samples with the shared tags of new rows that have no pair
	found    inbound.DoublingError
}

func (g *tagGuard) add(ctx context.Context, r row) error {
	name := r.Series.Name()
	hasOtherKeys := len(g.identity.NewTags[name])+len(g.identity.DroppedTags[name]) > 0
	if r.IsPoint || (!r.ID.IsZero() && !g.checksEvents) || !hasOtherKeys {
		return nil
	}
	g.pending.add(r)
	if g.pending.count < guardRowsMax {
		return nil
	}
	return g.check(ctx)
}

// finish checks the remaining rows. A few equal values prove nothing, since a new sensor may agree with an old one.
func (g *tagGuard) finish(ctx context.Context) error {
	if err := g.check(ctx); err != nil || g.found.Matches.Count == 0 || 2*g.found.Matches.Count < g.possible {
		return err
	}
	dropped := g.identity.DroppedTags[g.found.Matches.Row.Series.Name()]
	g.found.HasOtherConstant = slices.ContainsFunc(dropped, func(key string) bool {
		return !slices.Contains(g.identity.Columns, key) && len(g.found.Stored.Values(key)) == 1
	})
	if g.found.HasOtherConstant && g.found.Matches.Count < g.possible { // Two rain gauges agree on most days.
		return nil
	}
	g.found.Doubling = inbound.OtherTags
	return &g.found
}

func (g *tagGuard) check(ctx context.Context) error {
	for _, name := range slices.SortedFunc(maps.Keys(g.pending.byMetric), func(a, b metric.Metric) int {
		return strings.Compare(a.String(), b.String())
	}) {
		if err := g.compare(ctx, name, g.pending.byMetric[name]); err != nil {
			return err
		}
	}
	g.pending = pendingRows{}
	return nil
}

// valueAt is a sample without its ID.
type valueAt struct {
	slot
	value float64
}

// ownSamples counts the rows that no stored sample of their own series has claimed yet.
type ownSamples struct {
	counts   map[valueAt]int
	replaces bool // then any stored value is the row's
}

func newOwnSamples(rows []row) ownSamples {
	own := ownSamples{counts: make(map[valueAt]int, len(rows)), replaces: rows[0].Mode == merge.Replace}
	for _, r := range rows {
		own.counts[own.keyOf(r)]++
	}
	return own
}

func (o ownSamples) keyOf(r row) valueAt {
	if o.replaces {
		r.Value = 0
	}
	return valueAt{slot{key: r.Series.Key(), at: r.At}, r.Value}
}

func (o ownSamples) claim(r row) bool {
	key := o.keyOf(r)
	if o.counts[key] == 0 {
		return false
	}
	o.counts[key]--
	return true
}

// compare first sets aside the rows that are stored as they are. Only if rows and stored samples remain does it read
// again, to pair those.
func (g *tagGuard) compare(ctx context.Context, name metric.Metric, rows []row) error {
	times := metric.NoTime
	for _, r := range rows {
		times = times.Hull(metric.Instant(int64(r.At)))
	}
	own, hasOthers := newOwnSamples(rows), false
	if err := eachStored(ctx, g.target, name, times, func(stored row) {
		if own.claim(stored) {
			g.found.Stored.AddRow(stored)
		} else {
			hasOthers = true
		}
	}); err != nil || !hasOthers {
		return err
	}
	unpaired, isShared, isTaken := map[valueAt][]row{}, map[string]bool{}, map[slot]bool{}
	for _, r := range rows {
		if own.claim(r) {
			key := valueAt{g.sharedSlot(r), r.Value}
			unpaired[key] = append(unpaired[key], r)
			isShared[key.key] = true
			isTaken[key.slot] = true
		}
	}
	if len(unpaired) == 0 {
		return nil
	}
	own = newOwnSamples(rows)
	lacked, isPaired := 0, map[string]bool{}
	var rivals []row // lacked samples in the slots of rows
	err := eachStored(ctx, g.target, name, times, func(stored row) {
		key := valueAt{g.sharedSlot(stored), stored.Value}
		if own.claim(stored) || !isShared[key.key] {
			return
		}
		if twin, found := takeTwin(g, unpaired, key, stored); found {
			note(&g.found.Matches, twin, stored)
			g.found.Stored.AddRow(stored)
			g.possible++
			isPaired[g.unsharedTags(stored)] = true
			return
		}
		lacked++
		switch {
		case !isTaken[key.slot]:
		case len(rivals) < guardRowsMax:
			rivals = append(rivals, stored)
		default:
			g.found.HasRivals = true
		}
	})
	g.weighUnpaired(rows, unpaired, lacked)
	// Samples with other tags than those of any pair, such as shop=south, are no part of the earlier import.
	g.findRevised(unpaired, slices.DeleteFunc(rivals, func(r row) bool { return !isPaired[g.unsharedTags(r)] }))
	return err
}

// takeTwin removes one of the rows under a key that has a stored sample's value of each tag that both have.
func takeTwin[K comparable](g *tagGuard, rows map[K][]row, key K, stored row) (twin row, found bool) {
	twins, newTags := rows[key], g.identity.NewTags[stored.Series.Name()]
	i := slices.IndexFunc(twins[:min(len(twins), twinsMax)], func(r row) bool {
		if !r.ID.IsZero() && !stored.ID.IsZero() { // checkIDs compares those.
			return false
		}
		return !slices.ContainsFunc(newTags, func(key string) bool {
			value, has := stored.Series.Tags().Get(key)
			own, _ := r.Series.Tags().Get(key)
			return has && own != value
		})
	})
	if i < 0 {
		return twin, false
	}
	twin = twins[i]
	twins[i] = twins[0]
	rows[key] = twins[1:]
	return twin, true
}

// findRevised pairs the remaining rows with the stored samples in their slots, whose values differ.
func (g *tagGuard) findRevised(unpaired map[valueAt][]row, rivals []row) {
	if len(rivals) == 0 {
		return
	}
	bySlot := map[slot][]row{}
	for key, rows := range unpaired {
		bySlot[key.slot] = append(bySlot[key.slot], rows...)
	}
	for _, stored := range rivals {
		if _, found := takeTwin(g, bySlot, g.sharedSlot(stored), stored); found {
			g.found.Stored.AddRow(stored)
			g.found.Revised++
		} else {
			g.found.HasRivals = true
		}
	}
}

// weighUnpaired counts the evidence that the rows are new: in its time range, the input has rows and the
// server has samples that the other side lacks. One of these alone shows only that a file is more complete.
func (g *tagGuard) weighUnpaired(rows []row, unpaired map[valueAt][]row, lacked int) {
	added, series := 0, map[slot]string{}
	for key, twins := range unpaired {
		added += len(twins)
		if len(twins) > 0 {
			series[key.slot] = twins[0].Series.Key()
		}
	}
	g.possible += min(added, lacked)
	g.lacked += lacked
	g.found.NeedsNewTags = g.found.NeedsNewTags || slices.ContainsFunc(rows, func(r row) bool {
		other, isTied := series[g.sharedSlot(r)]
		return isTied && other != r.Series.Key()
	})
}

// sharedSlot omits the tags that the input or the stored series may lack.
func (g *tagGuard) sharedSlot(r row) slot { return slot{key: g.joinTags(r, true), at: r.At} }

// unsharedTags has the tags that sharedSlot omits.
func (g *tagGuard) unsharedTags(r row) string { return g.joinTags(r, false) }

func (g *tagGuard) joinTags(r row, wantsShared bool) string {
	added, dropped := g.identity.NewTags[r.Series.Name()], g.identity.DroppedTags[r.Series.Name()]
	var key strings.Builder
	for _, tag := range r.Series.Tags().All() {
		isShared := !slices.Contains(added, tag.Key) && !slices.Contains(dropped, tag.Key)
		if isShared == wantsShared {
			key.WriteString(tag.Key + separator + tag.Value + separator)
		}
	}
	return key.String()
}
