package advice_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// The sources of the rows.
const (
	ours uint32 = iota
	theirs
)

const daysMax = 30

// drawBill returns a line for each day and service. The costs of a source are distinct, and no other source has them.
func drawBill(t *rapid.T, source uint32) (lines []line) {
	services := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"disk", "cpu", "mail"}), 1, 3, rapid.ID).
		Draw(t, "services")
	for d := range daysMax {
		for _, service := range services {
			cells := map[string]string{"service": service, "owner": []string{"red", "blue"}[d%2]}
			lines = append(lines, line{day: d, cost: 1000*int(source) + len(lines) + 1, cells: cells})
		}
	}
	return lines
}

func between(lines []line, first, last int) []line {
	return slices.DeleteFunc(slices.Clone(lines), func(l line) bool { return l.day < first || l.day > last })
}

func totalOf(lines []line) (t total) {
	for _, l := range lines {
		t = total{t.count + 1, t.sum + l.cost}
	}
	return t
}

func tagFlag(values ...string) guess.Flag { return guess.Flag{Name: "tag", Values: values} }

// drawServer returns a server that may have another source's rows, at any time. A tag sets it apart. With further
// kinds, its services may do so instead, or it has a row wherever ours may have one.
func drawServer(t *rapid.T, columns []string, kinds ...string) *server {
	s := &server{}
	other := table{source: theirs, columns: columns, lines: drawBill(t, theirs)}
	first := rapid.IntRange(0, daysMax-1).Draw(t, "their first day")
	some := between(other.lines, first, rapid.IntRange(first, daysMax-1).Draw(t, "their last day"))
	switch rapid.SampledFrom(append(kinds, "none", "none", "tagged")).Draw(t, "other source") {
	case "none":
		return s
	case "tagged":
		other = other.with(tagFlag("shop=south"))
		other.lines = some
	case "other services":
		other.lines = some
		for i := range some {
			some[i].cells = maps.Clone(some[i].cells)
			some[i].cells["service"] += " abroad"
		}
	}
	s.samples = other.rows()
	return s
}

// carryOutAll checks that each command conserves our total and leaves the other source alone, and counts the commands.
func carryOutAll(t *rapid.T, s *server, input table, remedies []guess.Remedy, want total) (commands int) {
	for _, r := range remedies {
		if !hasCommand(r) {
			continue
		}
		commands++
		after, err := s.after(t.Context(), input, r)
		if got := after.totalOf(theirs); got != s.totalOf(theirs) {
			t.Fatalf("%+v leaves %v of the other source's %v", r, got, s.totalOf(theirs))
		}
		if got := after.totalOf(ours); err != nil || got != want {
			t.Fatalf("%+v, %+v: got %v, %v; want %v", r, r.Deletion, got, err, want)
		}
		if r.Deletion != nil && r.Deletion.Samples != must(s.Count(t.Context(), r.Deletion.Selection)) {
			t.Fatalf("%+v previews another count than it deletes", r.Deletion)
		}
	}
	return commands
}

// TestLaterExportsConserveTheTotal imports a bill, and then an export of it with other tag columns, which may be
// longer, shorter or revised at either end, or lack a service.
func TestLaterExportsConserveTheTotal(t *testing.T) {
	layouts := [][]string{{"service"}, {"service", "owner"}}
	property.Check(t, func(t *rapid.T) {
		bill, gains := drawBill(t, ours), rapid.Bool().Draw(t, "gains a column")
		earlier := table{columns: layouts[1], lines: between(bill, 5, 24)}
		later := table{columns: layouts[0]}
		if gains {
			earlier.columns, later.columns = later.columns, earlier.columns
		} else if rapid.Bool().Draw(t, "only the flags omit it") {
			later = table{columns: layouts[1]}.with(tagFlag("service"))
		}
		if rapid.Bool().Draw(t, "constant tag") {
			earlier, later = earlier.with(
				tagFlag("shop=north"),
			), later.with(
				tagFlag(append(later.named(), "shop=north")...),
			)
		}
		first, last := rapid.IntRange(0, 8).Draw(t, "first day"), rapid.IntRange(21, daysMax-1).Draw(t, "last day")
		later.lines = between(bill, first, last)
		from, to := max(first, 5)+rapid.IntRange(0, 2).Draw(t, "revised first days"),
			min(last, 24)-rapid.IntRange(0, 2).Draw(t, "revised last days")
		for i, l := range later.lines {
			if l.day < from || l.day > to {
				later.lines[i].cost += 500
			}
		}
		s := drawServer(t, earlier.columns)
		isAlone, lacksService := len(s.samples) == 0, rapid.IntRange(0, 4).Draw(t, "lacks a service") == 0
		if lacksService {
			cells := map[string]string{"service": "estimated tax", "owner": "red"}
			earlier.lines = append(earlier.lines, line{day: min(last, 24), cost: 999, cells: cells})
		}
		s.samples = append(s.samples, earlier.rows()...)

		remedies, err := s.imports(t.Context(), later)
		if err == nil {
			t.Fatalf("the rows count twice")
		}
		want := totalOf(slices.Concat(between(earlier.lines, 0, first-1), later.lines,
			between(earlier.lines, last+1, daysMax)))
		remedies = slices.DeleteFunc(remedies, func(r guess.Remedy) bool { // The others are for further rows.
			return r.Deletion == nil && len(r.Values("sync")) == 0
		})
		if carryOutAll(t, s, later, remedies, want) == 0 && isAlone && !lacksService {
			t.Fatalf("%+v has no command", remedies)
		}
	})
}

// TestAlternativesConserveTheTotal follows the advice after an import, beside an overlapping export and another source.
func TestAlternativesConserveTheTotal(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		bill, columns := drawBill(t, ours), []string{"service", "owner"}
		s := drawServer(t, columns[:1], "other services", "alike")
		isAlone := len(s.samples) == 0
		input := table{columns: columns}.with(tagFlag("service"), guess.Flag{Name: "add", Values: []string{"true"}})
		earlier := input
		earlier.lines = between(bill, 0, rapid.IntRange(-1, 20).Draw(t, "last day of the earlier export"))
		s.samples = append(s.samples, earlier.rows()...)
		input.lines = between(bill, rapid.IntRange(0, 20).Draw(t, "first day"), daysMax)
		choices := []guess.Choice{input.roles().WithTags("owner").Choice("to add the tag")}
		input.change = func(s *inbound.ImportSummary) { s.Extensions.Tags = choices }

		remedies, err := s.imports(t.Context(), input)
		if err != nil {
			t.Fatal(err)
		}
		want := totalOf(append(between(earlier.lines, 0, input.lines[0].day-1), input.lines...))
		if commands := carryOutAll(t, s, input, remedies, want); isAlone && commands != len(remedies) {
			t.Fatalf("only %d of %+v have a command", commands, remedies)
		}
	})
}

// TestEventsConserveTheTotal imports orders, and then an export in which they have another status or a further column.
func TestEventsConserveTheTotal(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		export := func(status string, columns ...string) (orders table) {
			for d := range daysMax {
				cells := map[string]string{"order": strings.Repeat("x", d+1), "status": status, "channel": "web"}
				orders.lines = append(orders.lines, line{day: d, cost: d + 1, cells: cells})
			}
			orders.columns = append(columns, "order")
			return orders.with(guess.Flag{Name: "id", Values: []string{"order"}})
		}
		earlier := export("open", "status")
		later := rapid.SampledFrom([]table{export("paid", "status"), export("open", "status", "channel")}).
			Draw(t, "later")
		want := totalOf(later.lines)
		earlier.lines = earlier.lines[:rapid.IntRange(1, daysMax).Draw(t, "earlier orders")]
		s := &server{samples: earlier.rows()}

		remedies, _ := s.imports(t.Context(), later)
		remedies = slices.DeleteFunc(remedies, func(r guess.Remedy) bool {
			return strings.HasPrefix(r.Meaning, "if they are different events")
		})
		if carryOutAll(t, s, later, remedies, want) == 0 {
			t.Fatalf("%+v has no command", remedies)
		}
	})
}
