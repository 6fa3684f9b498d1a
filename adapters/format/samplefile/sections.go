package samplefile

import (
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// section is one of several tables in a file. Each has a header that begins with #, as sadf writes them.
type section struct {
	header row
	rows   []row
}

// splitTables returns the rows of the table whose header has this index, and the other tables.
func splitTables(read []row, at int) (own []row, others []section) {
	first := slices.IndexFunc(read[at+1:], row.isData)
	if !read[at].isHashed() || first < 0 {
		return read[at+1:], nil
	}
	names, timeAt := read[at].names(), []int{read[at+1+first].timeIndex()}
	isOwn := false
	for i, r := range read {
		isHeader := r.isHashed() && len(r.cells) > 1 && joinCells(r.names(), timeAt) == joinCells(names, timeAt)
		switch {
		case isHeader && (i <= at || i > at+first): // Others describe the columns.
			isOwn = i >= at && continues(r.names(), names)
			if !isOwn {
				others = append(others, section{header: r})
			}
		case isOwn:
			own = append(own, r)
		case len(others) > 0 && r.isData():
			last := &others[len(others)-1]
			last.rows = append(last.rows, r)
		}
	}
	return own, slices.DeleteFunc(others, func(s section) bool { return len(s.rows) == 0 })
}

// continues reports whether a header has the columns of an earlier one in their places. It may lack the last ones.
func continues(header, earlier []string) bool {
	return len(header) <= len(earlier) && slices.Equal(header, earlier[:len(header)])
}

// checkSections stops at a file with several tables, unless --value selects one.
func (l *layout) checkSections(o Options) error {
	if len(o.Values) > 0 {
		return nil
	}
	tables := []layout{*l}
	for _, s := range l.others {
		names := s.header.names()
		if !slices.ContainsFunc(tables, func(known layout) bool { return slices.Equal(known.header, names) }) {
			tables = append(tables, layout{header: names, line: s.header.line, rows: cellsOf(s.rows)})
		}
	}
	if len(tables) == 1 {
		return nil
	}
	slices.SortFunc(tables, func(a, b layout) int { return a.line - b.line })
	var choices []guess.Choice
	for _, t := range tables {
		c := columns{names: t.header}
		stats := c.statsOfColumns(t.rows)
		timeAt := slices.IndexFunc(stats, columnStats.isTimed)
		values := slices.DeleteFunc(c.valueCandidates(stats), func(i int) bool {
			isKey := stats[i].integers == stats[i].filled && locationNames.MatchString(c.names[i])
			return i <= timeAt || isKey // All tables have the first columns.
		})
		if len(values) > 0 {
			meaning := "for the table on line " + strconv.Itoa(t.line)
			choices = append(choices, guess.NewChoice(meaning, "value", c.namesOf(values)...))
		}
	}
	return stop(secondTableError(tables[1].line, "--value with the columns of one table"), choices...)
}

func secondTableError(line int, expected string) error {
	return invalid("line %d begins a table with other columns; expected %s", line, expected)
}

// followHeader notes where another table begins and ends. It reports whether the row is a header with #.
func (t *table) followHeader(r row) (isHeader bool) {
	if !r.isHashed() || t.annotated || len(r.cells) < 2 || !strings.HasPrefix(t.written[0], "#") {
		return false
	}
	names := r.names()
	switch {
	case continues(names, t.header):
		t.otherHeader = row{}
	case t.hasRows && slices.Contains(names, t.names[t.columns.times[0]]):
		t.otherHeader = row{cells: names, line: t.rows.first}
	default:
		return false
	}
	return true
}

// skipOtherRow counts a row of another table, unless it may have values that are wanted.
func (t *table) skipOtherRow() error {
	if rowWith([]row{t.otherHeader}, t.options.Values) == 0 {
		return secondTableError(t.otherHeader.line, "each table in a file of its own, or --value with columns "+
			"that only the first one has")
	}
	t.found.OtherTables.Add(1, "", t.rows.first)
	return nil
}
