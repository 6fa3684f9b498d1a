package samplefile

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// Notes tell the user how a file was interpreted.
type Notes struct {
	Gaps        Skipped // cells without a value
	Strings     Skipped // string values
	Untimed     Skipped // rows without a time, such as totals
	TextLines   Skipped // see Options.SkipText
	Comments    Skipped // below the header of a table; they may be meant as rows
	OtherTables Skipped // rows of the tables that lack the named values
	OnlyHeaders Skipped // tables without rows

	Ignored      []string        // ignored columns
	Arrays       []string        // ignored members of JSON records
	Zone         string          // of times without an offset, "" if there were none
	Location     *time.Location  // the first of those zones, or nil
	StringSeries map[string]bool // keys of the series of a table that were skipped because they have only strings

	Roles guess.Roles // of a table
	Sums  []Sum       // of its value columns
}

// Skipped counts the rows or values that are skipped for one reason.
type Skipped struct {
	Count int
	File  string // of the first
	Line  int    // of the first, or 0 if that is unknown
}

// Add counts rows or values of a line.
func (s *Skipped) Add(count int, file string, line int) {
	if s.Count == 0 && count > 0 {
		s.File, s.Line = file, line
	}
	s.Count += count
}

// Sum is that of the values in a column.
type Sum struct {
	Column string

	total aggregate.Compensated
}

func (s *Sum) add(value float64) { s.total.Add(aggregate.Compensated{High: value}) }

// Value returns the sum, which is infinite after an overflow.
func (s *Sum) Value() float64 {
	if sum, err := s.total.Value(); err == nil {
		return sum
	}
	return s.total.High
}

// sumOf returns the index of a column in Sums, to which it adds a new one.
func (n *Notes) sumOf(column string) int {
	i := slices.IndexFunc(n.Sums, func(s Sum) bool { return s.Column == column })
	if i < 0 {
		i = len(n.Sums)
		n.Sums = append(n.Sums, Sum{Column: column})
	}
	return i
}

func (n *Notes) setZone(zone *time.Location) {
	if zone != nil {
		n.Zone, n.Location = zone.String(), zone
	}
}

func (n *Notes) addStringSeries(key string) {
	if n.StringSeries == nil {
		n.StringSeries = map[string]bool{}
	}
	if len(n.StringSeries) < seriesCachedMax {
		n.StringSeries[key] = true
	}
}

// Add adds the notes of another file, which has this name.
func (n *Notes) Add(o Notes, file string) {
	n.Gaps.Add(o.Gaps.Count, file, o.Gaps.Line)
	n.Strings.Add(o.Strings.Count, file, o.Strings.Line)
	n.Untimed.Add(o.Untimed.Count, file, o.Untimed.Line)
	n.TextLines.Add(o.TextLines.Count, file, o.TextLines.Line)
	n.Comments.Add(o.Comments.Count, file, o.Comments.Line)
	for key := range o.StringSeries {
		n.addStringSeries(key)
	}
	n.OtherTables.Add(o.OtherTables.Count, file, o.OtherTables.Line)
	n.Arrays = union(n.Arrays, o.Arrays)
	n.Ignored = union(n.Ignored, o.Ignored)
	if n.Zone == "" {
		n.Zone = o.Zone
	} else if !strings.Contains(n.Zone, o.Zone) {
		n.Zone += " or " + o.Zone
	}
	n.Location = cmp.Or(n.Location, o.Location)
	n.OnlyHeaders.Add(o.OnlyHeaders.Count, file, o.OnlyHeaders.Line)
	n.Roles = guess.Roles{
		Times:        union(n.Roles.Times, o.Roles.Times),
		Values:       union(n.Roles.Values, o.Roles.Values),
		Tags:         union(n.Roles.Tags, o.Roles.Tags),
		ID:           cmp.Or(n.Roles.ID, o.Roles.ID),
		HasColumnTag: n.Roles.HasColumnTag || o.Roles.HasColumnTag,
	}
	for _, sum := range o.Sums {
		i := n.sumOf(sum.Column)
		n.Sums[i].add(sum.Value())
	}
}

// OnlyTextError returns the error for an input without samples if it has values, which then are all text.
func (n *Notes) OnlyTextError() error {
	if n.Strings.Count == 0 {
		return nil
	}
	expected := "numbers"
	if n.Roles.IsTable() {
		expected += " in " + quoteNames(n.Roles.Values) + ", or --value with another column"
	}
	return invalid("nothing was stored, because every value is text; expected %s", expected)
}

// union appends the further names that are new.
func union(names, further []string) []string {
	for _, name := range further {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
