package duck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// This file finds the time bounds that a statement only implies. Without them it would read every day, and so need the
// archive for a result about recent ones.

const (
	// alternativesMax bounds the values of IN and the operands of OR whose times are evaluated, by a query each.
	alternativesMax = 100
	// zoneOffsetMax exceeds the offset of any time zone.
	zoneOffsetMax = 16 * hour
)

// anyOf limits the times of each table to the range that covers all alternatives.
func (s *selection) anyOf(alternatives []node, references []*reference, apply func(node, []*reference)) {
	if len(alternatives) > alternativesMax {
		return
	}
	for _, r := range references {
		from, to := int64(metric.TimestampMax), int64(metric.TimestampMin)
		for _, alternative := range alternatives {
			one := *r
			one.read = everything(r.name)
			apply(alternative, []*reference{&one})
			from, to = min(from, one.read.From), max(to, one.read.To)
		}
		r.limit(from, to)
	}
}

func (r *reference) limit(from, to int64) {
	r.read.From, r.read.To = max(r.read.From, from), min(r.read.To, to)
}

// unwrapTime returns what an expression truncates or converts to a zone, and by how much it can be later than that.
func unwrapTime(n node) (inner node, aheadMax int64) {
	switch name := strings.ToLower(n.text("function_name")); {
	case slices.Contains([]string{"DATE", "TIMESTAMP", typeInstant}, n.child("cast_type").text("id")):
		return unwrapTime(n.child("child"))
	case len(n.list("children")) != 2 || !isPlainCall(n):
	case name == "date_trunc", name == "datetrunc", name == "time_bucket":
		return unwrapTime(n.item("children", 1))
	case name == "local_time":
		inner, aheadMax = unwrapTime(n.item("children", 0))
		return inner, aheadMax + zoneOffsetMax
	}
	return n, 0
}

// compareTime applies a comparison of the time column, or of an expression that unwrapTime reduces to it.
func (s *selection) compareTime(r *reference, comparison string, left, right node) {
	at, known := s.constants.instant(right)
	switch {
	case !known:
	case left.text("type") == typeColumn:
		limitTime(&r.read, comparison, at)
	case !strings.HasPrefix(comparison, "COMPARE_LESSTHAN") && at.floor >= 0:
		_, aheadMax := unwrapTime(left)
		midnight := at.floor - at.floor%day // a string that is compared with a date loses its time of day
		r.read.From = max(r.read.From, midnight-aheadMax)
	}
}

// link says that the rows of one table matter only at the times of another.
type link struct{ from, to *reference }

// join applies the condition of a join to the tables whose rows it drops if they have no match.
func (s *selection) join(n node, left, right []*reference) {
	all := slices.Concat(left, right)
	dropped := map[string][]*reference{"INNER": all, "LEFT": right, "RIGHT": left}[n.text("join_type")]
	if n.text("ref_type") != "REGULAR" {
		return
	}
	s.where(n.child("condition"), dropped)
	for _, from := range all {
		for _, to := range dropped {
			if from != to && s.isMetric(from) && s.isMetric(to) && s.equatesTimes(n, from, to) {
				s.links = append(s.links, link{from: from, to: to})
			}
		}
	}
}

func (s *selection) isMetric(r *reference) bool {
	return r.filtered && s.columns[r.name] != nil && !s.withNames[strings.ToLower(r.name)]
}

// equatesTimes reports whether a join matches only rows in which two of its tables have the same time.
func (s *selection) equatesTimes(join node, a, b *reference) bool {
	isTime := func(name any) bool { return sameName(fmt.Sprint(name), columnTime) }
	if slices.ContainsFunc(join.list("using_columns"), isTime) {
		return join.child("left").text("type") == typeTable && join.child("right").text("type") == typeTable
	}
	isTimeOf := func(n node, r *reference) bool {
		return len(n.list("column_names")) > 1 && s.columnOf(n, r).name == columnTime
	}
	return slices.ContainsFunc(conjuncts(join.child("condition")), func(c node) bool {
		x, y := c.child("left"), c.child("right")
		return c.text("type") == "COMPARE_EQUAL" &&
			((isTimeOf(x, a) && isTimeOf(y, b)) || (isTimeOf(x, b) && isTimeOf(y, a)))
	})
}

// followLinks passes time bounds along the links of a FROM clause, and forgets these.
func (s *selection) followLinks() {
	for range s.links {
		for _, l := range s.links {
			l.to.limit(l.from.read.From, l.from.read.To)
		}
	}
	s.links = nil
}
