package upload

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// lookupsMax is the number of metrics up to which a look for their samples is cheaper than a dry run of the rows.
const lookupsMax = 20

// checkOverlaps stops at rows without IDs whose series and time another file or the server has, unless the user has
// said how they count.
func (u *upload) checkOverlaps(ctx context.Context, p *part) error {
	if u.identity.IsNew || u.identity.Adds {
		return nil
	}
	meetsSamples, err := u.mayMeetSamples(ctx, p)
	if err != nil || (!meetsSamples && p.firstFile >= p.lastFile) {
		return err
	}
	stored := &comparison{target: u.target, appends: p.plainMode == merge.Append}
	requests := newBatcher(u.limits, stored.add)
	files := u.newFileMerger(p, func(r row) error {
		if !meetsSamples || r.Mode == merge.Replace || (r.Mode == merge.Append && !isPlain(r)) {
			return nil
		}
		r.Mode = merge.Union
		return requests.add(ctx, r)
	})
	if err := p.each(files.add); err != nil {
		return err
	}
	if err := cmp.Or(files.flush(), requests.flush(ctx), stored.finishCrowd(ctx)); err != nil {
		return err
	}
	if stored.appends && stored.repeated == 0 { // Batches of a pipe may well have other values at one time.
		stored.differing = 0
	}
	if (stored.appends && files.common.Count == 0) || (u.identity.CountsOnce && p.plainMode == merge.Replace) {
		files.rival = inbound.Matches{}
	}
	if u.identity.CountsOnce {
		files.common = inbound.Matches{}
	}
	return overlapError(ctx, files, stored)
}

// overlapError returns the stop for what is left open, or nil.
func overlapError(ctx context.Context, files *fileMerger, stored *comparison) (err error) {
	stop := &inbound.DoublingError{Doubling: inbound.Overlap, Overlaps: inbound.Overlaps{
		Common: files.common.Count, Rival: files.rival.Count, Repeated: stored.repeated, Differing: stored.differing,
	}}
	switch {
	case files.rival.Count > 0:
		stop.Matches = files.rival
	case stored.differing > 0:
		stop.Matches, err = stored.example(ctx)
	case files.common.Count > 0:
		stop.Matches = files.common
	case stored.repeated == 0:
		return nil
	}
	return cmp.Or[error](err, stop)
}

// mayMeetSamples reports whether the server may have samples in the series and time range of a part's plain rows.
func (u *upload) mayMeetSamples(ctx context.Context, p *part) (found bool, err error) {
	if p.plainMode != merge.Union && p.plainMode != merge.Append {
		return false, nil
	}
	selections := p.selections()
	if len(selections) > lookupsMax || p.dictionaryBytes >= p.limits.dictionaryBytes {
		return true, nil
	}
	for _, selection := range selections {
		if err := u.target.ScanFirst(ctx, selection, 1, func(rawdata.Run) { found = true }); err != nil || found {
			return found, err
		}
	}
	return false, nil
}

// comparison adds up the dry runs of an input.
type comparison struct {
	target  outbound.ImportTarget
	appends bool // the rows would be appended

	repeated, differing int
	suspects            []row // the first request with differing rows

	// A crowd is a series and time whose rows need several requests, so that the server cannot tell if they differ.
	crowd                   row
	crowdRows, crowdPresent int
}

func (c *comparison) add(ctx context.Context, rows []row) error {
	for len(rows) > 0 {
		isCrowd := slices.ContainsFunc(rows, func(r row) bool { return r.Copy > 0 })
		end := len(rows)
		if next := slices.IndexFunc(rows, func(r row) bool { return !r.IsTied(rows[0]) }); isCrowd && next > 0 {
			end = next
		}
		if err := c.compare(ctx, rows[:end], isCrowd); err != nil {
			return err
		}
		rows = rows[end:]
	}
	return nil
}

func (c *comparison) compare(ctx context.Context, rows []row, isCrowd bool) error {
	if isCrowd {
		rows = slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !isPlain(r) })
	}
	if !slices.ContainsFunc(rows, isPlain) {
		return nil
	}
	present, differing, err := c.target.Compare(ctx, rows)
	if c.appends {
		c.repeated += present
	}
	if differing > 0 && c.suspects == nil {
		c.suspects = slices.Clone(rows)
	}
	c.differing += differing
	if err != nil || !isCrowd {
		return err
	}
	if c.crowdRows == 0 || !rows[0].IsTied(c.crowd) {
		err = c.finishCrowd(ctx)
		c.crowd = rows[0]
	}
	c.crowdRows += len(rows)
	c.crowdPresent += present
	return err
}

// finishCrowd counts the new rows of the last crowd as differing if the server has samples there that it lacks.
func (c *comparison) finishCrowd(ctx context.Context) error {
	added, present, stored := c.crowdRows-c.crowdPresent, c.crowdPresent, 0
	c.crowdRows, c.crowdPresent = 0, 0
	if added == 0 {
		return nil
	}
	err := c.eachTied(ctx, c.crowd, func(row) { stored++ })
	if stored > present {
		c.differing += added
	}
	return err
}

func (c *comparison) eachTied(ctx context.Context, r row, visit func(stored row)) error {
	return eachStored(ctx, c.target, r.Series.Name(), metric.Instant(int64(r.At)), func(stored row) {
		if stored.IsTied(r) {
			visit(stored)
		}
	})
}

// example finds a differing row by bisection, and a stored sample that the input lacks. It may find none.
func (c *comparison) example(ctx context.Context) (m inbound.Matches, _ error) {
	rows := c.suspects
	for len(rows) > 0 && !rows[0].IsTied(rows[len(rows)-1]) {
		middle := rows[len(rows)/2]
		cut := slices.IndexFunc(rows, middle.IsTied)
		if cut == 0 {
			cut = slices.IndexFunc(rows, func(r row) bool { return !r.IsTied(middle) })
		}
		switch _, differing, err := c.target.Compare(ctx, rows[:cut]); {
		case err != nil:
			return m, err
		case differing > 0:
			rows = rows[:cut]
		default:
			rows = rows[cut:]
		}
	}
	if len(rows) == 0 {
		return m, nil
	}
	surplus := map[float64]int{}
	for _, r := range rows {
		surplus[r.Value]++
	}
	var lacked row
	err := c.eachTied(ctx, rows[0], func(stored row) {
		if surplus[stored.Value] > 0 && stored.ID.IsZero() {
			surplus[stored.Value]--
		} else {
			lacked = stored
		}
	})
	if i := slices.IndexFunc(
		rows,
		func(r row) bool { return surplus[r.Value] > 0 },
	); i >= 0 &&
		!lacked.Series.IsZero() {
		note(&m, rows[i], lacked)
	}
	return m, err
}
