package archive

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestForget(t *testing.T) {
	w := archived(t)
	w.objects[url+"/pins/backup"] = must(archive.Index{State: w.state()}.Encode())
	for _, name := range w.objectsOf(today - 7) {
		delete(w.objects, name)
	}
	must(w.admin.Verify(t.Context(), archive.DayMin))
	wantCode(t, w.reopen(today-8), "archive_damaged")
	if got := w.admin.FindDamaged(); !strings.Contains(got, "archive forget "+(today-7).String()) {
		t.Errorf("problem %q, want the way out", got)
	}
	objects := w.names("")
	c := inbound.ArchiveCommand{Days: archive.Days{First: today - 7, Last: today}, DryRun: true}
	wantPreview(t, must(w.admin.Forget(t.Context(), c)), "7 lost, 6 lost 3")
	c.DryRun = false
	if got := must(w.admin.Forget(t.Context(), c)); len(got.Damaged) > 0 || !slices.Equal(w.names(""), objects) {
		t.Errorf("damaged %v, objects %q; want none, and an unchanged store", got.Damaged, w.names(""))
	}
	w.lose(today-7, today-5)
	for range 2 { // The day is filled again. Its pinned version does not fail the collector.
		must(0, w.reopen(today-7))
		w.settle()
		w.record("b", (today - 7).Start())
		for range 3 {
			w.wait(15 * day)
			w.settle()
		}
	}
}

func TestDetach(t *testing.T) {
	w := archived(t)
	must(0, w.reopen(today-7))
	w.on("load done", "", func() { // The shards have a part of a day.
		objects := w.names("")
		wantPreview(t, must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{DryRun: true})),
			"10 lost 3, 9 lost 3, 8 lost 3, 7 lost 3, 6 lost 3")
		must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{}))
		if !slices.Equal(w.names(""), objects) {
			t.Error("the store has changed")
		}
	})
	w.lose(archive.DayMin, today-5)
	w.settle()
	if !w.record("b", (today - 9).Start()) {
		t.Error("days are closed without an archive")
	}
	restored := w.restored("second")
	restored.bounds = w.bounds
	restored.set(inbound.ArchiveRequest{URL: "/new", After: day, KeepLocal: day})
	if restored.settle(); len(restored.local) != 3 {
		t.Errorf("the shards have %v, want one day", restored.local)
	}
}

func TestDetachIsUndone(t *testing.T) {
	w := archived(t)
	must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{}))
	w.set(inbound.ArchiveRequest{URL: url})
	wantCode(t, w.passes(), "archive_overlaps")
	must(w.adopt(""))
	w.settle()
}

func TestDetachRevivesNothing(t *testing.T) {
	for _, overlaps := range []bool{true, false} {
		w := archived(t)
		if !overlaps {
			w.wait(9 * day)
			w.settle()
			w.wait(-9 * day)
		}
		must(w.remove("b", today-7, today))
		must(0, w.retain("9d"))
		for _, next := range []string{"/other", url} {
			must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{}))
			w.set(inbound.ArchiveRequest{URL: next})
		}
		if overlaps {
			wantCode(t, w.passes(), "archive_overlaps")
		} else {
			w.settle()
		}
		must(w.adopt(""))
		w.settle()
		if s := w.state(); len(s.Unpurged)+len(s.Deletions) > 0 {
			t.Errorf("%+v, want all deletions purged", s)
		}
	}
}

func TestDeletionsReachInactiveVersions(t *testing.T) {
	actions := map[string]func(w *world){
		"delete": func(w *world) {
			must(w.remove("a", today-9, today-3))
			must(w.remove("b", today-8, today-4))
		},
		"reopen": func(w *world) { must(0, w.reopen(today-8)); w.settle() },
		"expire": func(w *world) { must(0, w.retain("150h")); must(0, w.retain("0")) },
		"import": func(w *world) { w.record("b", (today - 7).Start()) },
		"start":  func(w *world) { w.set(inbound.ArchiveRequest{Start: true}); w.settle() },
		"fence":  func(w *world) { must(w.restored("second").adopt("")); w.settle() },
		"detach": func(w *world) { must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{})) },
		"other":  func(w *world) { w.set(inbound.ArchiveRequest{URL: "/other"}); must(0, w.passes()) },
		"set":    func(w *world) { w.set(inbound.ArchiveRequest{URL: url}) },
		"adopt":  func(w *world) { must(w.adopt("")) },
		"race": func(w *world) {
			w.on("create writers/", "", func() { must(w.remove("b", today-8, today)) })
			wantCode(w.t, errOf(w.adopt("")), "archive_changed")
		},
	}
	for _, script := range []string{
		"detach delete set adopt",
		"detach set delete adopt",
		"detach set race adopt",
		"detach set adopt delete",
		"detach other delete detach set adopt",
		"reopen delete detach set adopt",
		"reopen detach delete set adopt",
		"reopen delete import start detach set adopt",
		"reopen expire detach set adopt",
		"reopen expire import start detach set adopt",
		"fence expire reopen detach set adopt",
		"fence delete reopen detach set adopt",
	} {
		t.Run(script, func(t *testing.T) {
			w := archived(t)
			for action := range strings.FieldsSeq(script) {
				actions[action](w)
			}
			w.settle()
		})
	}
}

func TestDamagedLocalDayNeedsNoCommand(t *testing.T) {
	w := archived(t)
	delete(w.objects, w.objectsOf(today - 5)[1])
	verified := must(w.admin.Verify(t.Context(), archive.DayMin))
	for _, got := range []string{verified.Damaged[0].Reason, w.admin.FindDamaged()} {
		if strings.Contains(got, "forget") || !strings.Contains(got, "writes it again") {
			t.Errorf("%q, want that the day is written again", got)
		}
	}
	if w.settle(); w.admin.FindDamaged() != "" {
		t.Error("the day is still damaged")
	}
}
