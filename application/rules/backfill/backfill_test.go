package backfill_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/rules/backfill"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// engine has a result for each evaluation, and fails now and then.
type engine struct {
	t     *testing.T
	calls int
	first map[string]time.Time // the first evaluation of each rule
}

func (*engine) Reads(r *rule.Rule) ([]string, bool) { return []string{r.Expression}, true }

func (*engine) Lookback(*rule.Rule) (time.Duration, error) { return 10 * time.Minute, nil }

func (e *engine) RecordRange(_ context.Context, g *rule.Group, r *rule.Rule, from, to time.Time, use func(rule.SeriesResult) error) error {
	switch e.calls++; {
	case e.calls == 5:
		return fault.New(fault.Unavailable, "no_leader", "an election")
	case to.Sub(from) > 5*time.Hour:
		return rawdata.ErrTooMany
	}
	if at, known := e.first[r.Record]; !known || from.Before(at) {
		e.first[r.Record] = from
	}
	name, err := metric.New(r.Record)
	if err != nil {
		e.t.Fatal(err)
	}
	series, err := metric.NewSeries(name, metric.Tags{})
	if err != nil {
		e.t.Fatal(err)
	}
	c := rule.SeriesResult{Series: series}
	for at := from; !at.After(to); at = at.Add(g.Interval) {
		c.Points = append(c.Points, rule.Point{At: metric.Timestamp(at.UnixMicro()), Value: 1})
	}
	return use(c)
}

// store has the samples that were recorded, and no foreign ones.
type store struct {
	inbound.Recorder
	inbound.Queries
	samples map[string]map[metric.Timestamp]bool
}

func (*store) SamplesPage(context.Context, inbound.PageRequest) (inbound.Page, func(), error) {
	return inbound.Page{}, func() {}, nil
}

func (s *store) Record(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	for _, o := range req.Observations {
		sample := o.At(0)
		name := sample.Series().Name().String()
		if s.samples[name] == nil {
			s.samples[name] = map[metric.Timestamp]bool{}
		}
		s.samples[name][sample.Timestamp()] = true
	}
	return inbound.RecordReply{}, nil
}

// TestNothingIsComputedFromExpiredSamples backfills two days of a rule whose input is retained for one day, and of
// another rule that reads its output. Every evaluation that can be computed is stored, despite failures in between.
func TestNothingIsComputedFromExpiredSamples(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := rule.Group{File: "f", Name: "g", Interval: time.Minute, Rules: []rule.Rule{{Record: "a", Expression: "raw"}, {Record: "b", Expression: "a"}}}
		e, s := &engine{t: t, first: map[string]time.Time{}}, &store{samples: map[string]map[metric.Timestamp]bool{}}
		r := newRig(t, g)
		r.config.Engine, r.config.Recorder, r.config.Queries = e, s, s
		r.retain("raw", 24*time.Hour)
		b := backfill.New(r.config)
		now := time.Now()
		reply, err := b.Backfill(t.Context(), inbound.BackfillRequest{
			File: "f", From: metric.Timestamp(now.Add(-48 * time.Hour).UnixMicro()), To: metric.Timestamp(now.UnixMicro()),
			Watch: func(ctx context.Context, _, _ metric.Timestamp) (context.Context, func(error) error) {
				return ctx, func(err error) error { return err }
			},
		})
		if err != nil || !reply.Complete || len(reply.Later) != 2 {
			t.Fatalf("%+v, %v", reply, err)
		}
		for name, behind := range map[string]time.Duration{"a": 10 * time.Minute, "b": 20 * time.Minute} {
			complete := now.Add(-24*time.Hour + behind)
			if e.first[name].Before(complete) || e.first[name].After(complete.Add(2*time.Hour)) {
				t.Errorf("%s begins at %s, want soon after %s", name, e.first[name], complete)
			}
			if got, want := len(s.samples[name]), int(g.Slot(now).Sub(e.first[name])/time.Minute)+1; got != want {
				t.Errorf("%s has %d results, want %d", name, got, want)
			}
		}
	})
}
