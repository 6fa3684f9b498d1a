package contract

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func functionsOf(t failer, text string) []aggregate.Aggregation {
	t.Helper()
	functions, err := aggregate.ParseAggregations(text)
	if err != nil {
		t.Fatalf("ParseFunctions(%q): %v", text, err)
	}
	return functions
}

// script runs operations on shard 0 one after the other, and compares the content with the reference after each, with
// the samples in memory, in files, or both.
type script struct {
	*subject
	log   []operation
	index uint64
}

// runScript runs operations several times: with their samples in memory, flushed, compacted, and after restarts.
// With -short it runs them once, with samples both in memory and in files.
func runScript(t env, operations func(step func(operation))) {
	for name, settle := range map[string]func(*script){
		"in memory": func(*script) {},
		"flushed":   (*script).flushAll,
		"restarted": func(s *script) {
			if len(s.log)%4 == 0 {
				s.flushAll()
				s.crash()
				s.begin(1)
			}
		},
		"merged": func(s *script) {
			s.flushAll()
			s.merge(0, len(s.log)%2 == 0)
		},
		"merged and restarted": func(s *script) {
			s.flushAll()
			s.merge(0, true)
			s.crash()
			s.begin(1)
		},
		"in turn": func(s *script) {
			switch len(s.log) % 4 {
			case 0:
				s.flushAll()
			case 2:
				s.cutAll()
			}
		},
		"flushed by threes": func(s *script) {
			if len(s.log)%3 == 0 {
				s.flushAll()
			}
		},
	} {
		if testing.Short() && name != "in turn" {
			continue
		}
		t.Run(name, func(sub *testing.T) {
			s := &script{subject: start(env{T: sub, factory: t.factory}, Options{}, 1)}
			operations(func(o operation) {
				s.step(o)
				s.checkAll()
				settle(s)
				s.checkAll()
			})
			s.flushAll()
			s.checkAll()
			s.crash()
			s.begin(1)
			s.checkAll()
		})
	}
}

func (s *script) cutAll() {
	s.index++
	s.cut(0, s.index)
}

func (s *script) flushAll() {
	s.cutAll()
	s.flush(0, s.index)
}

func (s *script) step(o operation) {
	s.Helper()
	switch {
	case o.end != nil:
		s.end(0, *o.end, len(contentOf(s.log).idle(*o.end)))
	case o.remove:
		s.removeEmpty(0, contentOf(s.log).empty())
	case o.delete != nil:
		s.delete(0, *o.delete, contentOf(s.log).knows(o.delete.Metrics()))
	case o.bound != nil:
		s.bound(0, *o.bound)
	case o.retain != nil:
		s.retain(0, *o.retain)
	default:
		s.write(0, o, contentOf(s.log).rejects(o))
	}
	s.log = append(s.log, o)
}

// checkAll compares all samples of m and n with the reference.
func (s *script) checkAll() {
	s.Helper()
	content := contentOf(s.log)
	samples := content.samples
	s.checkSeries(0, content)
	s.checkBoundary(0, content.boundary)
	s.checkContent(0, samples)
	for _, metricName := range []string{"m", "n"} {
		of := nameOf(s, metricName)
		s.check(aggregate.QuerySpec{Metric: of, GroupBy: []string{"h"}}, samples, 0)
		s.check(aggregate.QuerySpec{Metric: of, Window: windowOf(s, "1h")}, samples, 0)
		s.checkLatest(of, metric.Matchers{}, samples, 0)
		s.checkResult(aggregate.QuerySpec{Metric: of, GroupBy: []string{"h"}},
			functionsOf(s, "first,last,increase,p50"), samples, 0)
		s.checkList(metric.ListingSpec{Kind: metric.ListSeries, Metric: of}, samples, 0)
	}
}

// testReplace tests the rule write.Overwrite sample by sample.
func testReplace(t env) {
	a, b := seriesOf(t, `m{h="a"}`), seriesOf(t, `m{h="b"}`)
	runScript(t, func(step func(operation)) {
		t.Helper()
		write := func(replace bool, samples ...sample) { step(operation{samples: samples, replace: replace}) }
		write(false, sample{a, 10, 5}, sample{a, 10, 6}, sample{a, 20, 1})
		write(true, sample{a, 30, 1})
		write(true, sample{a, 30, 1}, sample{a, 10, 6})
		write(true, sample{a, 10, 7})
		write(true, sample{a, 10, 7}, sample{a, 20, 1}, sample{a, 20, 2})
		write(false, sample{a, 10, 7}, sample{a, 10, 8})
		write(true, sample{a, 10, 8})
		write(true, sample{a, 10, 7})
		write(true, sample{a, 5, 3}, sample{a, 5, 4}, sample{b, 5, 3}, sample{b, 5, 3})
		write(false, sample{a, 10, 9}, sample{a, 40, 2})
		write(true, sample{a, 40, 3}, sample{a, 40, 2}, sample{a, 10, 9}, sample{b, 5, 1})
		write(true, sample{b, 4, 0}, sample{b, 7200 * second, 1}, sample{b, 3600 * second, 2})
		write(false, sample{a, 50, 5}, sample{a, 50, 7})
		write(true, sample{a, 50, 7}) // Equal to the last, but not the only one.
		write(true, sample{a, 50, 7})
		write(true, sample{b, 50, 0})
		write(true, sample{b, 50, math.Copysign(0, -1)}) // Other bits, so another digest.
		for at := range int64(3) {
			// Equal to the last that was stored, but not to the last that counts.
			write(false, sample{a, 100 + at, 1}, sample{a, 100 + at, 2})
			write(false, sample{a, 100 + at, 3})
			write(true, sample{a, 100 + at, 2})
			write(true, sample{a, 100 + at, 2})
		}
	})
}

func testDelete(t env) {
	a, b, n := seriesOf(t, `m{h="a"}`), seriesOf(t, `m{h="b"}`), seriesOf(t, "n")
	m := a.Name()
	between := func(from, to int64) operation {
		return operation{delete: &outbound.Deletion{Metric: m, Range: rangeOf(t, from, to)}}
	}
	all := operation{delete: &outbound.Deletion{Metric: m, Range: calendar.AllTime()}}
	runScript(t, func(step func(operation)) {
		t.Helper()
		write := func(samples ...sample) { step(operation{samples: samples}) }
		step(all)
		write(sample{a, 1, 1}, sample{a, 2, 2}, sample{a, 3, 3}, sample{b, 2, 4}, sample{n, 2, 5})
		step(between(3, 4))
		write(sample{a, 3, 6})
		step(between(2, 2))
		write(sample{a, 2, 7}, sample{a, 2, 8}, sample{b, 9, 9})
		step(operation{samples: []sample{{a, 2, 8}, {a, 3, 1}}, replace: true})
		step(between(2, 3))
		step(operation{samples: []sample{{a, 2, 8}}, replace: true})
		step(between(100, 200))
		step(all)
		step(between(2, 3))
		write(sample{b, 2, 1}, sample{n, 3, 1})
		step(all)
		write(sample{a, 7300 * second, 1}, sample{a, 3600 * second, 2}, sample{a, 10, 3}, sample{b, 3601 * second, 4})
		step(between(3600*second, 3600*second))
		step(between(3601*second, 7400*second))
	})
}

// testDeleteRestart restarts between a deletion and its flush: the log repeats the deletion.
func testDeleteRestart(t env) {
	s := start(t, Options{}, 1)
	samples := ramp(t, 0, 500)
	all := outbound.Deletion{Metric: nameOf(t, "m"), Range: calendar.AllTime()}
	s.append(0, samples...)
	s.cut(0, 1)
	s.delete(0, all, true)
	s.check(rampSpec(t), nil, 0)
	s.flush(0, 1)
	s.check(rampSpec(t), nil, 0)
	s.crash()
	s.begin(1)
	s.check(rampSpec(t), samples, 0)
	s.checkLatest(nameOf(t, "m"), metric.Matchers{}, samples, 0)
	s.delete(0, all, true)
	s.delete(0, all, false)
	s.append(0, samples[:100]...)
	s.cut(0, 2)
	s.delete(0, all, true)
	s.append(0, samples[100:200]...)
	s.flush(0, 2)
	s.check(rampSpec(t), samples[100:200], 0)
	s.crash()
	s.begin(1)
	s.check(rampSpec(t), samples[:100], 0)
}

const hour = 3600 * second

// cutoffsAt returns cut-offs of an epoch: one for metrics that begin with m, one for all others.
func cutoffsAt(epoch uint64, m, rest int64) operation {
	return operation{retain: &metric.Cutoffs{
		Epoch: epoch, Default: metric.Timestamp(rest), Rules: []metric.CutoffRule{
			{Pattern: "m*", Before: metric.Timestamp(m)},
		},
	}}
}

// testRetain sets cut-offs within one epoch, where they only rise.
func testRetain(t env) {
	a, n := seriesOf(t, `m{h="a"}`), seriesOf(t, "n")
	runScript(t, func(step func(operation)) {
		t.Helper()
		write := func(samples ...sample) { step(operation{samples: samples}) }
		step(cutoffsAt(0, 1*hour, int64(metric.TimestampMin)))
		write(sample{a, hour - 1, 1}, sample{a, hour, 2}, sample{a, 2 * hour, 3}, sample{n, 5, 4})
		step(operation{samples: []sample{{a, hour - 1, 1}, {a, hour, 2}, {a, 2 * hour, 3}, {n, 5, 4}}, drop: true})
		step(cutoffsAt(0, 2*hour, 0))
		write(sample{a, hour, 5}, sample{n, -1, 6}, sample{n, 3 * hour, 7})
		write(sample{n, 3 * hour, 7})
		step(cutoffsAt(0, 0, hour))
		write(sample{a, hour, 8})
		step(operation{retain: &metric.Cutoffs{Default: metric.Timestamp(3 * hour)}})
		write(sample{a, 4 * hour, 9}, sample{n, 2 * hour, 1})
		step(operation{samples: []sample{{a, hour, 9}, {a, 4 * hour, 10}}, replace: true})
		step(operation{samples: []sample{{a, hour, 9}, {a, 4 * hour, 10}}, replace: true, drop: true})
		step(cutoffsAt(0, 5*hour, 5*hour))
		write(sample{n, 5 * hour, 9})
	})
}

// testRetainLonger shortens and lengthens the retention. Forgotten samples never reappear; samples that are written
// after the retention was lengthened count, of known and of new metrics.
func testRetainLonger(t env) {
	const none = int64(metric.TimestampMin)
	a, b, n := seriesOf(t, `m{h="a"}`), seriesOf(t, `m{h="b"}`), seriesOf(t, "n")
	runScript(t, func(step func(operation)) {
		t.Helper()
		write := func(samples ...sample) { step(operation{samples: samples}) }
		write(sample{a, 1, 1}, sample{a, 30 * hour, 2}, sample{n, 1, 3}, sample{n, 50 * hour, 4})
		step(cutoffsAt(3, 48*hour, 24*hour))
		write(sample{b, 1, 5})
		step(cutoffsAt(4, none, 24*hour))
		write(sample{b, 1, 5}, sample{a, 30 * hour, 6})
		write(sample{n, 1, 7})
		step(cutoffsAt(3, 48*hour, 49*hour)) // a proposal that came late
		step(cutoffsAt(5, none, none))
		write(sample{n, 1, 8}, sample{a, 2, 9})
		step(operation{samples: []sample{{a, 1, 10}, {n, 1, 11}, {a, 2, 9}}, replace: true})
		step(cutoffsAt(6, 2, hour))
		step(cutoffsAt(7, 1, hour))
		write(sample{a, 1, 12}, sample{b, 1, 13}, sample{b, 49 * hour, 14})
		step(operation{delete: &outbound.Deletion{Metric: a.Name(), Range: rangeOf(t, 2, 100*hour)}})
		step(cutoffsAt(8, 49*hour, 49*hour))
		step(cutoffsAt(9, none, none))
		write(sample{b, 48 * hour, 15})
		step(cutoffsAt(10, 48*hour, 48*hour))
		step(cutoffsAt(10, 49*hour, 49*hour))
		step(cutoffsAt(11, 24*hour, 24*hour))
		write(sample{a, 24 * hour, 16}, sample{n, 48 * hour, 17})
	})
}

// testForgottenSnapshot moves a shard with deletions and cut-offs to another store.
func testForgottenSnapshot(t env) {
	from, to := &script{subject: start(t, Options{}, 1)}, &script{subject: start(t, Options{}, 1)}
	a, n := seriesOf(t, `m{h="a"}`), seriesOf(t, "n")
	for _, o := range []operation{
		{samples: []sample{{a, 1, 1}, {a, 2, 2}, {n, 1, 3}, {n, hour, 4}, {a, hour, 4}, {a, hour, 5}}},
		{samples: []sample{{a, 2, 3}, {a, hour, 4}}, replace: true},
		{delete: &outbound.Deletion{Metric: a.Name(), Range: rangeOf(t, 1, 1)}},
		{retain: &metric.Cutoffs{Epoch: 1, Default: metric.Timestamp(5 * hour)}},
		{retain: &metric.Cutoffs{Epoch: 2, Default: metric.TimestampMin, Rules: []metric.CutoffRule{
			{Pattern: "n", Before: metric.Timestamp(hour)},
		}}},
		{samples: []sample{{a, 3, 6}, {n, hour, 4}}},
		{delete: &outbound.Deletion{Metric: n.Name(), Range: calendar.AllTime()}},
		{samples: []sample{{n, 2 * hour, 7}}},
	} {
		from.step(o)
		if o.delete != nil {
			from.flushAll()
		}
	}
	from.flushAll()
	to.step(operation{samples: []sample{{n, 1, 100}, {a, 1, 100}}})
	manifest := from.transfer(0, from.index, to.subject)
	to.install(0, manifest, from.index)
	to.log, to.index = from.log, from.index
	to.checkAll()
	for _, o := range []operation{ // The cut-offs came along.
		{samples: []sample{{n, 1, 1}, {n, hour, 2}}},
		{samples: []sample{{n, hour, 2}, {a, 1, 2}}},
		{retain: &metric.Cutoffs{Epoch: 1, Default: metric.Timestamp(2 * hour)}}, // earlier than what came along
		{retain: &metric.Cutoffs{Epoch: 3, Default: metric.TimestampMin}},
		{samples: []sample{{n, 1, 1}}},
		{delete: &outbound.Deletion{Metric: a.Name(), Range: calendar.AllTime()}},
	} {
		to.step(o)
		to.checkAll()
	}
	to.flushAll()
	to.crash()
	to.begin(1)
	to.checkAll()
}

func testListings(t env) {
	s := start(t, Options{}, 2)
	var parts [2][]sample
	for i, key := range []string{
		`cpu{host="b",zone="x"}`, `cpu{host="a",zone="y"}`, `cpu{host="c"}`, `cpu`, `mem{host="a"}`, `mem{rack="7"}`,
		"disk", `__exemplars__{host="a"}`,
	} {
		parts[i%2] = append(parts[i%2], sample{seriesOf(t, key), int64(i), 1})
	}
	for id, part := range parts {
		s.append(shard.ID(id), part...)
	}
	names, err := metric.NewSelection([]metric.Matcher{
		{Key: metric.NameKey, Op: metric.MatchPattern, Values: []string{"c.*|disk|__.*"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	check := func() {
		t.Helper()
		all := append(append([]sample(nil), parts[0]...), parts[1]...)
		for _, name := range []metric.Metric{{}, nameOf(t, "cpu"), nameOf(t, "none"), nameOf(t, "__exemplars__")} {
			for _, m := range []metric.Matchers{{}, matchersOf(t, metric.Tag{Key: "host", Value: "a"})} {
				for _, limit := range []int{0, 1, 3} {
					for _, kind := range []metric.ListingKind{
						metric.ListSeries, metric.ListMetrics, metric.ListTagKeys,
					} {
						s.checkList(metric.ListingSpec{Kind: kind, Metric: name, Matchers: m, Limit: limit}, all, 0, 1)
						s.checkList(metric.ListingSpec{
							Kind: kind, Metric: name, Names: names, Matchers: m, Limit: limit,
						}, all, 0, 1)
						s.checkList(metric.ListingSpec{Kind: kind, Metric: name, Matchers: m, Limit: limit, Since: 3},
							all, 0, 1)
					}
					for _, key := range []string{"host", "zone", "none"} {
						s.checkList(metric.ListingSpec{
							Kind: metric.ListTagValues, Key: key, Metric: name, Matchers: m, Limit: limit,
						}, all, 0, 1)
						s.checkList(metric.ListingSpec{
							Kind: metric.ListTagValues, Key: key, Metric: name, Matchers: m, Limit: limit, Since: 3,
						}, all, 0, 1)
					}
				}
			}
		}
	}
	check()
	s.cut(0, 1)
	s.flush(0, 1)
	check()
	s.delete(0, outbound.Deletion{Metric: nameOf(t, "mem"), Range: calendar.AllTime()}, true)
	parts[0] = slices.DeleteFunc(parts[0], func(x sample) bool { return x.series.Name() == nameOf(t, "mem") })
	check()
}

// testListingsBefore lists series that start on different days, of an indexed metric and of others, as their samples
// are flushed to runs and compacted.
func testListingsBefore(t env) {
	const day = 24 * 3600_000_000
	s := start(t, Options{}, 1)
	var all []sample
	check := func() {
		t.Helper()
		for _, before := range []metric.Timestamp{day, 3*day + 5, 3*day + 6, 8*day + 40, 9 * day, 20 * day} {
			for _, spec := range []metric.ListingSpec{
				{Kind: metric.ListSeries, Since: 2 * day},
				{Kind: metric.ListSeries, Matchers: matchersOf(t, metric.Tag{Key: "host", Value: "5"})},
				{Kind: metric.ListMetrics},
				{Kind: metric.ListTagKeys},
				{Kind: metric.ListTagValues, Key: "host", Metric: nameOf(t, "cpu"), Limit: 40},
			} {
				spec.Before = before
				s.checkList(spec, all, 0)
			}
		}
	}
	for round := range int64(2) { // The first sample of each series, and one that is later than all of these.
		var added []sample
		for host := range int64(70) {
			first := (1+host/2%8)*day + host
			own := fmt.Sprintf(`m%d{host="%d",key%d="x"}`, first/day, host, first/day)
			for _, key := range []string{fmt.Sprintf(`cpu{host="%d"}`, host), own} {
				added = append(added, sample{seriesOf(t, key), first + round*10*day, 1})
			}
		}
		s.append(0, added...)
		all = append(all, added...)
		check()
		s.cut(0, uint64(round+1))
		s.flush(0, uint64(round+1))
		check()
	}
	s.merge(0, true)
	check()
}

// testQueries runs queries that need more than plain partials, with samples in memory and in files.
func testQueries(t env) {
	s := start(t, Options{}, 1)
	samples := ramp(t, 0, 3000)
	where, err := aggregate.ParseWhere("value>1000")
	if err != nil {
		t.Fatal(err)
	}
	m := nameOf(t, "m")
	check := func() {
		t.Helper()
		for _, functions := range []string{
			"first,last", "stddev", "rate,increase,delta", "p50,p99.9", "count,avg,min,max,sum",
		} {
			for _, spec := range []aggregate.QuerySpec{
				{Metric: m},
				{Metric: m, GroupBy: []string{"h"}},
				{Metric: m, Window: windowOf(t, "1m"), GroupBy: []string{"h"}},
				{Metric: m, Where: where},
				{Metric: m, Where: where, Window: windowOf(t, "7s"), Range: rangeOf(t, 100*second, 500*second)},
			} {
				s.checkResult(spec, functionsOf(t, functions), samples, 0)
			}
		}
	}
	s.append(0, samples[:2000]...)
	s.cut(0, 1)
	s.flush(0, 1)
	s.append(0, samples[2000:]...)
	check()
	s.cut(0, 2)
	check()
	s.flush(0, 2)
	s.crash()
	s.begin(1)
	check()
}
