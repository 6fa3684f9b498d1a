package archive

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// wantPreview compares the affected days, each as its age, effect and counts.
func wantPreview(t *testing.T, o inbound.ArchiveOutcome, want string) {
	t.Helper()
	var days []string
	for _, d := range o.Affected {
		text := fmt.Appendf(nil, "%d %s", today-d.Day, d.Effect)
		for _, n := range []*int64{d.StoreSamples, d.ClusterSamples} {
			if n != nil {
				text = fmt.Append(text, " ", *n)
			}
		}
		days = append(days, string(text))
	}
	if got := strings.Join(days, ", "); got != want {
		t.Errorf("preview %q, want %q", got, want)
	}
}

func TestDeletedMetricIsImportedAgain(t *testing.T) {
	w := archived(t)
	w.late = nil
	must(w.remove("b", today-20, today))
	deletion := w.late[0]
	dryRun := inbound.ArchiveCommand{Days: archive.Days{First: today - 7}, DryRun: true}
	wantPreview(t, must(w.admin.Reopen(t.Context(), dryRun)), "7 loaded 3, 6 loaded 3")
	must(0, w.reopen(today-7))
	w.intercept = func(string) error { w.checkVisible(); return nil }
	w.settle()
	if !w.record("b", (today-7).Start()) || w.record("b", (today-7).Start()-1) {
		t.Fatalf("other days than the named ones are open: %+v", w.state())
	}
	w.wait(2 * day)
	w.settle()
	w.wantDays(today, today-3)
	wantCode(t, w.cluster.ChangeArchive(deletion), "archive_reopened")
}

func TestInterruptedLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, cancels := range []bool{false, true} {
			w := archived(t)
			local := len(w.local)
			must(0, w.reopen(today-30))
			w.fail("load done")
			wantCode(t, w.passes(), errInjected.Code())
			w.checkVisible()
			if got := w.admin.FindFailing(); !strings.Contains(got, "--start") {
				t.Errorf("problem %q, want the way out", got)
			}
			w.intercept = nil
			if cancels {
				w.set(inbound.ArchiveRequest{Start: true})
			} else {
				local = len(w.want)
			}
			if w.settle(); len(w.local) != local {
				t.Errorf("the shards have %d samples, want %d", len(w.local), local)
			}
		}
	})
}

func TestLargeDayIsLoadedInBatches(t *testing.T) {
	w := withHistory(t)
	for i := range 40 {
		w.record(fmt.Sprintf("wide{n=%q}", strings.Repeat("x", 1+i)), (today - 6).Start())
	}
	w.settle()
	w.archiver.loadBytes = 100
	must(0, w.reopen(today-6))
	loads := 0
	w.intercept = func(call string) error {
		if call == "load" {
			loads++
		}
		return nil
	}
	if w.settle(); loads < 10 {
		t.Errorf("%d batches, want many", loads)
	}
}

func TestDeletionWhileItsDayIsLoaded(t *testing.T) {
	w := archived(t)
	must(0, w.reopen(today-6))
	w.on("load done", "", func() { must(w.remove("a", today-6, today)) })
	w.settle()
	w.wantDays(today-6, today-6)

	must(0, w.reopen(today-8))
	w.on("delete done", "", func() { must(0, w.passes()) })
	wantCode(t, errOf(w.remove("b", today-8, today)), "archive_reopened")
	must(w.remove("b", today-8, today))
	w.settle()
}

func TestReopenedDaysStayInTheStore(t *testing.T) {
	first := archived(t)
	must(0, first.reopen(today-8))
	first.set(inbound.ArchiveRequest{After: 100 * day, KeepLocal: 100 * day})
	for range 3 {
		first.settle()
		must(first.remove("b", today-7, today-5))
		first.wait(15 * day)
	}
	w := newWorld(t, "second")
	w.objects, w.want = first.objects, first.want
	w.lose(today-2, today)
	w.set(inbound.ArchiveRequest{URL: url})
	w.settle()
}

func TestReaderLeavesWithAllDays(t *testing.T) {
	w := archived(t).restored("second")
	must(0, w.reopen(archive.DayMin))
	w.settle()
	must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{}))
	w.settle()
}

func TestReopeningNeedsAnArchive(t *testing.T) {
	w := newWorld(t, "first")
	wantCode(t, w.reopen(today), "no_archive")
}

func TestReopeningAnOpenDayHoldsOnlyIfItIsDue(t *testing.T) {
	w := archived(t)
	must(0, w.reopen(today-2))
	w.settle()
	w.wait(day)
	w.settle()
	w.wantDays(today-1, today-4)

	w.wait(day)
	must(0, w.reopen(today-1))
	if w.settle(); !w.record("b", (today - 1).Start()) {
		t.Error("the day was closed just after it was reopened")
	}
}

func TestLocalDaysReopenWhileTheStoreHangs(t *testing.T) {
	w := archived(t)
	must(w.remove("b", today-10, today))
	imported := false
	w.on("list done", "", func() { // The archiver's first call of the store has not returned.
		must(0, w.reopen(today-5))
		imported = w.state().Closing == today-5 && w.record("b", (today-5).Start())
	})
	if w.settle(); !imported {
		t.Error("the days stayed closed")
	}
	w.set(inbound.ArchiveRequest{Start: true})
	w.wait(9 * day)
	w.settle()
}

func TestArchiverOvertakesReopening(t *testing.T) {
	for _, call := range []string{"change done", "bound"} {
		w := archived(t)
		w.on(call, "", w.settle)
		if err := w.reopen(today - 5); err != nil || !w.record("b", (today-5).Start()) {
			t.Errorf("at %s: %v, %+v; want open days", call, err, w.state())
		}
	}
}

func TestTooManyDeletionsInReopenedDays(t *testing.T) {
	w := archived(t)
	must(0, w.reopen(today-7))
	w.settle()
	filler := archive.Deletion{Range: calendar.AllTime()}
	for i := range archive.DeletionsBytesMax / 100 {
		filler.Metrics = append(filler.Metrics, must(metric.New(fmt.Sprintf("m%099d", i))))
	}
	fill := archive.Change{DeleteInactive: &filler, Required: true, Rewinds: w.state().Rewinds}
	must(0, w.cluster.ChangeArchive(fill))
	wantCode(t, errOf(w.remove("b", today-7, today)), "archive_backlog")
	w.checkVisible()

	w.wait(2 * day)
	w.settle()
	if reply := must(w.remove("b", today-7, today)); reply.Samples == 0 {
		t.Error("nothing was left to delete")
	}
	w.checkVisible()
}
