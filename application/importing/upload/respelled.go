package upload

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// eventsMax bounds the events that a check holds at once.
const eventsMax = 200_000

// slot is what a correction must hit.
type slot struct {
	key, id string
	at      metric.Timestamp
}

func slotOf(r row) slot { return slot{key: r.Series.Key(), id: r.ID.String(), at: r.At} }

func (s slot) String() string { return fmt.Sprintf("%.300s at %s with the ID %q", s.key, s.at, s.id) }

// mayBeRespelled selects corrections of events, and events with a tag or ID that export --spreadsheet may have escaped.
func mayBeRespelled(r row) bool {
	switch {
	case r.ID.IsZero():
		return false
	case r.Mode == merge.Union:
		return strings.Contains(r.Series.Key(), "'") || strings.HasPrefix(r.ID.String(), "'")
	}
	return r.Mode == merge.Replace
}

// checkSpellings stops at a new event that is a stored one after a trip through a spreadsheet.
func (u *upload) checkSpellings(ctx context.Context, p *part) error {
	if !p.mayBeRespelled {
		return nil
	}
	pending, count := map[metric.Metric][]row{}, 0
	flush := func() error {
		for name, rows := range pending {
			if err := u.findRespelled(ctx, name, rows); err != nil {
				return err
			}
		}
		clear(pending)
		count = 0
		return nil
	}
	if err := p.each(func(r row) error {
		if mayBeRespelled(r) {
			pending[r.Series.Name()] = append(pending[r.Series.Name()], r)
			count++
		}
		if count < eventsMax {
			return nil
		}
		return flush()
	}); err != nil {
		return err
	}
	return flush()
}

// findRespelled looks, for each stored event that the rows lack, for a new row that a spreadsheet would make of it.
func (u *upload) findRespelled(ctx context.Context, name metric.Metric, rows []row) error {
	isNew, originals, times := map[slot]bool{}, map[slot]slot{}, metric.NoTime
	for _, r := range rows {
		isNew[slotOf(r)] = true
		times = times.Hull(metric.Between(r.At-minute/2, r.At+minute))
	}
	var keys []string // of the last series
	if err := eachStored(ctx, u.target, name, times.Intersect(metric.AllTime), func(stored row) {
		original := slotOf(stored)
		if _, inInput := isNew[original]; inInput {
			isNew[original] = false
			return
		}
		if stored.ID.IsZero() {
			return
		}
		if len(keys) == 0 || keys[0] != original.key {
			keys = rewrittenKeys(stored.Series)
		}
		eachRewritten(original, keys, func(s slot) {
			if isMoved := u.identity.Moves && s.id == original.id; isNew[s] && !isMoved {
				originals[s] = original
			}
		})
	}); err != nil {
		return err
	}
	for _, r := range rows {
		if original, found := originals[slotOf(r)]; found && isNew[slotOf(r)] {
			return fault.Newf(fault.Invalid, "invalid_file", "the input has %s where the server has %s; both would "+
				"count, so nothing was stored. If a spreadsheet or export --spreadsheet has changed the rows, edit a "+
				"plain export with all its columns opened as text; if the rows are new, import only them, with --again",
				slotOf(r), original)
		}
	}
	return nil
}
