package model

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// stage is the range of a metric that concurrent clients edit. They draw their rows from one pool, so these meet.
type stage struct {
	w    *world
	all  oracle.Query
	pool []oracle.Sample

	export   string // a native file
	exported []oracle.Sample
}

// newStage draws a pool for some series and timestamps of an open day. A cell gets equal values, different ones, or
// events with IDs, which other series have too.
func (w *world) newStage(kind oracle.Kind, series []string, timestamps int) *stage {
	from := w.timeIn(w.daysAgo(1+w.rand.IntN(4)), time.Second)
	for !w.isOpen(kind, from) {
		from = from.Add(day)
	}
	interval := pick(w, time.Microsecond, 300*time.Microsecond, time.Second)
	until := from.Add(time.Duration(timestamps)*interval + time.Second).Truncate(time.Second)
	w.notef("%s from %s every %v:", kind, stamp(from), interval)
	s := &stage{w: w, all: oracle.Query{Kind: kind, From: from, Until: until}}
	first, second := w.eventID(), w.eventID()
	for i := range timestamps {
		for _, host := range series {
			values := []float64{w.value(), w.value()}
			for _, id := range pick(w, [][]string{{""}, {""}, {"", "", ""}, {first}, {"", first, second}}...) {
				at := from.Add(time.Duration(i) * interval)
				if own := fmt.Sprint(i, "~"); id != "" { // An import stops at a known ID within a second.
					id = own + id[len(own):]
				}
				s.pool = append(s.pool, oracle.Sample{Host: host, At: at, Value: pick(w, values...), ID: id})
			}
		}
	}
	return s
}

// fill stores rows, and exports the range.
func (s *stage) fill(rows []oracle.Sample) (err error) {
	if err := s.w.perform(local, s.w.batch(s.all.Kind, appending, rows)); err != nil {
		return err
	}
	s.exported = selected(s.w.samples, s.all)
	last := s.all.Until.Add(-time.Microsecond)
	s.export, err = s.w.exportNative(s.all.Kind, "--from", stamp(s.all.From), "--to", stamp(last))
	return err
}

// move draws an edit of a stage.
type move func(*stage) *edit

// rows draws from the pool, sometimes of one series.
func (s *stage) rows() []oracle.Sample {
	rows := s.w.some(s.pool)
	if host := rows[0].Host; s.all.Kind != crowd && s.w.oneIn(3) {
		return slices.DeleteFunc(rows, func(r oracle.Sample) bool { return r.Host != host })
	}
	return rows
}

func (s *stage) read() *edit { return observation(s.all) }

func (s *stage) write() *edit { return s.w.batch(s.all.Kind, appending, s.rows()) }

func (s *stage) writeLines() *edit { return lineWrite(s.all.Kind, s.w.revalued(s.rows())) }

func (s *stage) correct() *edit { return s.w.batch(s.all.Kind, replacing, s.w.revalued(s.rows())) }

func (s *stage) importText() *edit { return s.w.textImport(s.all.Kind, uniting, s.rows()) }

// importEdited gives no row without an ID the value of an event that has one. The command would rightly take that for a
// lost column.
func (s *stage) importEdited() *edit {
	rows, withIDs := s.w.revalued(s.rows()), cellsOf(identified(s.pool))
	for i, row := range rows {
		if row.ID == "" && withIDs[cellOf(row)] != nil {
			rows[i].Value = s.w.value()
		}
	}
	return s.w.textImport(s.all.Kind, replacing, rows)
}

func (s *stage) restore() *edit { return s.w.nativeImport(s.all.Kind, s.export, s.exported) }

// replay sends only events with IDs, which need no idempotency key.
func (s *stage) replay() *edit {
	if rows := identified(s.rows()); len(rows) > 0 {
		return s.w.batch(s.all.Kind, appending, rows)
	}
	return s.write()
}

func (s *stage) deleteRange() *edit {
	q, row := s.all, pick(s.w, s.pool...)
	q.Host = pick(s.w, "", row.Host, row.Host)
	switch s.w.rand.IntN(3) {
	case 0:
		q.From = row.At
	case 1:
		q.Until = row.At.Add(time.Microsecond)
	}
	return rangeDeletion(q)
}

func (s *stage) deleteEvent() *edit {
	if rows := identified(s.pool); len(rows) > 0 {
		return eventDeletion(s.all.Kind, pick(s.w, rows...))
	}
	return s.deleteRange()
}

// editCell changes a single cell.
func (s *stage) editCell() *edit {
	row := pick(s.w, s.pool...)
	row.Value = s.w.value()
	if s.w.oneIn(4) {
		q := oracle.Query{Kind: s.all.Kind, Host: row.Host, From: row.At, Until: row.At.Add(time.Microsecond)}
		return rangeDeletion(q)
	}
	return s.w.batch(s.all.Kind, appending, []oracle.Sample{row})
}

// client draws a number of edits, each by one of the moves.
func (s *stage) client(edits int, moves ...move) (c client) {
	for range edits {
		c.edits = append(c.edits, pick(s.w, moves...)(s))
	}
	return c
}

// background returns a client that edits single cells without a pause, and so hits the short gaps within other edits.
func (s *stage) background() client {
	c := s.client(300, (*stage).editCell)
	c.isBackground = true
	return c
}

const seriesPerMetricMax = 1000

// crowd is a metric with more series than the two shards admit. It exists only during a step.
const crowd oracle.Kind = "visits"

func crowdHosts() (names []string) {
	for i := range 3 * seriesPerMetricMax {
		names = append(names, fmt.Sprint("h", i))
	}
	return names
}
