package backfill_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/rules/backfill"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/samplestore"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// engine has a result for each evaluation, and fails now and then.
type engine struct {
	t     *testing.T
	calls int
	first map[string]time.Time // the first evaluation of each rule
}

func (*engine) Reads(r *rule.Rule) ([]string, bool) { return []string{r.Expression}, true }

func (*engine) Inputs(*rule.Rule) []rule.Input { return nil }

func (*engine) Lookback(*rule.Rule) (time.Duration, error) { return 10 * time.Minute, nil }

func (e *engine) RecordRange(
	_ context.Context, g *rule.Group, r *rule.Rule, from, to time.Time, use func(rule.SeriesResult) error,
) error {
	e.calls++
	switch {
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

func (*store) Scan(inbound.ScanRequest) inbound.Cursor { return &samplestore.Pages{} }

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
		g := rule.Group{File: "f", Name: "g", Interval: time.Minute, Rules: []rule.Rule{
			{Record: "a", Expression: "raw"}, {Record: "b", Expression: "a"},
		}}
		e, s := &engine{t: t, first: map[string]time.Time{}}, &store{samples: map[string]map[metric.Timestamp]bool{}}
		r := newRig(t, g)
		r.config.Engine, r.config.Recorder, r.config.Queries = e, s, s
		r.retain("raw", 24*time.Hour)
		b := backfill.New(r.config)
		now := time.Now()
		reply, err := b.Backfill(t.Context(), inbound.BackfillRequest{
			File: "f", From: metric.Timestamp(now.Add(-48 * time.Hour).UnixMicro()),
			To: metric.Timestamp(now.UnixMicro()),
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

var errNoLeader = fault.New(fault.Unavailable, "no_leader", "an election")

// TestSeriesThatEndAreMarkedStale has a series that ends within a slice, and again with the first slice of 120 steps.
func TestSeriesThatEndAreMarkedStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, start := oneRule()
		start = start.Add(-5 * time.Hour)
		minute := func(n int) time.Time { return start.Add(time.Duration(n) * time.Minute) }
		r := newRig(t, g)
		r.noForeign()
		result := r.resultAt(minute(0), minute(1), minute(119), minute(130))
		r.expectRange(minute(0), minute(119)).DoAndReturn(result)
		r.expectRange(minute(120), minute(130)).Return(errNoLeader)
		r.expectRange(minute(120), minute(130)).DoAndReturn(result)
		written := r.logWrites(start)
		reply, err := r.backfill(request(start, minute(130)))
		want := []string{"0=1", "1=1", "2=stale", "119=1", "130=1", "120=stale"}
		if err != nil || !reply.Complete || reply.Samples != len(want) || !slices.Equal(*written, want) {
			t.Errorf("Backfill = %+v, %v and wrote %q, want %q", reply, err, *written, want)
		}
	})
}

func TestTheFutureIsNotBackfilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, start := oneRule()
		r := newRig(t, g)
		r.noForeign()
		r.expectRange(start, start.Add(time.Hour))
		if reply, err := r.backfill(request(start, time.Now().Add(time.Hour))); err != nil || !reply.Complete {
			t.Errorf("Backfill = %+v, %v, want it complete", reply, err)
		}
	})
}

func TestForeignSamplesMustBeConfirmed(t *testing.T) {
	for confirmed, accepted := range map[int64]bool{0: false, 1: false, 2: true} {
		synctest.Test(t, func(t *testing.T) {
			g, start := oneRule()
			r := newRig(t, g)
			page := func(at ...int64) rawdata.Series {
				column := rawdata.NewColumn(at, make([]float64, len(at)))
				return rawdata.Series{Series: r.output(), Columns: []rawdata.Column{column}}
			}
			own, next := start.UnixMicro(), start.Add(2*time.Second)
			r.queries.Scan(anything).Return(&samplestore.Pages{page(own, own+1e6), page(next.UnixMicro())})
			if accepted {
				r.noForeign()
				r.expectRange(anything, anything)
			}
			req := request(start, time.Now())
			req.Overwrite = confirmed
			if _, err := r.backfill(req); accepted != (err == nil) ||
				err != nil && fault.From(err).Code() != "samples_of_others" {
				t.Errorf("with %d of 2 foreign samples confirmed: %v", confirmed, err)
			}
		})
	}
}

func TestPermanentErrorsAreNotRetried(t *testing.T) {
	for _, want := range []error{
		fault.New(fault.DiskFull, "disk_full", "the disk is full"),
		fault.New(fault.Unprocessable, "bad_query", "many-to-many matching"),
		fault.New(fault.Conflict, "query_ended", "ended by an operator"),
		context.Canceled,
	} {
		synctest.Test(t, func(t *testing.T) {
			g, start := oneRule()
			r := newRig(t, g)
			r.noForeign()
			r.expectRange(anything, anything).Return(want)
			if _, err := r.backfill(request(start, time.Now())); !errors.Is(err, want) {
				t.Errorf("Backfill = %v, want %v", err, want)
			}
		})
	}
}

// TestDeadlineReportsProgress also starts a second backfill during the first, and a third after it.
func TestDeadlineReportsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, start := oneRule()
		start = start.Add(-5 * time.Hour)
		r := newRig(t, g)
		r.noForeign()
		r.expectRange(start, anything).Times(2)
		r.expectRange(start.Add(2*time.Hour), anything).Return(errNoLeader).MinTimes(2).MaxTimes(11)
		b := backfill.New(r.config)
		time.AfterFunc(time.Second, func() {
			if _, err := b.Backfill(t.Context(), request(start, start)); !errors.Is(err, backfill.ErrBusy) {
				t.Errorf("a concurrent Backfill = %v, want %v", err, backfill.ErrBusy)
			}
		})
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		reply, err := b.Backfill(ctx, request(start, time.Now()))
		if want := stamp(start.Add(2 * time.Hour)); err != nil || reply.Complete || reply.Next != want {
			t.Errorf("Backfill = %+v, %v, want it to continue at %v", reply, err, want)
		}
		if _, err := b.Backfill(t.Context(), request(start, start)); err != nil {
			t.Errorf("the next Backfill = %v", err)
		}
	})
}

func TestRulesAreSelectedByFileAndGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, start := oneRule()
		group := func(file, name string) rule.Group {
			return rule.Group{
				File: file, Name: name, Interval: time.Minute, Rules: []rule.Rule{g.Rules[0], {Alert: "A"}},
			}
		}
		r := newRig(t)
		r.noForeign()
		r.config.Registry.Set("files", []rule.Group{group("x.yml", "g"), group("y.yml", "g"), group("y.yml", "h")})
		isWanted := gomock.Cond(func(g *rule.Group) bool { return g.Key() == rule.Key{File: "y.yml", Name: "g"} })
		r.engine.RecordRange(anything, isWanted, &g.Rules[0], anything, anything, anything)
		req := request(start, time.Now())
		req.File, req.Group = "y.yml", "g"
		if _, err := r.backfill(req); err != nil {
			t.Errorf("Backfill = %v", err)
		}
		req.Group = "missing"
		if _, err := r.backfill(req); fault.KindOf(err) != fault.NotFound {
			t.Errorf("for an unknown group: %v, want NotFound", err)
		}
		r.fenceErr = errNoLeader
		if _, err := r.backfill(req); !errors.Is(err, errNoLeader) {
			t.Errorf("without a leader: %v, want %v", err, errNoLeader)
		}
	})
}

// TestStartFollowsRetention retains the metric raw for an hour, and backfills 90 minutes.
func TestStartFollowsRetention(t *testing.T) {
	f := func(expression string, offset, wantAge time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(59 * time.Minute) // The cut-off moves at the full hour, and counts two minutes early.
			g, start := oneRule()
			g.Rules[0].Expression, g.QueryOffset = expression, offset
			r := newRig(t, g)
			r.retain("raw", time.Hour)
			start = start.Add(-30 * time.Minute)
			r.noForeign()
			var want []inbound.BackfillStart
			first := start
			if wantAge > 0 {
				from := time.Now().Add(-wantAge)
				want, first = []inbound.BackfillStart{
					{Group: "g", Record: "a", From: stamp(from)},
				}, g.Next(from.Add(-1))
			}
			r.expectRange(first, anything)
			if reply, err := r.backfill(request(start, time.Now())); err != nil || !slices.Equal(reply.Later, want) {
				t.Errorf("%s: Backfill = %+v, %v, want the later starts %+v", expression, reply, err, want)
			}
		})
	}
	f("other", 0, 0)
	f("raw", 0, 59*time.Minute)
	f("raw", 10*time.Minute, 49*time.Minute)
	f("*", 0, 59*time.Minute)
}

func TestRejectedSamplesAreNotCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, start := oneRule()
		end := start.Add(time.Minute)
		r := newRig(t, g)
		r.noForeign()
		r.expectRange(start, end).DoAndReturn(r.resultAt(start, end))
		r.recorder.Record(anything, anything).DoAndReturn(
			func(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
				req.Rejections.Note(errors.New("expired"), 0)
				return inbound.RecordReply{}, nil
			})
		if reply, err := r.backfill(request(start, end)); err != nil || reply.Samples != 1 {
			t.Errorf("Backfill = %+v, %v, want 1 of the 2 samples", reply, err)
		}
	})
}

func TestQueryOffsetShiftsStaleMarkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, start := oneRule()
		g.QueryOffset = 10 * time.Minute
		end := start.Add(2 * time.Minute)
		r := newRig(t, g)
		r.noForeign()
		r.expectRange(start, end).DoAndReturn(r.resultAt(start, end))
		written := r.logWrites(start)
		_, err := r.backfill(request(start, end))
		if want := []string{"-10=1", "-9=stale", "-8=1"}; err != nil || !slices.Equal(*written, want) {
			t.Errorf("Backfill = %v and wrote %q, want %q", err, *written, want)
		}
	})
}

func TestClosedDaysAreNotBackfilled(t *testing.T) {
	t.Parallel()
	g, at := oneRule()
	r, state := newRig(t, g), states.New(t, "a")
	closed := archive.State{Settings: archive.Settings{URL: "/archive"}, Closing: archive.DayOf(stamp(at)) - 1}
	if err := errors.Join(state.SetFormatLevel(cluster.LevelMin), state.InheritArchive(closed)); err != nil {
		t.Fatal(err)
	}
	r.config.View = meta.NewView(state)
	start := closed.Closing.Start().Time().Add(at.Sub(at.Truncate(time.Minute))) // the first evaluation
	end := start.Add(time.Minute)
	f := func(to time.Time, wantSamples int) {
		t.Helper()
		reply, err := r.backfill(request(start.Add(-48*time.Hour), to))
		if !errors.Is(err, archive.ErrClosed) || reply.Samples != wantSamples {
			t.Errorf("%+v, %v; want %d samples and %v", reply, err, wantSamples, archive.ErrClosed)
		}
	}
	f(start.Add(-time.Hour), 0)
	r.noForeign()
	r.expectRange(start, end).DoAndReturn(r.resultAt(start, end))
	r.logWrites(start)
	f(end, 2)
}

// TestLeftoversAreReported has stored results at the minutes 0 to 5.
func TestLeftoversAreReported(t *testing.T) {
	f := func(reproducedByRule [][]int, others []rule.Rule, want ...int) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			g, start := oneRule()
			g.Rules = slices.Repeat(g.Rules, len(reproducedByRule))
			minute := func(n int) time.Time { return start.Add(time.Duration(n) * time.Minute) }
			r := newRig(t, g)
			r.config.Registry.Set("files", []rule.Group{g, {File: "other", Interval: time.Second, Rules: others}})
			column := rawdata.NewRegularColumn(start.UnixMicro(), 60e6, make([]float64, 6))
			for range 1 + len(g.Rules) {
				r.queries.Scan(anything).
					Return(&samplestore.Pages{{Series: r.output(), Columns: []rawdata.Column{column}}})
			}
			for _, minutes := range reproducedByRule {
				var times []time.Time
				for _, n := range minutes {
					times = append(times, minute(n))
				}
				r.expectRange(start, minute(5)).DoAndReturn(r.resultAt(times...))
			}
			r.logWrites(start)
			reply, err := r.backfill(request(start, minute(5)))
			var got []int
			for _, l := range reply.Leftover {
				got = append(got, l.Samples, int((l.From-stamp(start))/60e6), int((l.To-stamp(start))/60e6))
			}
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%v, %v: count, first and last are %v (%v), want %v", reproducedByRule, others, got, err, want)
			}
		})
	}
	f([][]int{{}}, nil, 6, 0, 5)
	f([][]int{{0, 1, 5}}, nil, 3, 2, 4)
	f([][]int{{0, 1, 5}, {2, 3, 4}}, nil)
	f([][]int{{}}, []rule.Rule{{Record: "a"}})
	f([][]int{{}}, []rule.Rule{{Record: "a", Labels: map[string]string{"k": "v"}}}, 6, 0, 5)
}
