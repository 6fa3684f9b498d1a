package e2e

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/senders"
)

// dayTruth is what happened on a day.
type dayTruth struct{ load, samples, peak, requests, euros float64 }

// summarized is a node whose clock the test sets, and the truth about what its senders have measured.
type summarized struct {
	*reader
	client   *node.Client
	random   *rand.Rand
	counters map[*senders.Host]float64
	days     map[time.Time]dayTruth
}

// typeDownsampling backfills old days by the guide, and then lets its rules run across midnight while samples arrive.
func typeDownsampling(t *testing.T) {
	if !nodetest.HasSettableClock() {
		t.Skip("-binary needs the build tag clockoffset")
	}
	const day = 24 * time.Hour
	midnight := time.Now().UTC().Truncate(day).Add(2 * day)
	now := midnight.Add(-90 * time.Minute)
	s := &summarized{
		reader: newReader(t), random: rand.New(rand.NewPCG(1, 1)),
		counters: map[*senders.Host]float64{}, days: map[time.Time]dayTruth{},
	}
	s.client = connect(t, start(t, t.TempDir(), "PORT="+s.port, "SHARDS=2", "CLOCK_OFFSET_FILE="+s.setClock(now)))
	s.store(lateSamples("old", midnight.Add(-20*day), 25*time.Hour))
	s.store(lateSamples("recent", midnight.Add(-5*day), time.Hour))
	live := lateSamples("live", midnight, time.Hour)
	s.store(live.Take(now))

	s.copyScripts("compare.sh", "generate.sh")
	guide, _ := cutSection(t, readOperation(t, "retention"), "Downsampling")
	s.follow(guide)
	s.checkComparisonFails()
	s.typeBatch([]example{
		{typed: "raftmetrics query cpu_usage --agg count --to -15d -o csv\n", printed: "count 0 …"},
		{typed: "raftmetrics rm node_load1:max:1h --to -15d --yes\n"},
		{typed: "! sh compare.sh nodes.yml\n", printed: "node_load1:max:1h has nothing … 2 of 5 days agree …"},
	})

	schedule := rule.Group{File: rule.FileOfAPI("hourly"), Name: "hourly", Interval: time.Hour}
	for now.Before(midnight.Add(3 * time.Hour)) {
		now = schedule.Next(now)
		s.store(live.Take(now))
		s.setClock(now.Add(time.Second))
		s.awaitEvaluation(now)
	}
	s.typeBatch([]example{
		{typed: "raftmetrics retention set 1h '*:1h=5y' --yes && raftmetrics retention confirm --yes\n"},
		{typed: "raftmetrics export cpu_usage 2> /dev/null | wc -l\n", printed: "0"},
	})
	s.checkDays()
	s.typeBatch([]example{
		{typed: "raftmetrics retention set 0 --yes && raftmetrics rules set hourly hourly.yml --history 30d\n"},
	})
	s.checkDays()
}

// checkComparisonFails gives compare.sh nothing to compare, alone and beside a summary that agrees.
func (s *summarized) checkComparisonFails() {
	f := func(rules, arguments, want string) {
		s.write(s.t, "other.yml", rules)
		s.typeBatch([]example{{typed: "! sh compare.sh " + arguments + "\n", printed: want}})
	}
	const good = "# record: comment\r\n- {record: 'cpu_usage:max:1h', expr: x}\r\n"
	for _, file := range []string{"", "other.yml", "mistyped.yml"} {
		f("", file, "found no summary …")
	}
	f(good+"- record: cpu_usage:1h", "other.yml", "days agree cpu_usage:1h cannot be compared…")
	f(good+"- record:\n    cpu_usage:sum:1h", "other.yml", "unnamed cannot be compared…")
	f(good+"- record: cpu_usage:min:1h", "other.yml", "cpu_usage:min:1h: 0 of … days agree")
	f(good+"- record: mistyped:max:1h", "other.yml", "0 of 0 days agree")
	f(good, "other.yml mistyped", "0 of 0 days agree")
	s.typeBatch([]example{{typed: "sh compare.sh other.yml now-10d/d\n", printed: "all summaries agree"}})
}

// lateSamples returns the samples of a fleet from four hours before a midnight, across which its network is down.
func lateSamples(name string, midnight time.Time, after time.Duration) senders.Queue {
	f := senders.New(1, midnight.Add(-4*time.Hour), 1, senders.Kinds...)
	for _, h := range f.Hosts {
		h.Name += "-" + name
	}
	f.Hosts[0].Joins = midnight.Add(-70 * time.Minute)
	f.Outages = []senders.Outage{{From: midnight.Add(-20 * time.Minute), Until: midnight.Add(50 * time.Minute)}}
	return f.Samples(midnight.Add(after))
}

// setClock returns the file with the clock's offset.
func (s *summarized) setClock(now time.Time) string {
	path := filepath.Join(s.folder, "offset")
	s.write(s.t, "offset.new", time.Until(now).String())
	s.check(os.Rename(path+".new", path))
	return path
}

// store gives the samples their values. The last hour of a day is busy, and now and then a counter is reset.
func (s *summarized) store(samples []senders.Sample) {
	var lines strings.Builder
	for _, sample := range samples {
		write := func(name string, value float64) {
			fmt.Fprintf(&lines, "%s,host=%s value=%v %d\n", name, sample.Host.Name, value, sample.At.UnixNano())
		}
		date := sample.At.Truncate(24 * time.Hour)
		truth := s.days[date]
		load := 20 * s.random.Float64()
		if sample.At.Hour() == 23 {
			load += 80
		}
		truth.load += load
		truth.samples++
		truth.peak = max(truth.peak, load)
		write("cpu_usage", load)

		counter, started := s.counters[sample.Host]
		if counter > 20_000 {
			counter = 0
		}
		if started {
			counter += math.Ceil(load)
			truth.requests += math.Ceil(load)
		}
		s.counters[sample.Host] = counter
		write("requests_total", counter)

		if sample.At.Minute()%20 == 0 {
			euros := float64(s.random.IntN(10_000)) / 100
			truth.euros += euros
			write("order_eur", euros)
			write("node_load1", load)
			write("node_forks_total", counter)
		}
		s.days[date] = truth
	}
	if lines.Len() > 0 {
		do(s.t, s.client, http.StatusNoContent, http.MethodPost, "/write?precision=ns", lines.String())
	}
}

func (s *summarized) awaitEvaluation(at time.Time) {
	s.check(fleet.Await(s.t.Context(), 2*time.Minute, func(ctx context.Context) error {
		var rules struct {
			Data struct {
				Groups []struct{ LastEvaluation time.Time }
			}
		}
		err := s.client.Get(ctx, "/api/v1/rules", &rules)
		if err == nil && rules.Data.Groups[0].LastEvaluation.Before(at) {
			return fmt.Errorf("the evaluations are %v, want one at %v", rules.Data.Groups, at)
		}
		return err
	}))
}

func (s *summarized) checkDays() {
	s.t.Helper()
	for date, truth := range s.days {
		day := date.Format(time.DateOnly)
		of := func(name, agg string) float64 {
			var result struct{ Aggregations map[string]float64 }
			s.check(s.client.Get(s.t.Context(), "/aggregate", &result,
				"metric", name, "agg", agg, "from", day, "to", day))
			return result.Aggregations[agg]
		}
		f := func(what string, got, want float64) {
			if !(math.Abs(got-want) <= 1e-12*want) {
				s.t.Errorf("the %s of %s is %v, want %v", what, day, got, want)
			}
		}
		f("average", of("cpu_usage:sum:1h", "sum")/of("cpu_usage:count:1h", "sum"), truth.load/truth.samples)
		f("peak", of("cpu_usage:max:1h", "max"), truth.peak)
		f("increase", of("requests_total:increase:1h", "sum"), truth.requests)
		f("sum", of("order_eur:sum:1h", "sum"), truth.euros)
	}
}
