package samplefile

import (
	"bufio"
	"errors"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
)

const (
	// headBytes and headRowsMax bound the head of a table, from which the roles of its columns are inferred.
	headBytes   = 1 << 20
	headRowsMax = 10_000
)

// layout describes how a table is written.
type layout struct {
	separator byte
	header    []string // the column names
	written   []string // the same, untrimmed
	line      int      // of the header; 0 if Options.Header gives it
	dataLine  int      // the first with data, if totals precede it, or if any row does and the user has named the time
	totalLine int      // of the totals right below the header, or 0
	isEmpty   bool     // at most a row of units follows the header
	annotated bool     // with lines such as #datatype, as InfluxDB 2 writes them
	types     []string // of the columns, if it is annotated
	groups    []string // "true" for each group key column, if it is annotated
	comments  commentRule
	rows      [][]string
	records   bool      // it is JSON, see records
	arrays    []string  // the members of those that are skipped
	others    []section // the further tables in the head
}

// annotate records an annotation line that precedes the header.
func (l *layout) annotate(cells []string) {
	switch strings.TrimSpace(cells[0]) {
	case "#datatype":
		l.types = slices.Clone(cells)
	case "#group":
		l.groups = slices.Clone(cells)
	default:
		return
	}
	l.annotated = true
}

// layoutOf detects the separator and the header from the head of a table. The header must contain the named columns.
func layoutOf(head string, o Options) (best layout, err error) {
	declared := byte(0)
	for line := range strings.Lines(head) {
		line = strings.TrimSpace(line)
		if line != "" {
			if sep, is := strings.CutPrefix(strings.ToLower(line), "sep="); is && len(sep) <= 1 {
				declared = (sep + "\t")[0]
			}
			break
		}
	}
	var read []row
	most, widest, isNamed := 0, 1, false
	named := withoutEmpty(slices.Concat(o.Times, o.Values, []string{o.ID}))
	for _, separator := range []byte(";\t|,") {
		if declared != 0 && separator != declared {
			continue
		}
		found := headRows(head, separator)
		count, width := usualWidth(found)
		hasNames := width > 1 && len(named) > 0 && rowWith(found, named) >= 0
		if o.Header != nil {
			hasNames = width == len(o.Header) && slices.ContainsFunc(found, row.isData)
		}
		isBetter := width > 1 && (count > most || (count == most && width > widest))
		if hasNames != isNamed { // Decimal commas and quoted line breaks may look like more rows.
			isBetter = hasNames
		}
		if isBetter || read == nil {
			most, widest, read, best.separator, isNamed = count, width, found, separator, hasNames
			if width == 1 {
				most = 0
			}
		}
	}
	if len(read) == 0 {
		return best, invalid("the file has no rows")
	}
	if widest == 1 {
		return best,
			invalid("line %d is %s; expected a table with commas, semicolons, tabs or | between its columns, "+
				"or ndjson, influx or prometheus",
				read[0].line, quote(read[0].cells[0]))
	}
	if o.Header != nil {
		return layoutByHeader(read, best.separator, o)
	}
	wanted := withoutEmpty(slices.Concat(o.Times, o.Values, o.Tags))
	at := headerOf(read, widest, wanted)
	if (at < 0 && namesBelow(read, 0) < 0) || isMessageAboveData(read, at, widest) {
		return best, askForHeader(read, best.separator, widest, o)
	}
	if at, err = checkHeader(read, max(at, 0), wanted); err != nil {
		return best, err
	}
	best.line, best.written = read[at].line, read[at].cells
	best.header = read[at].names()
	for _, r := range read[:at] {
		best.annotate(r.cells)
	}
	best.annotated = best.annotated || !slices.ContainsFunc([]string{"_time", "_value", "_field", "_measurement"},
		func(name string) bool { return !slices.Contains(best.header, name) })
	var own []row
	own, best.others = splitTables(read, at)
	best.comments = newCommentRule(best, own, o)
	best.isEmpty = endsWithHeader(head, read[at:])
	hasTotals := len(own) > 0 && evidenceOfTotals(own, 0).isLikely()
	if first := slices.IndexFunc(own, row.isData); first > 0 && (hasTotals || len(o.Times) > 0) {
		best.dataLine = own[first].line
	}
	if hasTotals {
		best.totalLine, own = own[0].line, own[1:]
	}
	best.addRows(own, o)
	return best, nil
}

// addRows adds those rows of the head from which the roles of the columns are inferred.
func (l *layout) addRows(rows []row, o Options) {
	for _, r := range rows {
		hasDuration := len(o.Durations) > 0 && slices.ContainsFunc(r.cells, isDuration)
		if !l.comments.isComment(r) && (!o.SkipText || hasDuration || !isTextLine(r.cells)) {
			l.rows = append(l.rows, r.cells)
		}
	}
}

// headerPlace says where the names of the columns are, for messages.
func (l *layout) headerPlace() string {
	if l.line == 0 {
		return "in --header"
	}
	return "on line " + strconv.Itoa(l.line)
}

func withoutEmpty(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" })
}

// row is a non-empty row of a table.
type row struct {
	cells  []string
	line   int
	quoted bool // whether the first cell was in quotes
}

func headRows(head string, separator byte) (found []row) {
	in := rowReader{lineReader: &lineReader{in: bufio.NewReader(strings.NewReader(head))}, separator: separator}
	for len(found) < headRowsMax {
		cells, err := in.next()
		if err != nil { // the end, or a quote that is closed after the head
			return found
		}
		if !isEmptyRow(cells) && !strings.HasPrefix(strings.ToLower(cells[0]), "sep=") {
			found = append(found, row{cells: slices.Clone(cells), line: in.first, quoted: in.quoted[0]})
		}
	}
	return found
}

func isEmptyRow(cells []string) bool {
	return !slices.ContainsFunc(cells, func(cell string) bool { return strings.TrimSpace(cell) != "" })
}

// usualWidth returns the most common number of cells per row, and how many rows have it.
func usualWidth(read []row) (count, width int) {
	counts := map[int]int{1: 0}
	for _, r := range read {
		if len(r.cells) > 1 || !r.isHashed() { // Comments may outnumber the rows.
			counts[len(r.cells)]++
		}
	}
	for w, n := range counts {
		if n > count || n == count && w > width {
			count, width = n, w
		}
	}
	return count, width
}

// rowWith returns the index of the first row that has all names, or -1.
func rowWith(read []row, names []string) int {
	return slices.IndexFunc(read, func(r row) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return columnOf(r.cells, name) < 0 })
	})
}

// headerOf returns the index of the header row, or -1. That is the row with all wanted names, or else the last one
// before the first row with a time and a number. Rows of the usual width are preferred, because the preamble of a file
// may be a table of its own.
func headerOf(read []row, width int, wanted []string) int {
	if at := rowWith(read, wanted); len(wanted) > 0 && at >= 0 {
		return at
	}
	isTime := isTime
	if !slices.ContainsFunc(read, func(r row) bool {
		return len(r.cells) >= width && !r.isComment() && isData(r.cells, isTime)
	}) {
		isTime = isLooseTime
	}
	for i := range 3 * len(read) {
		pass := i / len(read)
		i %= len(read)
		if r := read[i]; len(r.cells) < width || pass < 2 && len(r.cells) > width || r.isComment() ||
			!isData(r.cells, isTime) ||
			pass == 0 && hasSerials(read[i:]) {
			continue
		}
		if at := loggerHeader(read[:i]); at >= 0 {
			return at
		}
		at := i - 1
		for at >= 0 && slices.ContainsFunc(read[at].cells, isTime) { // a malformed data row
			at--
		}
		for at > 0 && len(read[at-1].cells) >= width && !read[at-1].isComment() && isUnits(read[at].cells) {
			if !hasNamesForUnits(read[at].cells, read[at-1].cells) { // a title
				break
			}
			at--
		}
		if at >= 0 && len(read[at].cells) < 2 { // a title
			return -1
		}
		return nameRow(read, at,
			slices.IndexFunc(read[i].cells, func(cell string) bool { return isTime(strings.TrimSpace(cell)) }))
	}
	return slices.IndexFunc(read, func(r row) bool { return len(r.cells) >= width && !r.isComment() })
}

// hasSerials reports whether the first row holds device serial numbers that look like Unix timestamps: the next row has
// no time, and later rows have dates.
func hasSerials(read []row) bool {
	isDate := func(cell string) bool {
		return isTime(strings.TrimSpace(cell)) && strings.Trim(cell, " 0123456789") != ""
	}
	if slices.ContainsFunc(read[0].cells, isDate) || len(read) < 2 || isData(read[1].cells, isTime) {
		return false
	}
	next := slices.IndexFunc(read[1:], func(r row) bool { return isData(r.cells, isTime) })
	return next >= 0 && slices.ContainsFunc(read[1+next].cells, isDate)
}

// loggerHeader returns the index of the header among the rows before the data, for data loggers that write further
// descriptions below it, and -1 for other files. Campbell's files begin with TOA5. SMA's have a row with Counter and
// Analog, and one with the time format.
func loggerHeader(read []row) int {
	if len(read) == 4 && read[0].cells[0] == "TOA5" {
		return 1
	}
	if at := len(read) - 3; at >= 0 && timePattern.MatchString(strings.ToLower(read[at+2].cells[0])) &&
		!slices.ContainsFunc(read[at+1].cells, func(cell string) bool {
			return cell != "" && cell != "Counter" && cell != "Analog" && cell != "Digital"
		}) {
		return at
	}
	return -1
}

// hasNamesForUnits reports whether a row names any column, other than the first, that has a unit below it.
func hasNamesForUnits(units, names []string) bool {
	for i := 1; i < min(len(units), len(names)); i++ {
		if strings.TrimSpace(units[i]) != "" && strings.TrimSpace(names[i]) != "" {
			return true
		}
	}
	return false
}

// timeName matches names that certainly denote the time column.
var timeName = regexp.MustCompile(`(?i)^(time ?stamp|date|time|date ?/?time|datum|zeit|zeitstempel)\b`)

// nameRow returns the index of the header among the rows up to at. That is at itself, unless it has no name for the
// time column and a row above it does. Data loggers write units and descriptions between the header and the data.
func nameRow(read []row, at, timeAt int) int {
	if at < 0 || timeAt < 0 || timeAt >= len(read[at].cells) {
		return at
	}
	found := at
	for above := at - 1; above >= 0; above-- {
		r, next := read[above], read[above+1]
		if len(r.cells) != len(next.cells) || r.line+1 != next.line || r.isComment() {
			break
		}
		if slices.ContainsFunc(r.cells, func(cell string) bool { return isLooseTime(strings.TrimSpace(cell)) }) {
			// part of the preamble
			continue
		}
		name, of := strings.TrimSpace(r.cells[timeAt]), strings.ToLower(strings.TrimSpace(read[found].cells[timeAt]))
		if filled(r.cells) >= filled(read[found].cells) && (of == "" || timePattern.MatchString(of)) &&
			timeName.MatchString(name) {
			found = above
		}
	}
	return found
}

// filled returns the number of non-empty cells in a row.
func filled(cells []string) (n int) {
	for _, cell := range cells {
		if strings.TrimSpace(cell) != "" {
			n++
		}
	}
	return n
}

// isData reports whether a row has a time, and a number or a missing value in another cell.
func isData(cells []string, isTime func(string) bool) bool {
	timed, valued := false, false
	for _, cell := range cells {
		cell = strings.TrimSpace(cell)
		switch {
		case !timed && isTime(cell):
			timed = true
		case isNumber(cell) || isGap(cell):
			valued = true
		}
	}
	return timed && valued
}

// isTime reports whether a cell is certainly a date, rather than an ordinary number.
func isTime(text string) bool {
	if strings.Trim(text, "0123456789.") != "" || strings.Count(text, ".") > 1 {
		m, ok := parseMoment(text)
		return ok && !m.loose && m.parts+min(m.month, 1) == 3 && m.orders() != 0
	}
	if len(text) < len("20060102") {
		return false
	}
	at, err := calendar.ParseTime("", text, beforeAll, false)
	if err != nil {
		_, err = compactMoment(text)
		return err == nil
	}
	return at.Time().Year() >= 2000 && at.Time().Year() < 2100
}

// isLooseTime reports whether a cell is a date in any format. Some formats count as times only in tables without
// another time column.
func isLooseTime(text string) bool {
	m, ok := parseMoment(text)
	return isTime(text) || ok && m.loose && m.parts+min(m.month, 1) == 3 && m.orders() != 0
}

// isClock reports whether a cell is a time of day without a date.
func isClock(text string) bool {
	m, ok := parseMoment(text)
	return ok && !m.loose && m.parts == 0
}

// isNumber reports whether a cell is a number, optionally with a known unit.
func isNumber(text string) bool {
	if text == "" {
		return false
	}
	number, unit := splitUnit(text)
	return isParsable(number) && isKnownUnit(unit)
}

// timePattern matches a lower-cased time format, such as dd.MM.yyyy HH:mm.
var timePattern = regexp.MustCompile(`^[dmyhs/:., -]*(yy|hh)[dmyhs/:., -]*$`)

// isUnits reports whether a row below the header holds the units of the columns.
func isUnits(cells []string) bool {
	return !slices.ContainsFunc(cells, func(cell string) bool {
		cell = strings.ToLower(strings.Trim(cell, " []()"))
		return strings.ContainsFunc(cell, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }) &&
			!strings.Contains(units, " "+cell+" ")
	})
}

// columnOf returns the index of the named column, or -1. Case matters only between names that differ in nothing else.
func columnOf(names []string, name string) int {
	trimmed := func(c string) string { return strings.TrimLeft(strings.TrimSpace(c), "#\ufeff ") }
	if i := slices.IndexFunc(names, func(c string) bool { return strings.TrimSpace(c) == name }); i >= 0 {
		return i
	}
	if i := slices.IndexFunc(names, func(c string) bool { return strings.EqualFold(trimmed(c), name) }); i >= 0 {
		return i
	}
	return numberedColumnOf(names, name)
}

// ColumnsExcept returns the columns that none of the names of an option means.
func ColumnsExcept(columns, names []string) []string {
	columns = slices.Clone(columns)
	for _, name := range names {
		if at := columnOf(columns, name); at >= 0 {
			columns = slices.Delete(columns, at, at+1)
		}
	}
	return columns
}

// readHead returns the first headBytes of the input.
func readHead(text io.Reader) (string, error) {
	head := make([]byte, headBytes)
	n, err := io.ReadFull(text, head)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = nil
	} else if err == nil { // the last line may be truncated
		n = strings.LastIndexByte(string(head), '\n') + 1
		if n == 0 {
			n = len(head)
		}
	}
	return string(head[:n]), err
}
