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

// guardRowsMax bounds the rows that a guard compares at once.
const guardRowsMax = 200_000

// guard finds new rows that are stored samples after a trip through a spreadsheet, and so would count twice.
type guard struct {
	target  outbound.ImportTarget
	pending map[metric.Metric][]row
	count   int // of pending

	added, rounded int   // new rows, and those that differ from a stored sample only by a rounded time
	firstRounded   error // describes one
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
	isStored bool
	original *slot // a stored one that the input lacks, and that a spreadsheet would turn into this one
}

// isGuarded selects corrections, and rows with a tag that export --spreadsheet may have escaped.
func isGuarded(r row) bool {
	return (r.Mode == merge.Replace && !r.IsPoint) || (r.Mode == merge.Union && strings.Contains(r.Series.Key(), "'"))
}

func (g *guard) add(ctx context.Context, r row) error {
	if !isGuarded(r) {
		return nil
	}
	if g.count == 0 {
		g.pending = map[metric.Metric][]row{}
	}
	g.pending[r.Series.Name()] = append(g.pending[r.Series.Name()], r)
	g.count++
	if g.count < guardRowsMax {
		return nil
	}
	return g.check(ctx)
}

// finish checks the remaining rows. A few rounded times prove nothing, since neighboring samples are often equal.
func (g *guard) finish(ctx context.Context) error {
	if err := g.check(ctx); err != nil || 2*g.rounded < g.added {
		return err
	}
	return g.firstRounded
}

func (g *guard) check(ctx context.Context) error {
	for _, rows := range g.pending {
		found, err := g.gather(ctx, rows)
		if err != nil {
			return err
		}
		for _, r := range rows {
			s := slotOf(r)
			e := found[s]
			if e.isStored {
				continue
			}
			g.added++
			switch {
			case e.original == nil, r.Mode == merge.Union && e.original.key == s.key:
			case e.original.key != s.key || e.original.id != s.id:
				return changedError(s, *e.original)
			default:
				g.rounded++
				g.firstRounded = cmp.Or(g.firstRounded, changedError(s, *e.original))
			}
		}
	}
	g.pending = nil
	g.count = 0
	return nil
}

func changedError(added, original slot) error {
	return fault.Newf(fault.Invalid, "invalid_file", "the input has %s where the server has %s; both would count, so "+
		"nothing was stored. If a spreadsheet or export --spreadsheet has changed the rows, edit a plain export with "+
		"all its columns opened as text; if they are new, import only them, with --again", added, original)
}

// gather compares the rows of one metric with its stored samples.
func (g *guard) gather(ctx context.Context, rows []row) (map[slot]*evidence, error) {
	type sample struct {
		slot  *evidence
		value float64
	}
	found, samples := map[slot]*evidence{}, map[sample]bool{}
	from, to := metric.TimestampMax, metric.TimestampMin
	for _, r := range rows {
		s := slotOf(r)
		found[s] = cmp.Or(found[s], &evidence{})
		samples[sample{found[s], r.Value}] = true
		from = min(from, max(r.At-minute/2, metric.TimestampMin))
		to = max(to, min(r.At+minute, metric.TimestampMax))
	}
	return found, g.target.Scan(ctx, rows[0].Series.Name(), from, to, func(stored rawdata.Run) {
		keys := rewrittenKeys(stored.Series)
		for _, r := range merge.AppendRows(nil, 0, rawdata.ColumnOf(stored.Times, stored.Values)) {
			original := slot{key: stored.Series.Key(), id: r.ID.String(), at: r.At}
			if e := found[original]; e != nil {
				e.isStored = true
				continue
			}
			eachRewritten(original, keys, func(s slot) {
				isRespelled := s.key != original.key || (s.id != original.id && s.id != "")
				if e := found[s]; e != nil && (isRespelled || samples[sample{e, r.Value}]) {
					e.original = new(original)
				}
			})
		}
	})
}
