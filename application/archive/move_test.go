package archive

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func (w *world) copyStore() {
	for _, name := range w.names(url) {
		w.objects["/copy"+strings.TrimPrefix(name, url)] = w.objects[name]
	}
}

func (w *world) moveToCopy() error {
	return errOf(w.admin.Set(w.t.Context(), inbound.ArchiveRequest{URL: "/copy"}))
}

func TestMoveChecksTheCopy(t *testing.T) {
	const rejected = "archive_unrecognized"
	var current, pinned string // objects
	f := func(want string, spoil func(*world)) {
		t.Helper()
		w := archived(t)
		pinned = strings.TrimPrefix(w.objectsOf(today - 10)[1], url)
		current = strings.TrimPrefix(w.objectsOf(today - 9)[1], url)
		w.objects[url+"/pins/backup"] = must(archive.Index{State: w.state()}.Encode())
		must(w.remove("a", today-10, today-9))
		w.settle()
		w.copyStore()
		spoil(w)
		if err := w.moveToCopy(); want != "" {
			wantCode(t, err, want)
		} else if err != nil || w.state().URL != "/copy" {
			t.Errorf("%v, want a move", err)
		}
	}
	f("", func(*world) {})
	f(errInjected.Code(), func(w *world) { w.fail("all nodes") })
	f(errInjected.Code(), func(w *world) { w.fail("conditions") })
	f(errInjected.Code(), func(w *world) { w.fail("verify") })
	f(rejected, func(w *world) { w.objects["/copy"+current] = make([]byte, len(w.objects[url+current])) })
	f(rejected, func(w *world) { delete(w.objects, "/copy/pins/backup") })
	f(rejected, func(w *world) { delete(w.objects, "/copy"+pinned) })
	f(rejected, func(w *world) { // A day is marked, although the old store has it.
		checked := archive.Checked{Version: w.state().Versions[1], Damaged: true}
		must(0, w.ChangeArchive(t.Context(), archive.Change{Checked: &checked}))
		delete(w.objects, "/copy"+current)
	})
	f("", func(w *world) {
		delete(w.objects, "/copy"+pinned)
		delete(w.objects, url+pinned)
	})
	f("", func(w *world) {
		maps.DeleteFunc(w.objects, func(name string, _ []byte) bool { return strings.HasPrefix(name, url) })
	})
}

func TestReaderMovesWithoutWriting(t *testing.T) {
	w := archived(t).restored("second")
	w.copyStore()
	w.fail("all nodes")
	wantCode(t, w.moveToCopy(), errInjected.Code())
	w.fail("create")
	if err := w.moveToCopy(); err != nil {
		t.Error(err)
	}
}

// stopwatch is a clock that a test advances.
type stopwatch struct {
	outbound.Clock
	elapsed func() time.Duration
}

func (s stopwatch) Monotonic() time.Duration { return s.elapsed() }

func TestLongMoveContinues(t *testing.T) {
	w := archived(t)
	w.copyStore()
	verified := 0
	w.admin.Clock = stopwatch{elapsed: func() time.Duration { return time.Duration(verified) * 2 * time.Minute }}
	w.intercept = func(call string) error {
		if call == "verify" {
			verified++
		}
		return nil
	}
	wantCode(t, w.moveToCopy(), "archive_move_unfinished")
	wantCode(t, w.moveToCopy(), "archive_move_unfinished")
	if err := w.moveToCopy(); err != nil || verified != len(w.state().Versions) {
		t.Errorf("%v after %d verifications, want one for each day", err, verified)
	}
}

func TestOlderCopyReplacesALostStore(t *testing.T) {
	w := archived(t)
	w.copyStore()
	must(w.remove("a", today-10, today-9))
	w.wait(day)
	w.settle()
	maps.DeleteFunc(w.objects, func(name string, _ []byte) bool { return strings.HasPrefix(name, url) })
	if err := w.moveToCopy(); err == nil || !strings.Contains(err.Error(), olderCopyAdvice) {
		t.Fatalf("%v, want the way out", err)
	}
	must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{}))
	must(0, w.moveToCopy())
	must(w.adopt(""))
	must(w.remove("a", today-10, today-9))
	w.settle()
}
