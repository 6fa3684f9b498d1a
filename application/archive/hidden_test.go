package archive

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func (w *world) wantAdoption(preview string) {
	w.t.Helper()
	wantPreview(w.t, must(w.admin.Adopt(w.t.Context(), inbound.ArchiveCommand{DryRun: true})), preview)
}

func TestAdoptionShowsPurges(t *testing.T) {
	w := archived(t).restored("second")
	must(0, w.retain("204h"))
	must(0, w.retain("0"))
	must(w.remove("b", today-7, today-6))
	must(w.remove("a", today-10, today, metric.Tag{Key: "host", Value: "none"}))
	w.wantAdoption("10 purged 3 0, 9 purged 3 1, 7 purged 3 2")
	must(w.adopt(""))
	w.settle()
}

func TestAdoptionShowsPurgesAfterDetach(t *testing.T) {
	w := archived(t)
	must(w.admin.Forget(t.Context(), inbound.ArchiveCommand{Days: archive.Days{First: today - 9, Last: today - 7}}))
	must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{}))
	must(w.remove("b", today-4, today-3))
	must(0, w.retain("9d"))
	w.set(inbound.ArchiveRequest{URL: url})
	w.wantAdoption("10 taken_over 3, 10 purged 3 0, 9 purged 3 0, 8 purged 3 0, 7 purged 3 0, 6 taken_over 3, " +
		"4 purged 3 2")
}

func TestAdoptionSeesTheWritersDeletions(t *testing.T) {
	for _, keep := range []inbound.ArchiveSide{inbound.ClusterSide, inbound.StoreSide} {
		for _, reopens := range []bool{false, true} {
			first := archived(t)
			w := first.restored("second")
			want := "9 differs 0 3, 4 differs 0 3, 2 differs 0 3"
			for _, d := range []archive.Day{today - 9, today - 4, today - 2} {
				must(first.remove("a", d, d+1))
				must(first.remove("b", d, d+1))
			}
			first.wait(2 * day)
			first.settle()
			if reopens {
				must(0, first.reopen(today-10))
				first.settle()
				must(first.remove("b", today-10, today-9))
				first.settle()
				want = "10 differs 2 3, " + want
			}
			w.wantAdoption(want)
			wantCode(t, errOf(w.adopt("")), "archive_days_differ")
			if keep == inbound.StoreSide {
				w.want = first.want
			}
			must(w.adopt(keep))
			for range 3 {
				w.settle()
				w.wait(15 * day)
			}
		}
	}
}

func TestAdoptionIgnoresWhatBothHide(t *testing.T) {
	first := archived(t)
	must(first.remove("b", today-7, today-6))
	w := first.restored("second")
	must(0, first.retain("204h"))
	must(0, w.retain("204h"))
	must(first.archiver.publish(t.Context(), first.state(), first.now))
	w.wantAdoption("")
	first.settle()
	w.wantAdoption("")
}

func TestForgottenDaysStayForgotten(t *testing.T) {
	for _, age := range []int{0, 9} { // The cluster returns with days that overlap the store's, or as a reader.
		w := archived(t)
		for range age {
			w.wait(day)
		}
		w.settle()
		must(w.admin.Forget(t.Context(), inbound.ArchiveCommand{Days: archive.Days{First: today - 8, Last: today - 8}}))
		w.lose(today-8, today-7)
		must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{}))
		w.set(inbound.ArchiveRequest{URL: url})
		_ = w.passes()
		must(w.adopt(inbound.ClusterSide))
		w.settle()
	}
}

func TestDeletionOfUnseenMetric(t *testing.T) {
	w := withHistory(t)
	w.record("old", (today - 9).Start())
	w.settle()
	must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{}))
	wantCode(t, errOf(w.remove("old", today, today+1)), "metric_not_found")
	if reply, err := w.remove("old", today-10, today); err != nil || reply.Counted {
		t.Errorf("%+v, %v; want success without a count", reply, err)
	}
	w.set(inbound.ArchiveRequest{URL: url})
	must(w.adopt(""))
	w.settle()
}
