package archive

import (
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// atRest is archived with an archiver for which no further day becomes due.
func atRest(t *testing.T) *world {
	t.Helper()
	w := archived(t)
	w.set(inbound.ArchiveRequest{After: 36500 * day, KeepLocal: 36500 * day})
	w.settle()
	return w
}

// adoptElsewhere does to the store what another cluster's adoption does.
func (w *world) adoptElsewhere() {
	w.objects[url+"/writers/0000000002.json"] = []byte(`{"cluster_id":"other"}`)
}

func TestFencedCollectorDeletesNothing(t *testing.T) {
	w := atRest(t)
	must(w.remove("a", today-10, today-9))
	w.settle()
	before := w.objectsOf(today - 10)
	w.wait(15 * day)
	w.on("manifest", "", w.adoptElsewhere) // The collector has chosen its candidates.
	w.settle()
	if got := w.objectsOf(today - 10); !slices.Equal(got, before) || w.state().Role != archive.Fenced {
		t.Errorf("as %s the cluster has left %v, want %v", w.state().Role, got, before)
	}
}

func TestGraceOfTheFirstVersionAfterTheHorizon(t *testing.T) {
	w := atRest(t)
	w.wait(10 * day)
	must(w.remove("a", today-10, today-9, metric.Tag{Key: "host", Value: "1"}))
	w.settle()
	replaced := w.state().Versions[0]
	must(w.remove("a", today-10, today-9))
	w.settle()
	w.wait(13 * day)
	w.settle()
	if err := w.Verify(t.Context(), url, replaced); err != nil {
		t.Errorf("13 days after it was replaced: %v", err)
	}
	w.wait(2 * day)
	w.settle()
	wantCode(t, w.Verify(t.Context(), url, replaced), "archive_object_damaged")
}

func TestOwedPins(t *testing.T) {
	w := atRest(t)
	owe := func(name string) {
		owed := archive.OwedPins{Names: []string{name}, Versions: w.state().Versions}
		must(0, w.ChangeArchive(t.Context(), archive.Change{Owe: &owed}))
	}
	owe("pins/first")
	restored := w.restored("second")
	w.fail("create pins/")
	must(w.remove("a", today-10, today))
	for range 2 {
		wantCode(t, w.passes(), errInjected.Code())
		w.wait(15 * day)
	}
	restored.checkVisible()
	if w.admin.FindOwed() == "" || restored.admin.FindOwed() != "" {
		t.Errorf("problems %q and %q, want only the writer's", w.admin.FindOwed(), restored.admin.FindOwed())
	}
	w.intercept = nil
	w.settle()
	restored.checkVisible()

	owe("pins/second")
	w.adoptElsewhere()
	w.settle()
	if w.admin.FindOwed() != "" || w.objects[url+"/pins/second"] == nil {
		t.Errorf("a fenced cluster owes %v", w.state().Owed)
	}
}

func TestPinOfALostVersionStopsNoCollection(t *testing.T) {
	w := atRest(t)
	lost := archive.OwedPins{Versions: []archive.Version{{Day: today - 10, Attempt: "lost"}}}
	w.objects[url+"/pins/old"] = must(lost.Index().Encode())
	must(w.remove("a", today-10, today-8))
	w.settle()
	w.wait(15 * day)
	w.settle()
	if spared, other := w.objectsOf(today-10), w.objectsOf(today-9); len(spared) != 4 || len(other) != 2 {
		t.Errorf("%v and %v are left, want 4 and 2", spared, other)
	}
}
