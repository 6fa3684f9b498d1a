package model

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// cell is a series of a metric at one timestamp. An edit is atomic in each cell, but not across cells.
type cell struct {
	host   string
	micros int64
}

func cellOf(s oracle.Sample) cell { return cell{s.Host, s.At.UnixMicro()} }

func (c cell) sample(e entry) oracle.Sample {
	return oracle.Sample{Host: c.host, At: time.UnixMicro(c.micros).UTC(), Value: e.value, ID: e.id}
}

func (c cell) String() string { return c.host + " at " + stamp(time.UnixMicro(c.micros)) }

// entry is a sample of a cell.
type entry struct {
	id    string
	value float64
}

func (e entry) hasID() bool { return e.id != "" }

func (e entry) String() string {
	if e.hasID() {
		return fmt.Sprintf("%.20q=%.0f", e.id, e.value)
	}
	return fmt.Sprintf("%.0f", e.value)
}

// content is the sorted samples of a cell.
type content []entry

func (c content) sort() {
	slices.SortFunc(c, func(a, b entry) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.value, b.value)) })
}

func (c content) split() (plain, identified content) {
	plain = slices.DeleteFunc(slices.Clone(c), entry.hasID)
	return plain, slices.Clone(c[len(plain):])
}

// minus is the difference of multisets.
func (c content) minus(other content) content {
	rest := slices.Clone(c)
	for _, e := range other {
		if i := slices.Index(rest, e); i >= 0 {
			rest = slices.Delete(rest, i, i+1)
		}
	}
	return rest
}

// cells is the samples of a metric.
type cells map[cell]content

func cellsOf(samples []oracle.Sample) cells {
	all := cells{}
	for _, s := range samples {
		all[cellOf(s)] = append(all[cellOf(s)], entry{s.ID, s.Value})
	}
	for _, c := range all {
		c.sort()
	}
	return all
}

// lastOfEachCell returns what a format without ties and IDs keeps of samples.
func lastOfEachCell(samples []oracle.Sample) cells {
	all := cells{}
	for _, s := range samples {
		all[cellOf(s)] = content{{value: s.Value}}
	}
	return all
}

// samples returns them in a fixed order, so that seeds repeat.
func (all cells) samples() (samples []oracle.Sample) {
	for c, entries := range all {
		for _, e := range entries {
			samples = append(samples, c.sample(e))
		}
	}
	slices.SortStableFunc(samples, func(a, b oracle.Sample) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Host, b.Host))
	})
	return samples
}

// mode is what an edit does to a cell. The first four differ in the rows without an ID.
type mode int

const (
	appending mode = iota // adds them
	uniting               // adds the copies that the cell lacks
	restoring             // as uniting, but conflicts if the cell also has a value that they lack
	replacing             // puts them in the place of the samples without an ID; also corrects events with one
	removing              // deletes the events with the rows' IDs
	clearing              // deletes all samples
	reading               // changes nothing; the rows are what the client saw
)

// apply returns the content of a cell after an edit, and what the edit must report.
func (m mode) apply(have, rows content) (content, counts) {
	var n counts
	switch m {
	case reading:
		return have, n
	case clearing:
		return nil, counts{removed: len(have)}
	default:
		plain, identified := have.split()
		plainRows, identifiedRows := rows.split()
		after := append(m.applyPlain(plain, plainRows, &n), m.applyIdentified(identified, identifiedRows, &n)...)
		after.sort()
		return after, n
	}
}

func (m mode) applyPlain(have, rows content, n *counts) content {
	missing, others := rows.minus(have), have.minus(rows)
	switch {
	case m == appending || len(have) == 0 || len(rows) == 0:
		n[added] += len(rows)
		return append(have, rows...)
	case m == replacing && len(missing)+len(others) > 0:
		n[replaced] += len(rows)
		n[removed] += len(have)
		return rows
	case m == restoring && len(missing) > 0 && len(others) > 0:
		n[conflicts] += len(rows)
		return have
	}
	n[added] += len(missing)
	n[present] += len(rows) - len(missing)
	return append(have, missing...)
}

func (m mode) applyIdentified(have, rows content, n *counts) content {
	for _, row := range rows {
		switch i := slices.IndexFunc(have, func(e entry) bool { return e.id == row.id }); {
		case m == removing && i < 0:
		case m == removing:
			n[removed]++
			have = slices.Delete(have, i, i+1)
		case i < 0:
			n[added]++
			have = append(have, row)
		case have[i] == row:
			n[present]++
		case m == replacing:
			n[replaced]++
			n[removed]++
			have[i] = row
		default:
			n[conflicts]++
		}
	}
	return have
}
