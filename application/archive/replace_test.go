package archive

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestFewerSamplesReplaceNoDay(t *testing.T) {
	const short = today - 5
	for name, cause := range map[string]func(*world){
		"due": func(*world) {},
		"damaged": func(w *world) {
			v, _ := w.state().Version(short)
			must(0, w.ChangeArchive(t.Context(), archive.Change{Checked: &archive.Checked{Version: v, Damaged: true}}))
		},
		"reopened and empty": func(w *world) {
			must(0, w.reopen(short))
			w.local = slices.DeleteFunc(w.local, func(s sample) bool { return archive.DayOf(s.At) == short })
		},
		"reopened": func(w *world) {
			must(0, w.reopen(short))
			w.local = append(w.local, sample{`a{host="3"}`, short.Start(), 1}) // so that the counts are equal
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := archived(t)
			whole, _ := w.state().Version(short)
			w.local = slices.DeleteFunc(w.local, func(s sample) bool { return s.At == short.Start() })
			cause(w)
			w.wait(3 * day)
			wantCode(t, w.passes(), "archive_differs")
			got, _ := w.state().WithFormer().Version(short)
			if problem := w.admin.FindFailing(); got != whole || !strings.Contains(problem, short.String()) {
				t.Fatalf("the version is %v, want %v; the problem is %q", got, whole, problem)
			}

			must(w.admin.Detach(t.Context(), inbound.ArchiveCommand{}))
			w.set(inbound.ArchiveRequest{URL: url})
			must(w.adopt(inbound.StoreSide))
			w.settle()
		})
	}
}

func TestCorrectionExplainsFewerSamples(t *testing.T) {
	w := withHistory(t)
	w.record("b", (today-5).Start()+5) // a tie
	tie := w.local[len(w.local)-1]
	w.settle()
	must(0, w.reopen(today-5))
	w.local = slices.DeleteFunc(w.local, func(s sample) bool { return s == tie })
	w.want = w.visible()
	w.wait(3 * day)
	w.settle()
	w.wantDays(today+1, today-2)
}
