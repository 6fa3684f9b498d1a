package monitoring_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// schedule reports whether a series has a sample at a second since the start of a test.
type schedule func(second int) bool

func every(interval int) schedule { return func(second int) bool { return second%interval == 0 } }

func never(int) bool { return false }

func (s schedule) then(at int, next schedule) schedule {
	return func(second int) bool { return (second < at && s(second)) || (second >= at && next(second)) }
}

// rangeWorld is the counter, clock, timer and observer of a RangeWatch. It has one series, and its expressions are
// lists of ranges.
type rangeWorld struct {
	watch     *monitoring.RangeWatch
	start     time.Time
	hasSample schedule

	failing, clockOffset  atomic.Int64 // durations: the range whose queries fail, and the error of the clock
	secondsRead, failures atomic.Int64
	lacksMemory           atomic.Bool // for more than one window
}

func (w *rangeWorld) Now() time.Time { return time.Now().Add(time.Duration(w.clockOffset.Load())) }

func (*rangeWorld) Monotonic() time.Duration               { return 0 }
func (*rangeWorld) After(d time.Duration) <-chan time.Time { return time.After(d) }
func (*rangeWorld) String() string                         { return `{host="a"}` }
func (w *rangeWorld) TaskFailed(string, error)             { w.failures.Add(1) }

func (*rangeWorld) ChangeRanges(expression string) (ranges []rule.ChangeRange) {
	for text := range strings.FieldsSeq(expression) {
		length, _ := time.ParseDuration(text)
		ranges = append(ranges, rule.ChangeRange{Selector: "x[" + text + "]", Length: length})
	}
	return ranges
}

func (w *rangeWorld) CountSamples(
	ctx context.Context, r rule.ChangeRange, first, last time.Time, use func(rule.SeriesWindows),
) error {
	if r.Length == time.Duration(w.failing.Load()) {
		<-ctx.Done()
		return errors.New("no quorum")
	}
	if w.lacksMemory.Load() && last.After(first) {
		return errors.New("too large")
	}
	series := rule.SeriesWindows{Labels: w}
	for end := first; !end.After(last); end = end.Add(r.Length) {
		window := rule.Window{End: end}
		for age := range int(r.Length.Seconds()) {
			w.secondsRead.Add(1)
			if w.hasSample(int(end.Sub(w.start).Seconds()) - age) {
				window.Samples++
			}
		}
		if window.Samples > 0 {
			series.Windows = append(series.Windows, window)
		}
	}
	if len(series.Windows) > 0 {
		use(series)
	}
	return nil
}

func (w *rangeWorld) setRule(expression string) {
	group := rule.Group{File: "f", Name: "g", Rules: []rule.Rule{{Alert: "A", Expression: expression}}}
	w.watch.Registry.Set("files", []rule.Group{group})
	synctest.Wait()
}

// reports returns a character for each of the next periods: ! if it begins with a problem.
func (w *rangeWorld) reports(periods int, period time.Duration) string {
	marks := []byte(strings.Repeat(".", periods))
	for i := range marks {
		if w.watch.Count() > 0 {
			marks[i] = '!'
		}
		<-time.After(period)
		synctest.Wait()
	}
	return string(marks)
}

func watchRanges(t *testing.T, expression string, s schedule) *rangeWorld {
	t.Helper()
	w := &rangeWorld{start: time.Now(), hasSample: s}
	w.watch = &monitoring.RangeWatch{Registry: rules.NewRegistry(), Counter: w, Clock: w, Timer: w, Observer: w}
	go func() { _ = w.watch.Run(t.Context()) }()
	w.setRule(expression)
	return w
}

func TestSparseSeriesAreReported(t *testing.T) {
	f := func(name, length string, s schedule, period time.Duration, want string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			if got := watchRanges(t, length, s).reports(len(want), period); got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		})
	}
	const quiet, always = "............", "!!!!!!!!!!!!"
	f("fast", "1m", every(15), time.Minute, quiet)
	f("just enough", "1m", every(30), time.Minute, quiet)
	f("missed scrapes", "1m", func(s int) bool { return s%30 == 0 && s%900 != 0 }, time.Minute, quiet)
	f("ends", "1m", every(15).then(16, never), time.Minute, quiet)
	f("brief", "1m", func(s int) bool { return s == 60 || s == 75 }, time.Minute, quiet)
	f("outage", "1m", every(15).then(16, never).then(240, every(15)), time.Minute, quiet)

	f("slow", "20s", every(60), time.Minute, always)
	f("sometimes enough", "20s", every(15), time.Minute, always)
	f("mostly enough", "1m", every(33), time.Minute, always)
	f("uneven gaps", "1m", every(90), time.Minute, always)
	f("slow since before the start", "5m", every(900), time.Minute, always)
	f("long range", "1h", every(3600), time.Hour, always)
	f("hourly", "1m", every(3600), 30*time.Minute, "...!!!!!!!!!")
	f("slows down", "1m", every(15).then(1, every(60)), time.Minute, "....!!!!!!!!")
	f("speeds up", "1m", every(60).then(1, every(15)), time.Minute, "!!..........")
	f("speeds up just enough", "1m", every(60).then(1, every(30)), time.Minute, "!!!!!!!!!!!..")
	f("ended after an outage", "1m", every(60).then(-3000, every(1200)).then(-2000, never), time.Minute, quiet)
	f("slow and ends", "1m", every(60).then(1, never), time.Minute, "!!!!!.......")
}

func TestShortRangesAreShownUntilFixed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watchRanges(t, "20s 1m", every(60).then(-400, never).then(-60, every(60))) // after an outage
		const want = `the rule A (g in f) misses 1 series, such as {host="a"}, with too few samples in x[20s]; ` +
			"lengthen that range to 4m; also too short: x[1m] of A (g in f)"
		if got := w.watch.Problem(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		w.failing.Store(int64(20 * time.Second))
		w.setRule("20s")
		if got := w.reports(3, 10*time.Minute); got != "!!!" || w.failures.Load() == 0 {
			t.Errorf("while queries hang: %s, and %d failures were logged", got, w.failures.Load())
		}
		w.setRule("20s 30s")
		<-time.After(time.Minute)
		if w.watch.Count() != 2 {
			t.Errorf("a failing range hides another: %s", w.watch.Problem())
		}
		w.failing.Store(int64(time.Minute))
		w.setRule("1m")
		<-time.After(5 * time.Minute)
		if got := w.watch.Problem(); !strings.Contains(got, "fails for x[1m] of A (g in f)") || w.watch.Count() != 1 {
			t.Errorf("a range that was never checked counts %v, with the problem %q", w.watch.Count(), got)
		}
		w.setRule("4m")
		if got := w.reports(4, 10*time.Minute); got[1:] != "..." || w.watch.Problem() != "" {
			t.Errorf("with the advised range: %s", got)
		}
	})
}

func TestRangeChecksRetryWithSmallerQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watchRanges(t, "", every(300))
		w.lacksMemory.Store(true)
		w.setRule("1m")
		if got := w.reports(3, time.Minute); got[1:] != "!!" || w.failures.Load() != 1 {
			t.Errorf("got %s after %d failures", got, w.failures.Load())
		}
	})
}

func TestRangeChecksReadEachSampleOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watchRanges(t, "5m 5m 24h", every(15))
		w.reports(1, time.Hour)
		if got := w.secondsRead.Load(); got != 2*3600 {
			t.Errorf("read %d seconds, want an hour and the one before it", got)
		}
	})
}

func TestRangeChecksContinueAfterTheClockIsSetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watchRanges(t, "1m", every(60).then(-7200, every(15)))
		w.clockOffset.Store(int64(-24 * time.Hour))
		if got := w.reports(3, time.Minute); got != ".!!" {
			t.Errorf("got %s", got)
		}
	})
}
