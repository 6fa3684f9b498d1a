package aggregate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The details of an error that say at which times its PromQL must be evaluated. They are named after the parameters
// of Prometheus' API: DetailTime for an instant query, and the others for a range query.
const (
	DetailTime  = "time"
	DetailStart = "start"
	DetailEnd   = "end"
	DetailStep  = "step"
)

// PeriodLabel tells the periods apart in a call of aggregate() that has a grace.
const PeriodLabel = "period_start"

// allTimeRange is the longest range of aggregate().
const allTimeRange = "[100y]"

// promQLTimes makes a call of aggregate() cover the times of a request.
type promQLTimes struct {
	rangeText  string // such as [5m]
	path       string // of Prometheus' API; empty if the request came from there
	parameters []promQLParameter
}

type promQLParameter struct{ name, value string }

// promQLTimesOf returns the times of a request, whose windows are those of its result. It returns false if those
// windows differ in length, as months do, since the steps of PromQL cannot.
func promQLTimesOf(req *Request, result *Result) (promQLTimes, bool) {
	if req.PromQLRange != "" {
		return promQLTimes{rangeText: req.PromQLRange}, true
	}
	if !req.Query.window.IsZero() {
		return timesOfWindows(result)
	}
	last := req.Query.span.To()
	if last == metric.TimestampMax {
		last = req.Now
	}
	if req.beginsWithSamples() {
		return instantTimes(allTimeRange, last), true
	}
	return instantTimes("["+promQLDuration(last-req.Query.span.From())+"]", last), true
}

// timesOfWindows has a step in the last millisecond of each window, since a range of PromQL looks back from its step.
func timesOfWindows(result *Result) (promQLTimes, bool) {
	var width, firstEnd, lastEnd metric.Timestamp
	for r := result.Read(); r.NextGroup(); {
		for r.NextWindow() {
			if width == 0 {
				width, firstEnd, lastEnd = r.End-r.Start, r.End, r.End
			}
			if r.End-r.Start != width || (r.End-firstEnd)%width != 0 {
				return promQLTimes{}, false
			}
			firstEnd = min(firstEnd, r.End)
			lastEnd = max(lastEnd, r.End)
		}
	}
	if width == 0 || int64(width)%microsPerSecond != 0 {
		return promQLTimes{}, false
	}
	step := promQLDuration(width)
	if firstEnd == lastEnd {
		return instantTimes("["+step+"]", lastEnd-1), true
	}
	return promQLTimes{rangeText: "[" + step + "]", path: "/api/v1/query_range", parameters: []promQLParameter{
		{DetailStart, promQLTime(firstEnd - 1)}, {DetailEnd, promQLTime(lastEnd - 1)}, {DetailStep, step},
	}}, true
}

func instantTimes(rangeText string, last metric.Timestamp) promQLTimes {
	return promQLTimes{
		rangeText: rangeText, path: "/api/v1/query", parameters: []promQLParameter{{DetailTime, promQLTime(last)}},
	}
}

// instruction returns how to run a query at these times. It ends with the query.
func (t promQLTimes) instruction(query string) string {
	if t.path == "" {
		return query
	}
	pairs := make([]string, len(t.parameters))
	for i, p := range t.parameters {
		pairs[i] = p.name + "=" + p.value
	}
	return fmt.Sprintf("call %s with %s, query=%s", t.path, strings.Join(pairs, ", "), query)
}

func promQLTime(t metric.Timestamp) string { return t.MillisecondStart().String() }

type durationUnit struct {
	suffix  string
	seconds int64
}

var durationUnits = []durationUnit{{"d", 86400}, {"h", 3600}, {"m", 60}, {"s", 1}}

// promQLDuration rounds a length up to whole seconds, and writes it in the largest unit that divides it.
func promQLDuration(length metric.Timestamp) string {
	seconds := max(1, (int64(length)+microsPerSecond-1)/microsPerSecond)
	unit := durationUnits[slices.IndexFunc(durationUnits, func(u durationUnit) bool { return seconds%u.seconds == 0 })]
	return fmt.Sprintf("%d%s", seconds/unit.seconds, unit.suffix)
}
