package archive

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
)

// scrubFor runs a new scrubber for some time, and returns it with the objects that it has read.
func (w *world) scrubFor(period, duration time.Duration, failing string) (s *Scrubber, read []string) {
	began := time.Now()
	c := w.config()
	c.Clock = stopwatch{elapsed: func() time.Duration { return time.Since(began) }}
	w.intercept = func(call string) error {
		if name, is := strings.CutPrefix(call, "verify "); is {
			if failing != "" && strings.Contains(name, failing) {
				return errInjected
			}
			read = append(read, name)
		}
		return nil
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), duration-time.Second)
	defer cancel()
	s = NewScrubber(c, period)
	must(0, s.Run(ctx))
	w.wait(duration)
	return s, read
}

func TestScrub(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const period, objects = 5 * time.Hour, 10 // of five dropped days
		w := archived(t)
		name := w.objectsOf(today - 8)[2]
		saved := w.objects[name]
		delete(w.objects, name)
		if _, read := w.scrubFor(0, period, ""); len(read) > 0 {
			t.Errorf("a scrub that is off has read %v", read)
		}
		_, read := w.scrubFor(period, 2*period, "")
		read = slices.DeleteFunc(read, func(name string) bool { return strings.Contains(name, (today - 8).String()) })
		if len(read) != 2*(objects-2) || !slices.Equal(w.state().Damaged, []archive.Day{today - 8}) {
			t.Errorf("two periods have read %v, and marked %v", read, w.state().Damaged)
		}

		w.objects[name] = saved
		for range 5 { // Each leader lasts for one day's slot.
			w.scrubFor(period, time.Hour, "")
		}
		if len(w.state().Damaged) > 0 {
			t.Errorf("%v stay marked", w.state().Damaged)
		}

		if s, read := w.scrubFor(period, period, (today - 9).String()); len(read) != objects-2 {
			t.Errorf("beside an unreadable day it has read %v; problem %q", read, s.FindFailing())
		}
		if s, _ := w.scrubFor(period, time.Hour, "day="); s.FindFailing() == "" || len(w.state().Damaged) > 0 {
			t.Errorf("without a store: problem %q, marked %v", s.FindFailing(), w.state().Damaged)
		}
	})
}

func TestMarkedDayIsCheckedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := archived(t)
		name := w.objectsOf(today - 8)[2]
		saved := w.objects[name]
		delete(w.objects, name)
		for _, marked := range []archive.Day{today - 8, today - 7} {
			v, _ := w.state().Version(marked)
			must(0, w.ChangeArchive(t.Context(), archive.Change{Checked: &archive.Checked{Version: v, Damaged: true}}))
		}
		if w.scrubFor(0, 2*time.Minute, "day="); len(w.state().Damaged) != 2 {
			t.Errorf("without a store, only %v stay marked", w.state().Damaged)
		}
		// A day has two objects. The sound one is read once, the other after 1, 2, 4, 8, 16 and 32 minutes.
		_, read := w.scrubFor(0, time.Hour, "")
		if len(read) != 2*(1+6) || !slices.Equal(w.state().Damaged, []archive.Day{today - 8}) {
			t.Errorf("an hour has read %v, and left %v marked", read, w.state().Damaged)
		}
		w.objects[name] = saved
		if w.scrubFor(0, 2*time.Minute, ""); len(w.state().Damaged) > 0 {
			t.Errorf("%v stay marked", w.state().Damaged)
		}
	})
}

// largeFiles says that each object takes ten minutes at the scrub's rate.
type largeFiles struct{ *world }

func (f largeFiles) Manifest(ctx context.Context, url string, v archive.Version) (archive.Manifest, error) {
	m, err := f.world.Manifest(ctx, url, v)
	for i := range m.Objects {
		m.Objects[i].Bytes = 600 * scrubBytesPerSecond
	}
	return m, err
}

func TestScrubKeepsItsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := archived(t)
		s := NewScrubber(w.config(), day)
		s.Files = largeFiles{w}
		began := time.Now()
		if err := s.pass(t.Context()); err != nil || time.Since(began) != 20*time.Minute {
			t.Errorf("%v after %v for two objects, want 20m", err, time.Since(began))
		}
	})
}
