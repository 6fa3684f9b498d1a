package main

import (
	"context"

	"github.com/raftmetrics/raftmetrics/tests/bench/aged"
	"github.com/raftmetrics/raftmetrics/tests/bench/month"
)

// measureYear measures one node with the whole history.
func (t *agedTrial) measureYear(ctx context.Context) error {
	d := t.year
	return t.with(ctx, startNode, func(s *agedSystem) {
		s.load(ctx, d, aged.Steady, aged.Wide, aged.Churn, aged.Orders)
		s.repeated(ctx, d.MonthRate(), "in shards")
		s.repeated(ctx, d.DeltaTotal(), "in shards")
		if cpu := s.archive(ctx); s.err == nil {
			t.note("archiving: CPU s", cpu.Seconds())
		}
		for _, q := range d.LastHour() {
			s.cold(ctx, q, "cold")
			s.repeated(ctx, q, "warm")
		}
		for _, q := range []month.Query{d.LabelValues(), d.Daily()} {
			s.cold(ctx, q, "cold")
			s.restart(ctx)
			s.once(ctx, q, "restarted")
			s.repeated(ctx, q, "warm")
		}
		if traffic := s.cold(ctx, d.YearRate(), "cold"); traffic.Requests > 0 {
			t.note("year-rate, cold: round trips in sequence", traffic.RoundTrips)
		}
		s.repeated(ctx, d.YearRate(), "warm")
		s.repeated(ctx, d.MonthRate(), "warm")
		s.options.environment = append(s.options.environment, "ARCHIVE_CACHE=64MiB")
		if traffic := s.cold(ctx, d.MonthRate(), "64 MiB cache"); traffic.Requests > 0 {
			t.note("month-rate, 64 MiB cache: MiB needed", float64(traffic.Distinct)/float64(mebi))
			t.note("month-rate, 64 MiB cache: fetched / needed", float64(traffic.Bytes)/float64(traffic.Distinct))
		}
	})
}

// measureTenth compares the queries of the last hour with those on a tenth of the history.
func (t *agedTrial) measureTenth(ctx context.Context) error {
	return t.with(ctx, startNode, func(s *agedSystem) {
		s.load(ctx, t.tenth, aged.Churn, aged.Orders)
		s.archive(ctx)
		for _, q := range t.tenth.LastHour() {
			s.cold(ctx, q, "a tenth, cold")
			s.repeated(ctx, q, "a tenth, warm")
			for _, state := range []string{"cold", "warm"} {
				t.noteRatio(
					q.Name+", "+state+": whole history / a tenth",
					cpuRow(q, state),
					cpuRow(q, "a tenth, "+state),
				)
			}
		}
	})
}

func (t *agedTrial) measurePeer(ctx context.Context) error {
	return t.with(ctx, startPeer, func(s *agedSystem) {
		s.load(ctx, t.year, aged.Wide, aged.Steady)
		for _, q := range []month.Query{t.year.MonthRate(), t.year.YearRate()} {
			s.repeated(ctx, q, s.name)
			t.noteRatio(q.Name+": warm / "+s.name, cpuRow(q, "warm"), cpuRow(q, s.name))
		}
	})
}

// measureThree shows how three nodes share an aggregation, which is sent to the first.
func (t *agedTrial) measureThree(ctx context.Context) error {
	return t.with(ctx, startThree, func(s *agedSystem) {
		s.load(ctx, t.year, aged.Churn)
		s.archive(ctx)
		s.cold(ctx, t.year.Daily(), "three nodes, cold")
		s.once(ctx, t.year.Daily(), "three nodes, warm")
	})
}
