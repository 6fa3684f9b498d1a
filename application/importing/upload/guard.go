package upload

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// guardRowsMax bounds the rows that a guard compares at once.
	guardRowsMax = 200_000
	// pairedMin is the number of rows from which it is no chance that each has exactly one original.
	pairedMin = 10
)

// guard finds new rows that are stored samples after a trip through a spreadsheet, and so would count twice.
type guard struct {
	target  outbound.ImportTarget
	moves   bool // rows replace the stored events with their IDs
	pending pendingRows

	added   int   // rows beyond the samples of their slots
	similar int   // of these, in slots with an original of an equal value
	paired  int   // of these, in slots with as many originals, or with one that lacks only the ID
	suspect error // describes one of both
}

// pendingRows wait for a scan of their metrics.
type pendingRows struct {
	byMetric map[metric.Metric][]row
	count    int
}

func (p *pendingRows) add(r row) {
	if p.count == 0 {
		p.byMetric = map[metric.Metric][]row{}
	}
	p.byMetric[r.Series.Name()] = append(p.byMetric[r.Series.Name()], r)
	p.count++
}

// slot is what a correction must hit.
type slot struct {
	key, id string
	at      metric.Timestamp
}

func slotOf(r row) slot { return slot{key: r.Series.Key(), id: r.ID.String(), at: r.At} }

func (s slot) String() string {
	if s.id == "" {
		return fmt.Sprintf("%.300s at %s", s.key, s.at)
	}
	return fmt.Sprintf("%.300s at %s with the ID %q", s.key, s.at, s.id)
}

// evidence is what the stored samples say about a slot of the input.
type evidence struct {
	surplus int // rows of the input minus stored samples
	// An original is a stored sample that the input lacks, and that a spreadsheet would move into this slot.
	originals  int
	original   *slot
	equalValue bool // of an original and a row
	isCertain  bool // the original has a tag in another spelling, or an ID that is kept, respelled or dropped
}

// isGuarded selects corrections, and rows with a tag or ID that export --spreadsheet may have escaped.
func isGuarded(r row) bool {
	if r.Mode == merge.Union {
		return strings.Contains(r.Series.Key(), "'") || strings.HasPrefix(r.ID.String(), "'")
	}
	return r.Mode == merge.Replace && !r.IsPoint
}

func (g *guard) add(ctx context.Context, r row) error {
	if !isGuarded(r) {
		return nil
	}
	g.pending.add(r)
	if g.pending.count < guardRowsMax {
		return nil
	}
	return g.check(ctx)
}

// finish checks the remaining rows. A few rounded times prove nothing, since neighboring samples are often equal.
func (g *guard) finish(ctx context.Context) error {
	if err := g.check(ctx); err != nil || (2*g.similar < g.added && g.paired < max(g.added, pairedMin)) {
		return err
	}
	return g.suspect
}

func (g *guard) check(ctx context.Context) error {
	for _, rows := range g.pending.byMetric {
		found, err := g.gather(ctx, rows)
		if err != nil {
			return err
		}
		for _, r := range rows {
			if err := g.weigh(r, found[slotOf(r)]); err != nil {
				return err
			}
		}
	}
	g.pending = pendingRows{}
	return nil
}

// weigh counts a row, unless the other rows of its slot have used up the surplus.
func (g *guard) weigh(r row, e *evidence) error {
	if e.surplus <= 0 {
		return nil
	}
	g.added++
	e.surplus--
	e.originals--
	s := slotOf(r)
	switch {
	case e.originals < 0, r.Mode == merge.Union && !e.isCertain:
		return nil
	case e.isCertain:
		return changedError(s, *e.original)
	case e.equalValue && e.original.id == s.id: // A few new events may well equal samples without IDs.
		g.similar++
	}
	if e.originals == e.surplus || e.original.id != s.id {
		g.paired++
	}
	if g.suspect == nil {
		g.suspect = changedError(s, *e.original)
	}
	return nil
}

func changedError(added, original slot) error {
	return fault.Newf(fault.Invalid, "invalid_file", "the input has %s where the server has %s; both would count, so "+
		"nothing was stored. If a spreadsheet or export --spreadsheet has changed the rows, edit a plain export with "+
		"all its columns opened as text; to give samples IDs, delete them first; if the rows are new, import only "+
		"them, with --again", added, original)
}

// gather compares the rows of one metric with its stored samples.
func (g *guard) gather(ctx context.Context, rows []row) (map[slot]*evidence, error) {
	type sample struct {
		slot
		value float64
	}
	found, samples := map[slot]*evidence{}, map[sample]*evidence{}
	from, to := metric.TimestampMax, metric.TimestampMin
	for _, r := range rows {
		s := slotOf(r)
		found[s] = cmp.Or(found[s], &evidence{})
		found[s].surplus++
		samples[sample{s, r.Value}] = found[s]
		if anonymous := (sample{slot{key: s.key, at: s.at}, r.Value}); samples[anonymous] == nil {
			samples[anonymous] = found[s] // Its original may lack the ID.
		}
		from = min(from, max(r.At-minute/2, metric.TimestampMin))
		to = max(to, min(r.At+minute, metric.TimestampMax))
	}
	return found, g.target.Scan(ctx, rows[0].Series.Name(), from, to, func(stored rawdata.Run) {
		keys := rewrittenKeys(stored.Series)
		for _, r := range merge.AppendRows(nil, 0, rawdata.ColumnOf(stored.Times, stored.Values)) {
			original := slot{key: stored.Series.Key(), id: r.ID.String(), at: r.At}
			if e := found[original]; e != nil {
				e.surplus--
				continue
			}
			isPlaced := false // at a rounded time; only an equal value makes it the original of another
			eachRewritten(original, keys, func(s slot) {
				if g.moves && s.id != "" && s.id == original.id {
					return
				}
				equal := samples[sample{s, r.Value}]
				if original.id != "" && equal != found[s] {
					equal = nil // The row has another ID.
				}
				e := cmp.Or(found[s], equal)
				if e == nil || e.isCertain || (isPlaced && equal == nil && s.key == original.key) ||
					e.original == &original {
					return
				}
				isPlaced = s.id == original.id && s.key == original.key
				e.originals++
				e.original = &original
				e.equalValue = e.equalValue || equal != nil
				e.isCertain = s.key != original.key || s.id != "" || (original.id != "" && equal != nil)
			})
		}
	})
}
