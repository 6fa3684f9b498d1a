package samplefile

import (
	"cmp"
	"encoding/csv"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// ParseHeader parses the value of --header, which is a row of CSV whatever the file's separator.
func ParseHeader(text string) ([]string, error) {
	in := csv.NewReader(strings.NewReader(text))
	in.TrimLeadingSpace = true
	rows, err := in.ReadAll()
	if err != nil || len(rows) != 1 || len(rows[0]) < 2 {
		return nil, fault.Field("--header", "is "+quote(text),
			"the names of all columns with commas between them, such as time,celsius")
	}
	for i, name := range rows[0] {
		rows[0][i] = strings.TrimSpace(name)
	}
	return rows[0], nil
}

// layoutByHeader returns the layout of a table whose columns Options.Header names. read is its head.
func layoutByHeader(read []row, separator byte, o Options) (layout, error) {
	l := layout{separator: separator, header: o.Header, written: o.Header}
	l.comments = newCommentRule(l, read, o)
	if first := slices.IndexFunc(read, row.isData); first > 0 { // below a title, or the file's own header
		l.dataLine = read[first].line
	}
	l.addRows(read, o)
	width := 0
	for _, r := range read {
		width = max(width, len(r.cells))
	}
	// A name too many would give the following ones to the wrong columns. Beyond the head, a log may have gained some.
	if width < len(o.Header) && len(read) < headRowsMax {
		return l, fault.Field("--header", "has "+strconv.Itoa(len(o.Header))+" names",
			strconv.Itoa(width)+", one for each column")
	}
	return l, nil
}

// askForHeader stops at a table in which no row is clearly the header.
func askForHeader(read []row, separator byte, width int, o Options) error {
	problem := noHeaderError(read[0], separator)
	data := slices.DeleteFunc(slices.Clone(read), func(r row) bool { return !r.isData() })
	if choices := aboveTextLines(read, width); len(choices) > 0 || len(data) == 0 {
		return stop(problem, choices...)
	}
	return offerHeader(problem, cellsOf(data), o)
}

// offerHeaderInstead replaces a stop if the supposed header has only figures, such as a serial date and a value. The
// stop's own choices would take these for names, and lose their row.
func (l *layout) offerHeaderInstead(err error, o Options) error {
	_, isDoubt := errors.AsType[*guess.DoubtError](err)
	hasName := slices.ContainsFunc(l.header, func(cell string) bool { return !isFigure(cell) })
	if !isDoubt || hasName || o.Header != nil || len(o.Times) > 0 {
		return err
	}
	problem := noHeaderError(row{cells: l.written, line: l.line}, l.separator)
	return offerHeader(problem, append([][]string{l.written}, l.rows...), o)
}

func noHeaderError(first row, separator byte) error {
	return invalid("line %d is %s; expected a line with the names of the columns first",
		first.line, quote(strings.Join(first.cells, string(separator))))
}

// offerHeader stops with the choice of a --header for some rows.
func offerHeader(problem error, rows [][]string, o Options) error {
	header := strings.Join(placeholderNames(rows, logName(o.Name)+"_"), ",")
	return stop(invalid("%v, or --header", problem),
		guess.NewChoice("to name the columns (use your own names, if you like)", "header", header))
}

var (
	// rotation matches what differs between the files of one log: a date, or an extension such as .log.1.
	rotation = regexp.MustCompile(`\b(19|20)\d\d[- .]?[01]\d[\dT:. -]*\b|\.\pL+(\.\d+)?$`)
	nameWord = regexp.MustCompile(`[\pL\pN]+`)
)

// logName names the log to which a file belongs. It begins the placeholders, so that two logs get different metrics.
func logName(path string) string {
	name := rotation.ReplaceAllString(strings.ReplaceAll(metricOfFile(path), "_", " "), " ")
	return cmp.Or(strings.Join(nameWord.FindAllString(name, -1), "_"), "log")
}

// placeholderNames returns a name for each column of some rows: its role if that is clear, and otherwise its number.
func placeholderNames(rows [][]string, prefix string) []string {
	var c columns
	for _, cells := range rows {
		for len(c.names) < len(cells) && !isEmptyRow(cells[len(c.names):]) {
			c.names = append(c.names, prefix+strconv.Itoa(len(c.names)+1))
		}
	}
	stats := c.statsOfColumns(rows)
	if c.findTimes(stats, Options{}) != nil { // The import with these names asks for --time.
		return c.names
	}
	c.names[c.times[0]] = "date"
	c.names[c.times[len(c.times)-1]] = "time"
	if last := len(c.names) - 1; last == len(c.times) && !slices.Contains(c.times, last) {
		c.names[last] = prefix + "value"
	}
	return c.names
}
