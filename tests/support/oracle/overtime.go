package oracle

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/overtime"
)

// hold is how long a value holds in all queries.
const hold = 30 * time.Hour

func (q Query) takesHold() bool {
	return slices.Contains([]string{"integral", "duration", "last"}, q.Function)
}

// DifferencesOverTime is Differences for the functions rate, integral and duration, of a range that has ended. With
// windows and ByHost it also takes last, which is filled with previous values.
func (m Model) DifferencesOverTime(q Query, got Result) (differences []string) {
	definition := overtime.Query{
		From: q.From.UnixMicro(), To: q.Until.UnixMicro() - 1, Now: math.MaxInt64, Hold: hold.Microseconds(),
		Passes: func(float64) bool { return true },
	}
	byHost := map[string]overtime.Series{}
	for _, s := range m[q.Kind] {
		if q.Host == "" || q.Host == s.Host {
			byHost[s.Host] = append(byHost[s.Host], overtime.Point{At: s.At.UnixMicro(), Value: s.Value})
		}
	}
	groups := map[string][]overtime.Series{}
	for host, series := range byHost {
		group := q.cell(host, q.From).Host
		groups[group] = append(groups[group], series)
		definition.Selected = append(definition.Selected, series)
	}
	sampled, expected := m.terms(q), map[Cell]bool{}
	for host, group := range groups {
		for from := q.From; from.Before(q.Until); {
			start, end := q.window(from)
			cell := q.cell(host, start)
			want, tolerance, defined := q.overTime(definition, group, start, end)
			if defined && (q.Function != "rate" || sampled[cell] != nil) {
				expected[cell] = true
				if value, ok := got[cell]; !ok || !(math.Abs(value-want) <= tolerance) {
					differences = append(
						differences,
						fmt.Sprintf("%v is %v (present: %v), want %v", cell, value, ok, want),
					)
				}
			}
			from = end
		}
	}
	for cell, value := range got {
		if !expected[cell] && (q.Function != "duration" || value != 0) {
			differences = append(differences, fmt.Sprintf("%v is %v, but has no value", cell, value))
		}
	}
	slices.Sort(differences)
	return differences
}

// overTime returns the function of a group in a window.
func (q Query) overTime(
	definition overtime.Query, group []overtime.Series, start, end time.Time,
) (value, tolerance float64, defined bool) {
	var w overtime.Window
	if q.Window != "" {
		w = overtime.Window{Start: start.UnixMicro(), End: end.UnixMicro()}
	}
	if q.Function == "rate" {
		rate := definition.Rate(group, w)
		return rate.Value, 1e-13 * rate.Magnitude, rate.Known
	}
	if q.Function == "last" {
		for _, p := range group[0] {
			if p.At < min(w.End, definition.To+1) {
				value, defined = p.Value, p.At+definition.Hold > max(w.Start, definition.From)
			}
		}
		return value, 0, defined
	}
	held := definition.Held(group, w)
	if q.Function == "duration" {
		return held.Seconds, 1e-15 * held.Seconds, held.Covered
	}
	return held.Integral, 1e-14 * held.Largest * held.Seconds, held.Covered
}
