package upload

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// fileMerger compares the files of an input at each series and time, by the rule with which the server would compare
// them one after another. It gets sorted rows, and passes on those that count.
type fileMerger struct {
	visit      func(row) error
	isNeeded   bool // the input has several files
	countsOnce bool
	ties       []row // in the order of the files

	common, rival inbound.Matches
	dropped       int
}

func (u *upload) newFileMerger(p *part, visit func(row) error) *fileMerger {
	return &fileMerger{visit: visit, isNeeded: p.firstFile < p.lastFile, countsOnce: u.identity.CountsOnce}
}

func (m *fileMerger) add(r row) error {
	if !m.isNeeded {
		return m.visit(r)
	}
	if len(m.ties) > 0 && (r.Mode != m.ties[0].Mode || !r.IsTied(m.ties[0])) {
		if err := m.flush(); err != nil {
			return err
		}
	}
	m.ties = append(m.ties, r)
	return nil
}

// flush passes on the rows of the last series and time.
func (m *fileMerger) flush() error {
	rows := m.ties
	m.ties = m.ties[:0]
	if slices.ContainsFunc(rows, func(r row) bool { return r.Source != rows[0].Source }) {
		rows = m.compare(rows)
	}
	for _, r := range rows {
		if err := m.visit(r); err != nil {
			return err
		}
	}
	return nil
}

// copies counts the rows with one value.
type copies struct {
	first   row
	earlier int // the most that an earlier file has
	own     int // in the current file
}

// compare notes the matches among tied rows, and returns those that count.
func (m *fileMerger) compare(ties []row) (kept []row) {
	plain := slices.DeleteFunc(slices.Clone(ties), func(r row) bool { return !isPlain(r) })
	byValue := map[float64]*copies{}
	for rest := plain; len(rest) > 0; {
		end := slices.IndexFunc(rest, func(r row) bool { return r.Source != rest[0].Source })
		if end < 0 {
			end = len(rest)
		}
		added := m.compareFile(rest[:end], byValue)
		if rest[0].Mode == merge.Replace {
			kept = rest[:end]
		} else {
			kept = append(kept, added...)
		}
		rest = rest[end:]
	}
	if !m.countsOnce {
		return ties
	}
	m.dropped += len(plain) - len(kept)
	return slices.Concat(kept, slices.DeleteFunc(ties, isPlain))
}

// compareFile returns the rows of a file that the earlier ones lack.
func (m *fileMerger) compareFile(rows []row, byValue map[float64]*copies) (added []row) {
	for _, r := range rows {
		c := byValue[r.Value]
		if c == nil {
			c = &copies{first: r}
			byValue[r.Value] = c
		}
		c.own++
		if c.own > c.earlier {
			added = append(added, r)
		} else {
			note(&m.common, r, c.first)
		}
	}
	var lacked *copies // the least, so that the message is always the same
	for _, c := range byValue {
		if c.own < c.earlier && (lacked == nil || c.first.Value < lacked.first.Value) {
			lacked = c
		}
		c.earlier, c.own = max(c.earlier, c.own), 0
	}
	if lacked != nil {
		for _, r := range added {
			note(&m.rival, r, lacked.first)
		}
	}
	return added
}

// checkFiles stops at rows without IDs whose series and time another file has, unless the user has said how they count.
func (u *upload) checkFiles(ctx context.Context, p *part) error {
	id := u.identity
	if id.IsNew || id.Adds || p.firstFile >= p.lastFile {
		return nil
	}
	files := u.newFileMerger(p, func(row) error { return ctx.Err() })
	if err := p.each(files.add); err != nil {
		return err
	}
	if err := files.flush(); err != nil {
		return err
	}
	common, rival := files.common, files.rival
	areBatches := p.mode == merge.Append && common.Count == 0 // Those of pipes may well have other values at one time.
	if areBatches || (id.CountsOnce && p.mode == merge.Replace) {
		rival = inbound.Matches{}
	}
	if id.CountsOnce {
		common = inbound.Matches{}
	}
	if common.Count+rival.Count == 0 {
		return nil
	}
	stop := &inbound.DoublingError{
		Doubling: inbound.Overlap, Matches: rival, Overlaps: inbound.Overlaps{Common: common.Count, Rival: rival.Count},
	}
	if rival.Count == 0 {
		stop.Matches = common
	}
	return stop
}
