package archive

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestAdoptionTakesOverDays(t *testing.T) {
	first := archived(t)
	w := first.restored("second")
	for d := today; d < today+3; d++ {
		first.record("b", d.Start())
		first.record("c", d.Start())
	}
	first.wait(5 * day)
	first.settle()
	must(first.remove("b", today, today+2))
	must(first.remove("c", today, today+1))
	must(first.archiver.publish(t.Context(), first.state(), first.now)) // It is lost before the rewrite.

	w.now, w.want = first.now, first.want
	wantPreview(t, must(w.admin.Adopt(t.Context(), inbound.ArchiveCommand{DryRun: true})),
		"0 taken_over 2, -1 taken_over 2, -2 taken_over 2")
	must(w.adopt(""))
	wantCode(t, w.reopen(today), "archive_taking_over")
	w.on("create day=", "", func() { must(w.remove("b", today+2, today+3)) })
	w.settle()
	for _, name := range w.names(url + "/pins/") {
		delete(w.objects, name)
	}
	for range 2 {
		w.wait(15 * day)
		w.settle()
	}
}

func TestAdoptionAsks(t *testing.T) {
	for _, keep := range []inbound.ArchiveSide{inbound.ClusterSide, inbound.StoreSide} {
		first := archived(t)
		w := first.restored("second")
		must(first.remove("a", today-9, today-8))
		first.record("late", (today - 1).Start())
		w.record("other", (today - 1).Start()) // The counts are equal.
		first.wait(2 * day)
		first.settle()
		wantPreview(t, must(w.admin.Adopt(t.Context(), inbound.ArchiveCommand{DryRun: true})),
			"9 differs 1 3, 1 differs 4 4")
		wantCode(t, errOf(w.adopt("")), "archive_days_differ")
		if first.settle(); first.state().Role != archive.Writer {
			t.Fatal("a rejected adoption has fenced the writer")
		}
		both := slices.Concat(w.want, first.want)
		if keep == inbound.StoreSide {
			w.want = first.want
		}
		must(w.adopt(keep))
		for range 4 {
			w.settle()
			w.wait(15 * day)
		}
		for _, versions := range must(objects{store{w, url}}.kept(t.Context(), w.state())) {
			for _, v := range versions {
				stored, _, _ := w.samplesOf(url, v)
				both = slices.DeleteFunc(both, func(s sample) bool { return slices.Contains(stored, s) })
			}
		}
		if len(both) > 0 {
			t.Errorf("keep %s: the store has lost %v", keep, both)
		}
	}
}

func TestAdoptionWithDamagedDays(t *testing.T) {
	first := archived(t)
	w := first.restored("second")
	first.record("b", today.Start())
	first.record("b", (today + 1).Start())
	first.wait(4 * day)
	first.settle()
	name := w.objectsOf(today)[0]
	manifest := w.objects[name]
	delete(w.objects, name)
	delete(w.objects, w.objectsOf(today + 1)[1])
	wantPreview(t, must(w.admin.Adopt(t.Context(), inbound.ArchiveCommand{DryRun: true})),
		"0 taken_over, -1 taken_over 1")
	must(w.adopt(""))
	wantCode(t, w.passes(), "archive_object_damaged")
	if got := w.admin.FindFailing(); !strings.Contains(got, "archive forget "+today.String()) {
		t.Errorf("problem %q, want the way out", got)
	}
	w.objects[name], w.want = manifest, first.want
	w.lose(today+1, today+2)
	wantCode(t, w.passes(), "archive_object_damaged")
	if got := w.admin.FindFailing(); !strings.Contains(got, "archive forget "+(today+1).String()) {
		t.Errorf("problem %q, want the next damaged day", got)
	}
	must(w.admin.Forget(t.Context(), inbound.ArchiveCommand{Days: archive.Days{First: today + 1, Last: today + 1}}))
	w.settle()
}

func TestAdoptionRecreatesBookkeeping(t *testing.T) {
	for _, content := range [][]byte{nil, []byte("{")} {
		w := archived(t)
		indexes := w.names(url + "/index/")
		for _, name := range append(w.names(url+"/writers/"), indexes[len(indexes)-1]) {
			if w.objects[name] = content; content == nil {
				delete(w.objects, name)
			}
		}
		w.wait(day)
		wantCode(t, w.passes(), "archive_unrecognized")
		if got := w.admin.FindFailing(); !strings.Contains(got, "archive adopt") {
			t.Errorf("problem %q, want the way out", got)
		}
		must(w.adopt(""))
		w.settle()
		w.wantDays(today-1, today-4)
	}
}

func TestAdoptionFindsDaysWithoutIndex(t *testing.T) {
	for _, losesAll := range []bool{true, false} {
		first := archived(t)
		w := first.restored("second")
		earlier := w.names(url + "/index/")
		first.record("b", today.Start())
		first.record("c", today.Start())
		first.wait(5 * day)
		first.settle()
		must(first.remove("c", today, today+1)) // The day gets a second version.
		first.settle()
		for _, name := range w.names(url + "/index/") {
			if losesAll || !slices.Contains(earlier, name) {
				delete(w.objects, name)
			}
		}
		w.now, w.want = first.now, first.want
		wantPreview(t, must(w.admin.Adopt(t.Context(), inbound.ArchiveCommand{DryRun: true})), "0 taken_over 1")
		must(w.adopt(""))
		for range 3 {
			w.settle()
			w.wait(15 * day)
		}
	}
}

func TestAdoptionFindsVersionsAfterTheLastIndex(t *testing.T) {
	for _, indexIsOpen := range []bool{false, true} {
		first := archived(t)
		w := first.restored("second")
		surviving := w.names(url + "/index/")
		must(0, first.reopen(today-12))
		first.settle()
		must(first.remove("a", today-7, today-6))
		if first.settle(); indexIsOpen {
			surviving = w.names(url + "/index/")
		}
		first.record("a", (today - 7).Start())
		first.record("b", (today - 12).Start())
		first.set(inbound.ArchiveRequest{Start: true})
		first.settle()
		for _, name := range w.names(url + "/index/")[len(surviving):] {
			delete(w.objects, name)
		}
		damaged, _ := first.state().Version(today - 9) // The indexed version of this day still counts.
		delete(w.objects, url+"/"+manifestName(damaged)+"-a")
		wantPreview(t, must(w.admin.Adopt(t.Context(), inbound.ArchiveCommand{DryRun: true})),
			"12 taken_over 1, 7 differs 2 3")
		w.want = first.want
		must(w.adopt(inbound.StoreSide))
		w.settle()
	}
}

func TestAttachmentFindsDaysWithoutIndex(t *testing.T) {
	for _, isNew := range []bool{true, false} {
		w := archived(t)
		must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{}))
		for _, name := range w.names(url + "/index/") {
			delete(w.objects, name)
		}
		if isNew {
			first := w
			w = newWorld(t, "second")
			w.objects, w.want = first.objects, first.want
			w.lose(today-2, today)
		}
		w.set(inbound.ArchiveRequest{URL: url})
		if isNew {
			w.settle()
		} else {
			wantCode(t, w.passes(), "archive_overlaps")
		}
		must(w.adopt(""))
		for range 3 {
			w.settle()
			w.wait(15 * day)
		}
	}
}

func TestAdoptionTakesOverEarlierDays(t *testing.T) {
	first := archived(t)
	w := first.restored("second")
	must(0, first.reopen(today-12))
	first.settle()
	first.record("b", (today - 12).Start())
	first.set(inbound.ArchiveRequest{Start: true})
	first.settle()
	for range first.state().Step { // The restored cluster's own steps say nothing about the writer's.
		must(0, w.reopen(today-3))
	}
	w.want = first.want
	wantPreview(t, must(w.admin.Adopt(t.Context(), inbound.ArchiveCommand{DryRun: true})), "12 taken_over 1")
	must(w.adopt(inbound.ClusterSide))
	w.settle()
}

func TestAdoptionKeepsOwnDayOverUnreadable(t *testing.T) {
	first := archived(t)
	w := first.restored("second")
	first.wait(2 * day)
	first.settle()
	delete(w.objects, w.objectsOf(today - 1)[0])
	wantPreview(t, must(w.admin.Adopt(t.Context(), inbound.ArchiveCommand{DryRun: true})), "1 unreadable")
	must(w.adopt(inbound.StoreSide))
	w.settle()
}

func TestAdoptionKeepsWhatWasImportedAgain(t *testing.T) {
	first := archived(t)
	must(first.remove("b", today-10, today-6))
	must(0, first.retain("9d"))
	w := first.restored("second")
	must(0, first.retain("0"))
	first.settle()
	must(0, first.reopen(today-12))
	first.settle()
	first.record("b", (today - 12).Start())
	first.record("b", (today - 7).Start())
	first.set(inbound.ArchiveRequest{Start: true})
	first.settle()
	w.want = first.want
	must(w.adopt(inbound.StoreSide))
	w.settle()
}

func TestAdoptionKeepsEqualDaysArchived(t *testing.T) {
	w := archived(t)
	written := w.state().Written
	must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{}))
	w.set(inbound.ArchiveRequest{URL: url, After: 30 * day})
	must(w.adopt(""))
	w.settle()
	w.wantDays(written, today-5)
}

func TestForgetSkipsOnlyTheStoresVersion(t *testing.T) {
	first := archived(t)
	w := first.restored("second")
	first.wait(2 * day)
	first.settle()
	delete(w.objects, w.objectsOf(today - 1)[1])
	must(w.adopt(inbound.StoreSide))
	wantCode(t, w.passes(), "archive_object_damaged")
	days := archive.Days{First: today - 1, Last: today - 1}
	wantPreview(t, must(w.admin.Forget(t.Context(), inbound.ArchiveCommand{Days: days, DryRun: true})),
		"1 unreadable 3")
	must(w.admin.Forget(t.Context(), inbound.ArchiveCommand{Days: days}))
	if got := w.admin.FindFailing(); got != "" {
		t.Errorf("problem %q, want none", got)
	}
	w.settle()
}

func TestAdoptionIgnoresAbandonedAttempts(t *testing.T) {
	for name, hide := range map[string]func(*world){
		"expired": func(w *world) {
			must(0, w.retain("1h"))
			must(0, w.retain("0"))
		},
		"deleted": func(w *world) { must(w.remove("c", today, today+1)) },
		"reopened and deleted": func(w *world) {
			w.fail("create") // so no index is published after the attempt
			must(0, w.reopen(today))
			if _ = w.passes(); w.state().Closed > today {
				w.t.Fatalf("want an open day: %+v", w.state())
			}
			must(w.remove("c", today, today+1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			first := archived(t)
			first.record("c", today.Start())
			first.wait(2 * day)
			first.settle()
			first.wait(day)
			first.on("create day="+today.String(), ".json done", func() { first.fail("verify") })
			if first.passes() == nil || first.state().Written > today || len(first.objectsOf(today)) == 0 {
				t.Fatalf("want a day that is written but not committed: %+v", first.state())
			}
			hide(first)
			w := first.restored("second")
			must(w.adopt(""))
			w.settle()
		})
	}
}
