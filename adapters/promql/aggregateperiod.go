package promql

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/adapters/format/dialect"
	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// With a period, aggregate() at the time t has the milliseconds from the start of t's period up to t. With a grace, it
// also has the whole of each period that ended less than the grace before t.

var periodParams = []string{"period", "timezone", "window_offset", "grace"}

// callPeriod has the parameters of a call that concern its period. It is zero for a call without one.
type callPeriod struct {
	calendar.Period

	grace     millis
	arguments []string // as the call has them
}

// HasPeriod reports whether a valid expression calls aggregate() with a period.
func HasPeriod(expression parser.Expr) bool {
	return slices.ContainsFunc(callsOf(expression, dialect.Aggregate), func(call *parser.Call) bool {
		arguments, err := parseAggregateCall(call)
		return err == nil && !arguments.period.IsZero()
	})
}

// cutPeriod removes the parameters of the period from those of a call, and parses them.
func cutPeriod(query url.Values) (period callPeriod, err error) {
	own := url.Values{}
	for _, name := range periodParams {
		for _, value := range query[name] {
			own.Add(name, value)
			period.arguments = append(period.arguments, name+"="+value)
		}
		query.Del(name)
	}
	if len(own) == 0 {
		return period, nil
	}
	if !own.Has("period") {
		return period, fault.Field("period", "is missing", `one such as "period=1mo" beside `+period.arguments[0])
	}
	p, err := params.ParseTimed(own.Encode(), time.Time{}, periodParams...)
	if err != nil {
		return period, err
	}
	var offset calendar.WindowOffset
	if text, given := p.Get("window_offset"); given {
		if offset, err = calendar.ParseWindowOffset(text); err != nil {
			return period, err
		}
	}
	if period.Period, err = calendar.ParsePeriod(own.Get("period"), p.Zone, offset); err != nil {
		return period, err
	}
	grace, err := p.Duration("grace")
	period.grace = grace.Milliseconds()
	if err == nil && own.Has("grace") && (period.grace == 0 || grace > graceMax) {
		err = fault.Field("grace", "is "+fault.Quote(own.Get("grace")), "a duration above zero, up to 1y, such as 3m")
	}
	return period, err
}

// graceMax bounds the periods of one step.
const graceMax = 365 * 24 * time.Hour

// check returns an error if the rest of a call does not suit its period.
func (p *callPeriod) check(width time.Duration, groupBy []string) error {
	const day = 24 * time.Hour
	switch {
	case p.IsZero():
		return nil
	case width < p.Longest():
		return errAggregate(fmt.Sprintf("its range [%s] is shorter than the longest period of %s; write [%dd]",
			model.Duration(width), p.String(), p.Longest()/day+1))
	case p.grace > 0 && slices.Contains(groupBy, aggregate.PeriodLabel):
		return errAggregate("grace adds the label " + aggregate.PeriodLabel + ", so group_by cannot have it")
	}
	return nil
}

// stepRun is a part of the steps of a call, at the times that its offset has shifted them to.
type stepRun struct{ first, count, step millis }

func (s stepRun) at(i int64) millis { return s.first + i*s.step }

// within returns the steps from one time up to, but without, another.
func (s stepRun) within(from, until millis) stepRun {
	before := func(t millis) int64 { return min(s.count, (max(0, t-s.first)+s.step-1)/s.step) }
	return stepRun{first: s.at(before(from)), count: before(until) - before(from), step: s.step}
}

// computePeriods reads each period that a step shows.
func (n *aggregateCall) computePeriods(ctx context.Context, t target, period callPeriod) error {
	all := stepRun{first: t.start.UnixMilli() - n.offset, count: t.steps(), step: max(1, t.step.Milliseconds())}
	fn := n.request.Aggregations[0]
	for next := all.first - period.grace; ; {
		later := all.within(next, all.at(all.count))
		if later.count == 0 {
			return nil
		}
		start, end := period.Bounds(micros(max(next, later.first-period.grace), 0))
		one := periodRead{aggregateCall: n, fn: fn, start: start.UnixMilli(), end: end.UnixMilli()}
		if period.grace > 0 {
			one.label = []metric.Tag{{Key: aggregate.PeriodLabel, Value: period.Name(start)}}
		}
		if err := one.compute(ctx, all.within(one.start, one.end+period.grace)); err != nil {
			return err
		}
		if one.end <= next { // The times are beyond those of samples.
			return nil
		}
		next = one.end
	}
}

// periodRead computes one period of a call.
type periodRead struct {
	*aggregateCall

	fn         aggregate.Aggregation
	start, end millis
	label      []metric.Tag
}

// compute reads the samples once if the aggregation follows from windows, and otherwise once for each step before the
// period's end.
func (p *periodRead) compute(ctx context.Context, steps stepRun) error {
	if steps.count > 1 && p.fn.RunningInputs() != nil {
		return p.computeRunning(ctx, steps)
	}
	during := steps.within(p.start, p.end)
	for i := range during.count {
		if err := p.readWhole(ctx, stepRun{first: during.at(i), count: 1, step: steps.step}); err != nil {
			return err
		}
	}
	if after := steps.within(p.end, steps.at(steps.count)); after.count > 0 {
		return p.readWhole(ctx, after)
	}
	return nil
}

// readWhole gives all steps the value of the period up to the first step.
func (p *periodRead) readWhole(ctx context.Context, steps stepRun) error {
	p.request.Aggregations = []aggregate.Aggregation{p.fn}
	last := min(steps.first, p.end-1)
	return p.readWindows(ctx, p.start, last, last+1-p.start, func(result *aggregate.Result) error {
		if err := p.from.take(float64(int64(result.GroupCount)*steps.count) * pointBytes); err != nil {
			return err
		}
		for r := result.Read(); r.NextGroup(); {
			if r.NextWindow() {
				p.addPoints(p.indexOf(slices.Concat(r.Tags, p.label)), r.Values[0], steps)
			}
		}
		return nil
	})
}

func (p *periodRead) addPoints(index int, value aggregate.Value, steps stepRun) {
	if value.Null {
		return
	}
	series := &p.matrix[index]
	for i := range steps.count {
		series.Floats = append(series.Floats, promql.FPoint{T: steps.at(i) + p.offset, F: value.Number})
	}
}

// runningGroup is a group whose steps before next have their points.
type runningGroup struct {
	aggregate.Running

	next millis
}

// runningRead adds up the windows of one period.
type runningRead struct {
	*periodRead

	steps  stepRun
	groups map[int]*runningGroup // by the index of the series
}

// computeRunning reads one window up to the first step, and then a window for each further step.
func (p *periodRead) computeRunning(ctx context.Context, steps stepRun) error {
	p.request.Aggregations = p.fn.RunningInputs()
	r := runningRead{periodRead: p, steps: steps, groups: map[int]*runningGroup{}}
	leadLast, last := min(steps.first, p.end-1), min(steps.at(steps.count-1), p.end-1)
	if err := r.readWindows(ctx, p.start, leadLast, leadLast+1-p.start, r.add); err != nil {
		return err
	}
	if err := r.readSteps(ctx, leadLast+1, last); err != nil {
		return err
	}
	for index, group := range r.groups {
		if err := r.advance(index, group, steps.at(steps.count)); err != nil {
			return err
		}
	}
	return nil
}

// readSteps adds the milliseconds from first to last, in windows that end with the steps.
func (r *runningRead) readSteps(ctx context.Context, first, last millis) error {
	if last < first {
		return nil
	}
	err := r.readWindows(ctx, first, last, r.steps.step, r.add)
	if windows := (last-first)/r.steps.step + 1; windows > 1 && mayNeedFewerWindows(err, 1) {
		middle := first + windows/2*r.steps.step
		if err := r.readSteps(ctx, first, middle-1); err != nil {
			return err
		}
		return r.readSteps(ctx, middle, last)
	}
	return err
}

// add adds the windows of a result, each of which counts from the step at its last millisecond on.
func (r *runningRead) add(result *aggregate.Result) error {
	for windows := result.Read(); windows.NextGroup(); {
		index := r.indexOf(slices.Concat(windows.Tags, r.label))
		for windows.NextWindow() {
			at := windows.End.UnixMilli() - 1
			group := r.groups[index]
			if group == nil {
				group = &runningGroup{Running: aggregate.NewRunning(r.fn), next: at}
				r.groups[index] = group
			}
			if err := r.advance(index, group, at); err != nil {
				return err
			}
			group.Add(windows)
		}
	}
	return nil
}

// advance gives a group's value to its steps before a time.
func (r *runningRead) advance(index int, group *runningGroup, until millis) error {
	steps := r.steps.within(group.next, until)
	group.next = until
	value, err := group.Value()
	if err == nil {
		err = r.from.take(float64(steps.count) * pointBytes)
	}
	if err == nil {
		r.addPoints(index, value, steps)
	}
	return err
}
