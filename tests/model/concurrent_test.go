package model

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// overlapImports imports overlapping files while samples are written and deleted.
func (w *world) overlapImports() error {
	s := w.newStage(oracle.Events, hosts, 30)
	return w.overlap([]*stage{s},
		s.client(2, (*stage).importText),
		s.client(2, (*stage).importText),
		s.client(3, (*stage).deleteRange, (*stage).write, (*stage).replay, (*stage).read),
		s.background(),
	)
}

// overlapRestore restores a deleted range while late events arrive in it.
func (w *world) overlapRestore() error {
	s := w.newStage(oracle.Events, hosts, 60)
	if err := s.fill(s.pool); err != nil {
		return err
	}
	restorer := client{edits: []*edit{rangeDeletion(s.all), s.restore()}}
	return w.overlap([]*stage{s}, restorer, s.background(), s.background())
}

// overlapAll has three clients make any edits of one metric, and sometimes three more of another.
func (w *world) overlapAll() error {
	moves := []move{
		(*stage).write, (*stage).replay, (*stage).writeLines, (*stage).correct, (*stage).importText,
		(*stage).importEdited, (*stage).restore, (*stage).deleteRange, (*stage).deleteEvent,
	}
	var stages []*stage
	var clients []client
	for _, kind := range []oracle.Kind{oracle.Events, untimed}[:pick(w, 1, 1, 2)] {
		s := w.newStage(kind, hosts, pick(w, 2, 20))
		if err := s.fill(s.rows()); err != nil {
			return err
		}
		stages = append(stages, s)
		for range 3 {
			clients = append(clients, s.client(4, moves...))
		}
		clients = append(clients, s.client(6, (*stage).read))
	}
	return w.overlap(stages, clients...)
}

// overlapAtLimit has clients compete for the last series of a metric, while deletions may free some.
func (w *world) overlapAtLimit() error {
	s := w.newStage(crowd, crowdHosts(), 1)
	if err := s.fill(s.pool[:seriesPerMetricMax]); err != nil {
		return err
	}
	moves := []move{
		(*stage).write, (*stage).replay, (*stage).correct, (*stage).importText, (*stage).importEdited,
		(*stage).restore, (*stage).deleteRange,
	}
	importer := client{edits: []*edit{w.textImport(crowd, uniting, s.pool)}}
	if err := w.overlap([]*stage{s}, importer, s.client(2, moves...), s.client(2, moves...)); err != nil {
		return err
	}
	return w.perform(local, rangeDeletion(s.all))
}

// overlap runs clients side by side, and then checks what they have stored, seen and reported.
func (w *world) overlap(stages []*stage, clients ...client) error {
	edits, err := w.runClients(clients)
	if err != nil {
		return err
	}
	var failures, unknown int
	for _, e := range edits {
		failures += e.failures
		unknown += e.unknown
	}
	w.notef("(%d edits, %d failures, %d rows unknown)", len(edits), failures, unknown)
	for _, s := range stages {
		own := slices.DeleteFunc(slices.Clone(edits), func(e *edit) bool { return e.kind != s.all.Kind })
		if err := w.reconcile(s.all, own); err != nil {
			return err
		}
	}
	return nil
}
