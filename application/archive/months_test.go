package archive

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// WriteMonth stores one object, which has the versions.
func (w *world) WriteMonth(
	ctx context.Context,
	url string,
	days []archive.Version,
	attempt string,
) (archive.Month, error) {
	for _, v := range days {
		if _, _, err := w.samplesOf(url, v); err != nil {
			return archive.Month{}, err
		}
	}
	data := must(json.Marshal(days))
	m := archive.Month{
		Version: archive.Version{Day: days[0].Day.Month().First, Attempt: attempt, Checksum: checksum(data)},
		Last:    days[len(days)-1].Day, Bytes: int64(len(data)),
	}
	return m, objects{store{w, url}}.create(ctx, m.Prefix()+"days", data)
}

func (w *world) VerifyMonth(_ context.Context, url string, m archive.Month) error {
	return w.load(url, m.Prefix()+"days", m.Checksum, new([]archive.Version))
}

func (w *world) TakeMonthDamage(v archive.Version) bool { return v == w.badMonth }

func (w *world) monthlyObjects() []string { return w.names(w.state().URL + "/" + archive.MonthsPrefix) }

// checkMonthsAreCurrent checks that the state names no monthly files of other versions than its own.
func (w *world) checkMonthsAreCurrent() {
	w.t.Helper()
	s := w.state()
	for _, m := range s.Months {
		if m.Checksum != checksum(must(json.Marshal(s.Between(m.Day, m.Last+1)))) {
			w.t.Fatalf("%+v is outdated in %+v", m, s)
		}
	}
}

// checkMonths checks that the store has the monthly files that are due, and no others.
func (w *world) checkMonths() {
	w.t.Helper()
	w.checkMonthsAreCurrent()
	s := w.state()
	for _, m := range s.Months {
		if err := w.VerifyMonth(w.t.Context(), s.URL, m); err != nil {
			w.t.Error(err)
		}
	}
	for _, days := range archive.ByMonth(s.View().Versions) {
		if last := days[len(days)-1].Day; len(days) >= archive.MonthDaysMin && !s.HasMonthly(last) {
			w.t.Errorf("%s has no monthly files", last)
		}
	}
	if got := w.monthlyObjects(); len(got) != len(s.Months) {
		w.t.Errorf("the store has %q for %+v", got, s.Months)
	}
}

func TestMonthlyFilesAreReplaced(t *testing.T) {
	for name, change := range map[string]func(w *world, first archive.Day, object string){
		"deleted":  func(w *world, first archive.Day, _ string) { must(w.remove("a", first, first+1)) },
		"expired":  func(w *world, _ archive.Day, _ string) { must(0, w.retain("0,a=1h")) },
		"reopened": func(w *world, first archive.Day, _ string) { must(0, w.reopen(first+1)) },
		"forgotten": func(w *world, first archive.Day, _ string) {
			must(w.admin.Forget(t.Context(), inbound.ArchiveCommand{Days: archive.Days{First: first, Last: first}}))
			w.lose(first, first+1)
		},
		"missing": func(w *world, _ archive.Day, object string) {
			delete(w.objects, object)
			w.archiver = NewArchiver(w.config())
		},
		"verified": func(w *world, _ archive.Day, object string) {
			w.objects[object][0]++
			got := must(w.admin.Verify(t.Context(), archive.DayMin))
			if len(got.DiscardedMonths) != 1 || len(got.Damaged) > 0 {
				w.t.Errorf("%+v, want one month and no day", got)
			}
		},
		"queried on a follower": func(w *world, _ archive.Day, object string) {
			w.objects[object][0]++
			w.badMonth = w.state().Months[0].Version
			w.follower = true
			if w.settle(); len(w.failures) != 1 {
				w.t.Errorf("logged %v, want the month", w.failures)
			}
			w.follower = false
		},
		"damaged": func(w *world, _ archive.Day, object string) {
			w.objects[object][0]++
			w.now += collectEvery
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := archived(t)
			object := w.monthlyObjects()[0]
			change(w, w.state().Versions[0].Day, object)
			w.settle()
			w.checkMonths()
			if w.objects[object] != nil {
				t.Errorf("%s is left", object)
			}
		})
	}
}

func TestMonthlyFilesNeedIntactDays(t *testing.T) {
	w := withHistory(t)
	w.intercept = func(call string) error { // The days are archived, and no monthly file is.
		if strings.Contains(call, archive.MonthsPrefix) {
			return errInjected
		}
		return nil
	}
	_ = w.passes()
	first := w.state().Versions[0]
	object := w.objects[w.objectsOf(first.Day)[0]]
	object[0]++
	w.intercept = nil
	if err := w.passes(); err != nil || len(w.monthlyObjects()) > 0 || len(w.state().Damaged) != 1 {
		t.Fatalf(
			"got %v, %q and the damaged days %v, want only one of these",
			err,
			w.monthlyObjects(),
			w.state().Damaged,
		)
	}
	object[0]--
	must(0, w.archiver.check(t.Context(), w.state(), first))
	w.settle()
	if !w.state().HasMonthly(first.Day) {
		t.Error("the repaired day has no monthly files")
	}
}
