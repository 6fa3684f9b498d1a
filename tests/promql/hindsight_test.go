package promql

import (
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestPagesAgreeWithHindsight compares what is notified and recorded around an outage with the same rules over all
// samples that eventually arrive. Errors that also occur without the outage do not count.
func TestPagesAgreeWithHindsight(t *testing.T) {
	t.Parallel()
	buffered, mixed := scoreIncidents(t, 40, func(n uint64, _ runKind) *incident { return newIncident(n) })
	checkPinned(t, buffered, mixed)
	buffered.check(0.005, 0.01, 2)
	mixed.check(0.1, 0.03, 2) // Peaks of aggregates are missed, since lost samples could have caused them.
}

// TestPagesAfterPowerCuts does the same for senders that are off with the node. Hindsight alone does not justify a page
// then: the condition must still hold, or have held with the senders on.
func TestPagesAfterPowerCuts(t *testing.T) {
	t.Parallel()
	buffered, mixed := scoreIncidents(t, 14, newPowerCut)
	checkPinned(t, buffered, mixed)
	// A buffer does not help a sender that is off. A real dip just after its return looks like the gap, and is missed.
	buffered.check(0.06, 0.03, 4)
	mixed.check(0.1, 0.03, 4)
}

// scoreIncidents returns the scores of seeded incidents in which all senders have buffers, and of the others.
func scoreIncidents(t *testing.T, count uint64, draw func(uint64, runKind) *incident) (buffered, mixed *score) {
	t.Helper()
	if testing.Short() {
		count = 4
	}
	first := testseed.Get(t)
	isSample := first != testseed.Fixed
	buffered, mixed = &score{t: t, isSample: isSample}, &score{t: t, isSample: isSample}
	for n, end := first, first+testseed.Cases(t, count); n < end; n++ {
		var runs traces
		for kind := range runs {
			synctest.Test(t, func(t *testing.T) { runs[kind] = draw(n, runKind(kind)).trace(t, runKind(kind)) })
		}
		if runs[actual].isBuffered {
			buffered.add(runs)
		} else {
			mixed.add(runs)
		}
	}
	t.Log("senders with buffers: ", buffered)
	t.Log("some without buffers: ", mixed)
	return buffered, mixed
}

// pinnedCounts has the counts of the fixed seed, with and without -short, for senders with buffers and for the others.
// They do not vary by chance, so any change needs a reason.
var pinnedCounts = map[string][2]string{
	"TestPagesAgreeWithHindsight -short": {
		"24 true pages, 0 missed, 0 late, 0 too brief, 0 repeated, 0 false",
		"39 true pages, 3 missed, 0 late, 0 too brief, 0 repeated, 0 false",
	},
	"TestPagesAgreeWithHindsight": {
		"274 true pages, 0 missed, 0 late, 0 too brief, 0 repeated, 0 false",
		"296 true pages, 9 missed, 0 late, 0 too brief, 0 repeated, 4 false",
	},
	"TestPagesAfterPowerCuts -short": {
		"55 true pages, 0 missed, 0 late, 0 too brief, 0 repeated, 0 false",
		"62 true pages, 0 missed, 0 late, 0 too brief, 0 repeated, 1 false",
	},
	"TestPagesAfterPowerCuts": {
		"180 true pages, 1 missed, 0 late, 0 too brief, 0 repeated, 0 false",
		"155 true pages, 1 missed, 0 late, 1 too brief, 0 repeated, 2 false",
	},
}

// checkPinned compares the counts of the fixed seed with pinnedCounts. Other incidents have only the bounds of check.
func checkPinned(t *testing.T, buffered, mixed *score) {
	t.Helper()
	if buffered.isSample || testseed.Cases(t, 100) != 100 {
		return
	}
	name := t.Name()
	if testing.Short() {
		name += " -short"
	}
	if got := [2]string{buffered.counts(), mixed.counts()}; got != pinnedCounts[name] {
		t.Errorf("%s: the counts are\n%q, want\n%q", name, got, pinnedCounts[name])
	}
}

// period is when an alert was notified as firing, in seconds after the outage.
type period struct{ from, until float64 }

// during returns the firings of an alert that overlap a period.
func (tr *trace) during(name string, from, until float64) []period {
	return slices.DeleteFunc(slices.Clone(tr.firings[name]), func(p period) bool {
		return p.from >= until || p.until <= from
	})
}

// score counts the errors of many outages.
type score struct {
	t *testing.T
	// isSample is false for the incidents of the fixed seed, whose errors do not vary by chance.
	isSample bool
	// digest is of the times at which alerts were notified as firing and as resolved. A refactoring must not change it.
	digest uint32

	pages, missed, late, brief             int
	falsePages, falseResolutions, repeated int
	results, wrongResults                  int
	delays                                 []float64
	unpushedDelay                          float64 // the longest, of the Watchdog and of a rule without pushed series
}

func (s *score) String() string {
	slices.Sort(s.delays)
	if len(s.delays) == 0 {
		return "no pages"
	}
	return fmt.Sprintf("%s; %d false resolutions; median delay %.0f s, longest %.0f s, without pushed series %.0f s; "+
		"%d of %d results wrong; digest %08x",
		s.counts(), s.falseResolutions,
		s.delays[len(s.delays)/2], slices.Max(s.delays), s.unpushedDelay, s.wrongResults, s.results, s.digest)
}

func (s *score) counts() string {
	return fmt.Sprintf("%d true pages, %d missed, %d late, %d too brief, %d repeated, %d false",
		s.pages, s.missed, s.late, s.brief, s.repeated, s.falsePages)
}

// check takes the fractions of the true pages that may be missed and false, and the seconds by which a rule without
// pushed series may be late.
func (s *score) check(missedMax, falseMax, unpushedDelayMax float64) {
	s.t.Helper()
	pages := float64(max(s.pages, 150)) // One incident often has several errors, which would fail a short run.
	exceeds := func(count int, fraction float64) bool {
		allowed := fraction * pages
		if s.isSample {
			allowed += 3 * math.Sqrt(allowed) // standard deviations of such a count
		}
		return float64(count) > math.Ceil(allowed)
	}
	if exceeds(s.missed+s.late+s.brief, missedMax) || exceeds(s.falsePages+s.repeated, falseMax) ||
		s.falseResolutions > 0 || s.wrongResults > 0 || s.unpushedDelay > unpushedDelayMax {
		s.t.Error("too many errors: ", s)
	}
}

func (s *score) add(runs traces) {
	got := runs[actual]
	s.digest = crc32.Update(s.digest, crc32.IEEETable, fmt.Append(nil, got.firings, got.heartbeats))
	for name, firings := range runs[hindsight].firings {
		for _, p := range firings {
			s.addExpected(runs, name, p)
		}
	}
	for name := range got.firings {
		s.addSent(runs, name)
	}
	previous := 0.
	for _, beat := range got.heartbeats {
		s.unpushedDelay = max(s.unpushedDelay, beat-previous-got.interval.Seconds())
		previous = beat
	}
	for i, value := range got.recorded {
		s.results++
		if math.Abs(value-runs[hindsight].recorded[i]) > usualTraffic/5 {
			s.note(&s.wrongResults, "wrong result", runs, fmt.Sprint("number ", i))
		}
	}
}

// addExpected looks for the page of a firing in hindsight.
func (s *score) addExpected(runs traces, name string, p period) {
	got := runs[actual]
	due := max(p.from, got.since(got.groups[0].Next(got.until)))
	if p.from < got.since(got.from) || p.until < due+1 || due > 180 ||
		len(runs[lossless].during(name, due+1, p.until-1)) == 0 ||
		len(runs[undisturbed].during(name, due+1, p.until+got.interval.Seconds())) == 0 {
		return
	}
	s.pages++
	sent := slices.DeleteFunc(got.during(name, due+1, math.Inf(1)), func(p period) bool { return p.until-p.from <= 1 })
	if len(sent) == 0 {
		s.note(&s.missed, "missed", runs, name)
		return
	}
	delay := max(0, sent[0].from-due)
	s.delays = append(s.delays, delay)
	if name == "Unpushed" {
		s.unpushedDelay = max(s.unpushedDelay, delay)
	}
	const groupWait = 29 // a router drops shorter firings
	if delay > got.delayMax(name) {
		s.note(&s.late, "late", runs, name)
	} else if sent[0].until-sent[0].from < groupWait && p.until-due >= groupWait {
		s.note(&s.brief, "too brief", runs, name)
	}
}

// addSent looks for the reason of each page and resolution of an alert.
func (s *score) addSent(runs traces, name string) {
	got := runs[actual]
	step, end := got.interval.Seconds(), got.since(got.end)
	truths := []*trace{runs[lossless], runs[undisturbed]}
	if _, host, _ := strings.Cut(name, " "); slices.Contains(got.dead, host) { // It took its buffer along.
		truths = append(truths, runs[hindsight])
	}
	for i, p := range got.firings[name] {
		earliest := max(p.from-got.delayMax(name), -step)
		if got.times > 1 {
			earliest = got.since(got.outages[0].Until) - 30 - step
		}
		isTrue, continues, firingsMax := false, true, 0
		for _, truth := range truths {
			isTrue = isTrue || len(truth.during(name, earliest, p.from+step+1)) > 0
			continues = continues && len(truth.during(name, p.until+1, p.until-1)) > 0
			firingsMax = max(firingsMax, len(truth.firings[name]))
		}
		if truth := runs[hindsight]; got.isPowerCut {
			isTrue = isTrue || len(truth.during(name, p.from-1, p.from+1)) > 0
			continues = continues && len(truth.during(name, p.until+1, p.until-1)) > 0
			firingsMax = max(firingsMax, len(truth.firings[name]))
		}
		switch {
		case p.from < 0 || p.from >= end-step:
		case !isTrue:
			s.note(&s.falsePages, "false page", runs, name)
		case i >= firingsMax:
			s.note(&s.repeated, "repeated", runs, name)
		}
		if continues && p.until >= 0 && p.until < end {
			s.note(&s.falseResolutions, "false resolution", runs, name)
		}
	}
}

func (s *score) note(count *int, what string, runs traces, name string) {
	*count++
	got := runs[actual]
	s.t.Logf("seed %d (%s from %.0f, every %v): %s: %s %.0f; in hindsight %.0f, without the outage %.0f",
		got.seed, got.name, got.since(got.from), got.interval, what, name,
		got.firings[name], runs[hindsight].firings[name], runs[undisturbed].firings[name])
}
