package upload

import (
	"context"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// tagGuard finds rows without IDs that are stored samples with further tags, because a file has gained a column.
type tagGuard struct {
	target  outbound.ImportTarget
	newTags map[metric.Metric][]string
	pending pendingRows

	tied  int             // stored samples that the input lacks, at the time and the other tags of a row
	equal inbound.Matches // those of them that have the value of a new row
}

func (g *tagGuard) add(ctx context.Context, r row) error {
	if r.Mode == merge.Append || r.IsPoint || !r.ID.IsZero() || len(g.newTags[r.Series.Name()]) == 0 {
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
	if err := g.check(ctx); err != nil || g.equal.Count == 0 || 2*g.equal.Count < g.tied {
		return err
	}
	return &inbound.DoublingError{Doubling: inbound.NewTag, Matches: g.equal}
}

func (g *tagGuard) check(ctx context.Context) error {
	for name, rows := range g.pending.byMetric {
		if err := g.compare(ctx, name, rows); err != nil {
			return err
		}
	}
	g.pending = pendingRows{}
	return nil
}

func (g *tagGuard) compare(ctx context.Context, name metric.Metric, rows []row) error {
	type sample struct {
		slot  // without the new tags
		value float64
	}
	times := span{metric.TimestampMax, metric.TimestampMin}
	isStored := map[slot]bool{} // for each slot of the input
	isTied, bySample := map[slot]bool{}, map[sample]row{}
	for _, r := range rows {
		times = span{min(times.from, r.At), max(times.to, r.At)}
		isStored[slotOf(r)] = false
		isTied[g.withoutNewTags(r)] = true
		bySample[sample{g.withoutNewTags(r), r.Value}] = r
	}
	originals := map[sample]row{}
	err := eachStored(ctx, g.target, name, times, func(stored row) {
		own, bare := slot{key: stored.Series.Key(), at: stored.At}, g.withoutNewTags(stored)
		if _, inInput := isStored[own]; inInput {
			isStored[own] = true
			return
		}
		if !isTied[bare] {
			return
		}
		s := sample{bare, stored.Value}
		r, isEqual := bySample[s]
		_, isCounted := originals[s]
		if !isCounted {
			g.tied++
		}
		if isEqual && hasAllTags(r.Series, stored.Series) {
			originals[s] = stored
		}
	})
	for s, original := range originals {
		if r := bySample[s]; !isStored[slotOf(r)] {
			note(&g.equal, r, original)
		}
	}
	return err
}

func (g *tagGuard) withoutNewTags(r row) slot {
	var key strings.Builder
	for _, tag := range r.Series.Tags().All() {
		if !slices.Contains(g.newTags[r.Series.Name()], tag.Key) {
			key.WriteString(tag.Key + separator + tag.Value + separator)
		}
	}
	return slot{key: key.String(), at: r.At}
}

// separator does not occur in UTF-8.
const separator = "\xff"

func hasAllTags(s, of metric.Series) bool {
	return !slices.ContainsFunc(of.Tags().All(), func(tag metric.Tag) bool {
		value, _ := s.Tags().Get(tag.Key)
		return value != tag.Value
	})
}
