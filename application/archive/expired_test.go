package archive

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// partlyRewritten returns a cluster whose reopened days have expired. It has imported a sample into the second of them
// and written that day; the others have no new version, and the last index has none.
func partlyRewritten(t *testing.T) *world {
	t.Helper()
	w := archived(t)
	must(0, w.reopen(today-8))
	w.settle()
	must(0, w.retain("108h"))
	must(0, w.retain("0"))
	w.settle()
	w.record("b", (today - 7).Start())
	w.set(inbound.ArchiveRequest{Start: true})
	must(w.archiver.repeat(t.Context(), w.state().Role, w.archiver.closeDays))
	must(w.archiver.write(t.Context(), w.state(), w.now))
	w.wantDays(today-6, today-8)
	return w
}

func (w *world) publish() { must(w.archiver.publish(w.t.Context(), w.state(), w.now)) }

// successor returns an empty cluster with this one's store, which lacks the last two days.
func (w *world) successor() *world {
	next := newWorld(w.t, "second")
	next.objects, next.want = w.objects, w.want
	next.lose(today-2, today)
	return next
}

func TestCutoffsOfPartlyRewrittenDays(t *testing.T) {
	actions := map[string]func(w *world){
		"publish": (*world).publish,
		"settle":  (*world).settle,
		"reopen":  func(w *world) { must(0, w.reopen(today-8)); w.settle() },
		"retain":  func(w *world) { must(0, w.retain("174h")) },
		"detach":  func(w *world) { must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{})) },
		"set":     func(w *world) { w.set(inbound.ArchiveRequest{URL: url}) },
		"adopt":   func(w *world) { must(w.adopt("")) },
	}
	for _, script := range []string{
		"detach set adopt",
		"publish detach set adopt",
		"reopen detach set adopt",
		"lose set adopt",
		"publish lose set adopt",
		"publish lose set settle adopt",
		"publish lose set settle retain adopt",
		"publish lose set settle reopen detach set adopt",
		"reopen retain publish lose set",
	} {
		t.Run(script, func(t *testing.T) {
			w := partlyRewritten(t)
			for action := range strings.FieldsSeq(script) {
				if action == "lose" {
					w = w.successor()
				} else {
					actions[action](w)
				}
			}
			w.settle()
		})
	}
}

func TestAdoptionSeesExpiryInReopenedDays(t *testing.T) {
	first := archived(t)
	must(0, first.reopen(today-10))
	first.settle()
	w := first.restored("second")
	must(0, first.retain("228h"))
	first.settle()
	w.wantAdoption("10 differs 1 3")
}

func TestDetachAbandonsTheRunningAttempt(t *testing.T) {
	w := archived(t)
	must(0, w.reopen(today-3))
	w.settle()
	must(w.remove("b", today-3, today-2))
	w.settle()
	w.record("b", (today - 3).Start())
	w.record("b", (today-3).Start()+1)
	w.set(inbound.ArchiveRequest{Start: true})
	w.on("create day="+(today-3).String(), "", func() { must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{})) })
	_ = w.passes() // The commit is rejected.
	w.set(inbound.ArchiveRequest{URL: url})
	w.wantAdoption("10 taken_over 3, 9 taken_over 3, 8 taken_over 3, 7 taken_over 3, 6 taken_over 3, 3 differs 2 4")
	must(w.adopt(inbound.ClusterSide))
	w.settle()
}
