package sender_test

import (
	"fmt"
	"strings"
	"testing"
	"unicode"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

const second = metric.Timestamp(1_000_000)

// observe passes exports to a new tracker, and returns the verdicts of those that share the series. An export such as
// a10@60=5 has a letter for its attributes, its start (0 for a gauge) and its time in seconds, and its value. A
// capital has another PID.
func observe(t *testing.T, kind sender.Probe, exports string) string {
	t.Helper()
	var tracker sender.Tracker
	var found []string
	for export := range strings.FieldsSeq(exports) {
		var attributes rune
		var start, at int64
		p := kind
		if _, err := fmt.Sscanf(export, "%c%d@%d=%g", &attributes, &start, &at, &p.Value); err != nil {
			t.Fatalf("%s: %v", export, err)
		}
		p.IsCounter = start != 0
		p.Attributes, p.StartNanos, p.At = uint64(attributes), start*1e9, metric.Timestamp(at)*second
		if unicode.IsUpper(attributes) {
			p.ProcessID++
		}
		if v := tracker.Observe(p); v.IsShared {
			found = append(found, export+[]string{":shared", ":attributes", ":start"}[v.Needs])
		}
	}
	return strings.Join(found, " ")
}

var (
	process       = sender.Probe{IsProcess: true, ProcessID: 1}
	processWithID = sender.Probe{IsProcess: true, HasID: true, ProcessID: 1}
	collector     = sender.Probe{}
	scrapedTarget = sender.Probe{HasID: true}
)

func TestSendersThatNeverCollideAreLeftAlone(t *testing.T) {
	f := func(name string, kind sender.Probe, exports string) {
		t.Helper()
		if got := observe(t, kind, exports); got != "" {
			t.Errorf("%s: found %s", name, got)
		}
	}
	f("a restart", process, "a1@9000=900 a1@9060=960 b9070@9130=60 b9070@9190=120")
	f("a successor that starts early", process, "a1@9000=900 a1@9060=960 a9030@9090=60 a9030@9150=120")
	f("late requests and retries", process, "a1@60=6 a130@190=6 a1@120=12 a1@60=6 a130@250=12 a1@30=3")
	f("a job", process, "a52@60=5 b112@120=5 c172@180=5 a232@240=5")
	f("a process for each request", process, "a59@60=1 b59@60=1 d60@61=1 c59@60=1")
	f("a Collector that reads the time of the boot again", collector, "a11@9000=900 b10@9060=960 b10@9120=990")
	f("an observed counter that falls", process, "a1@9000=900 a1@9060=3 a1@9120=1000")
	f("a standby with the same ID", processWithID, "a1@9000=900 a100@9060=5 a100@9120=9")
	f("one process behind two Collectors", processWithID, "a1@60=6 b1@120=12 a1@180=18 b1@240=24 a1@300=30")
	f("the same without an ID, and with a retry", process, "a1@60=6 b1@60=6 b1@120=12 a1@180=18 b1@150=15")
	f("gauges of a host that is renamed", collector, "a0@60=1 b0@120=2 a0@90=3 b0@180=4")
	f("gauges of blue and green", collector, "a0@60=1 b0@120=2 b0@700=3 a0@760=4")
}

func TestSharedSeriesAreFound(t *testing.T) {
	f := func(name string, kind sender.Probe, exports, want string) {
		t.Helper()
		if got := observe(t, kind, exports); got != want {
			t.Errorf("%s: found %q, want %q", name, got, want)
		}
	}
	f("the lower counter first", process, "a10@9000=5 a20@9017=9000", "a20@9017=9000:start")
	f("out of order", process, "a10@9017=5 a20@9000=9000", "a20@9000=9000:start")
	f("started together", process, "a10@9000=9000 a11@9017=8000", "a11@9017=8000:start")
	f("young replicas", process, "a1@60=6 a2@70=7 a1@120=12", "a1@120=12:start")
	f("a rolling update, and its retry", process, "a1@9000=900 b8990@9050=6 a1@9055=955 a1@9055=955",
		"a1@9055=955:attributes a1@9055=955:attributes")
	f("a late one", process, "a1@60=6 a1@120=12 a50@110=6", "a50@110=6:start")
	f("before its first", process, "a1@120=12 a50@110=6 a1@60=6", "a1@60=6:start")
	f("workers behind a Collector", processWithID, "a1@60=6 a2@70=7 a1@120=12", "a1@120=12:start")
	f("forked workers", processWithID, "a1@60=6 B1@70=7 a1@120=12", "a1@120=12:attributes")
	f("without a PID", processWithID, "a1@60=60 b1@70=7 a1@120=120", "a1@120=120:attributes")
	f("without a PID, at one moment", process, "a1@60=6 b1@60=7", "b1@60=7:attributes")
	f("through a gateway that sends no PID", sender.Probe{IsProcess: true}, "a1@60=6 b1@70=7 a1@120=12",
		"a1@120=12:attributes")
	f("while the list is full", processWithID, "a1@60=6 a2@70=7 a1@120=12 a2@7000=700 a1@7010=701 a1@7400=740",
		"a1@120=12:start a1@7010=701:start a1@7400=740:start")
	f("containers", collector, "a1@9000=5 b1@9000=9", "b1@9000=9:attributes")
	f("their gauges", collector, "a0@60=1 b0@70=2 a0@120=1", "a0@120=1:attributes")
	f("hosts, the lower first", collector, "a10@9000=500 b900@9017=9000", "b900@9017=9000:attributes")
	f("replicas that report one queue", process, "a0@60=40 b0@70=40 a0@120=40", "a0@120=40:shared")
	f("two Collectors with one database", collector, "a10@9000=500 b900@9017=517 a10@9060=560",
		"b900@9017=517:shared a10@9060=560:shared")
	f("still equal labels", sender.Probe{IsProcess: true, Applied: sender.ByAttributes}, "a1@60=6 b2@70=7 a1@120=12",
		"a1@120=12:start")
	f("two Collectors with one target", scrapedTarget, "a1@60=6 b2@70=7 a1@120=12 a1@180=18", "a1@120=12:shared")
	f("two targets with one name", scrapedTarget, "a1@60=600 a2@70=7 a1@120=612", "a1@120=612:start")

	var crowd strings.Builder
	for i := range 20 {
		fmt.Fprintf(&crowd, "a%d@%d=6 ", 1+i, 61+i)
	}
	f("twenty replicas", process, crowd.String()+"a1@121=12", "a1@121=12:start")
}

func TestTrackerForgetsOnlyIdleSeries(t *testing.T) {
	var tracker sender.Tracker
	for i := range uint64(400_000) {
		tracker.Observe(sender.Probe{Series: 2 + i})
		if i%50_000 == 0 && tracker.Observe(sender.Probe{Series: 1}).IsKnown != (i > 0) {
			t.Fatalf("a series in use is unknown after %d others", i)
		}
	}
	if tracker.Observe(sender.Probe{Series: 2}).IsKnown {
		t.Error("the first of 400,000 series is still known")
	}
}

func TestResumes(t *testing.T) {
	f := func(total float64, want bool, stored ...float64) {
		t.Helper()
		if got := (sender.Probe{Value: total}).Resumes(stored); got != want {
			t.Errorf("%v after %v: %v, want %v", total, stored, got, want)
		}
	}
	f(960, true, 840, 900, 60)
	f(120, false, 840, 900, 60) // a successor, or an observed counter that was reset
	f(960, false, 840, 900)
	f(960, false)
}
