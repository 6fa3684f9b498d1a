package samplefile

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// seriesCachedMax bounds the series that a table caches by the cells of their rows.
const seriesCachedMax = 100_000

// table reads the samples of a table: a header, and a row for each time. The format of each column is determined before
// the first row is read.
type table struct {
	layout
	columns
	first        columns // those of the first header
	times        *timeParser
	hours        hourParser
	options      Options
	idColumn     int             // in the layout, or -1; columns and rows lack it
	stringSeries map[string]bool // keys of the series that have strings instead of numbers
	// State of the current pass.
	rows        *rowReader
	series      map[string][]metric.Series // by the cells of the tags and the metric name
	key         []byte
	id          string   // of the current row
	pending     []Sample // of the current row
	taken       int      // of pending
	untimed     row      // without a time, after data rows; its line is 0 if there is none
	lastGap     error    // see checkUntimed
	begun       bool
	hasRows     bool // next has returned one
	otherHeader row  // of the table that the current row is in, unless that is this one
	found       Notes
	sums        []int       // for each value column, its index in found.Sums
	meters      *meterCheck // nil unless the tags are a guess
}

// newTable analyzes a table. head is its beginning, and text reopens as much of it as can be read twice.
func newTable(head string, text func() (io.Reader, error), o Options) (*table, error) {
	l, err := layoutOf(head, o)
	if err != nil {
		return nil, err
	}
	if err := l.checkSections(o); err != nil {
		return nil, err
	}
	t, err := tableOf(l, text, o)
	switch {
	case !l.isEmpty:
		err = l.offerHeaderInstead(err, o)
	case err != nil: // Without rows, no column has times or numbers.
		return nil, invalid("the file has only a header, on line %d; expected rows below it", l.line)
	}
	return t, err
}

// tableOf analyzes a table whose layout is known.
func tableOf(l layout, text func() (io.Reader, error), o Options) (_ *table, err error) {
	t := &table{layout: l, options: o, times: &timeParser{}, stringSeries: map[string]bool{}}
	l.header = withNumberedNames(l.header, o)
	if l, err = t.withoutIDs(l); err != nil {
		return nil, err
	}
	defer func() {
		if d, is := errors.AsType[*guess.DoubtError](err); is {
			d.HasIDs = t.idColumn >= 0
		}
	}()
	if t.columns, err = columnsOf(l, o, t.idColumn >= 0, func(c *columns, stats []columnStats) error {
		return t.findRoles(c, stats, text)
	}); err != nil {
		return nil, err
	}
	t.first = t.columns
	if t.hourly {
		t.hours.name = t.names[t.columns.times[1]]
	}
	if t.times, err = newTimeParser(l.header[t.columns.times[0]], o.TimeFormat, o.Zone); err != nil {
		return nil, err
	}
	t.times.repeatedHour = o.RepeatedHour
	if len(t.columns.times) > 1 && !t.hourly {
		t.times.label = strings.Join(t.namesOf(t.columns.times), " and ")
	}
	if err := t.observe(text); err != nil {
		return nil, err
	}
	if err := cmp.Or(t.checkZoneName(l.rows), t.checkZoneColumn(l.rows)); err != nil || !t.times.hasTransitions {
		return t, err
	}
	if err := t.observeLocalTimes(text); err != nil {
		return nil, err
	}
	return t, t.checkRepeatedHour()
}

// eachRow reads the table from its first row and calls use with the cells of each. They are valid until use returns.
func (t *table) eachRow(text func() (io.Reader, error), use func(cells []string) error) error {
	from, err := text()
	if err != nil {
		return err
	}
	t.restart(from)
	for {
		cells, err := t.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = use(cells)
		}
		if err != nil {
			return err
		}
	}
}

// observeLocalTimes reads all times once, so that the whole series determines how a repeated hour is resolved.
func (t *table) observeLocalTimes(text func() (io.Reader, error)) error {
	return t.eachRow(text, func(cells []string) error {
		if at := t.timeOf(cells); strings.ContainsAny(at, "0123456789") {
			t.findKey(cells)
			t.times.selectSeries(t.key)
			t.times.row = cellAt{text: at, line: t.rows.first}
			_, _ = t.times.read(at, t.rows.first) // Next reports errors
		}
		return nil
	})
}

// observe inspects all time and number cells, so that whole columns determine how they are parsed.
func (t *table) observe(text func() (io.Reader, error)) error {
	err := t.eachRow(text, func(cells []string) error {
		at := t.timeOf(cells)
		if t.hourly {
			at = strings.TrimSpace(cells[t.columns.times[0]])
			if hour := t.hourOf(cells); hour != "" {
				if err := t.hours.observe(hour, t.rows.first); err != nil {
					return t.offerSkipping(cells, err)
				}
			}
		}
		if err := t.times.observe(at, t.rows.first); err != nil {
			return err
		}
		for _, v := range t.values {
			cell := strings.TrimSpace(cells[v.at])
			if hasNoValue(cell) || v.isBool || v.isDuration || t.isText(cell, cells) {
				continue
			}
			if err := v.observe(cell, t.rows.first); err != nil {
				return t.offerSkipping(cells, t.badValue(v, cell, err))
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := t.times.decide(); err != nil {
		return err
	}
	if err := t.hours.decide(t.options.TimeFormat, t.times.dateFormat()); err != nil {
		return err
	}
	if err := t.checkTexts(text); err != nil || t.annotated && t.options.infersColumns() {
		// InfluxDB has a single number format
		return err
	}
	if err := checkUnits(t.values); err != nil {
		return stop(err, t.valueChoices(t.valueIndexes())...)
	}
	all := make([]*numberParser, len(t.values))
	for i, v := range t.values {
		all[i] = v.numberParser
	}
	return decideNumbers(all, t.separator, t.options.Decimal)
}

// isWord reports whether a cell holds a string that is neither a number nor meant as one. A bare (3) is a string, so it
// is read as -3 only in a series that has other numbers.
func (t *table) isWord(cell string) bool {
	if isDecimal(cell) {
		return false
	}
	if number, unit := splitUnit(cell); isParsable(number) {
		return strings.ContainsAny(unit, "0123456789") && !isKnownUnit(unit)
	}
	return !isAmount(cell) && (!looksLikeMoney(cell) || t.hasStates())
}

// isText reports whether a cell is a string in a series that may have only strings, and records the series' key.
func (t *table) isText(cell string, cells []string) bool {
	if len(t.tags) == 0 || len(t.stringSeries) >= seriesCachedMax || !t.isWord(cell) {
		return false
	}
	t.findKey(cells)
	t.stringSeries[string(t.key)] = true
	return true
}

// checkTexts unmarks the series that have numbers as well as strings. In those, strings are errors.
func (t *table) checkTexts(text func() (io.Reader, error)) error {
	if len(t.stringSeries) == 0 {
		return nil
	}
	return t.eachRow(text, func(cells []string) error {
		t.findKey(cells)
		if t.stringSeries[string(t.key)] && slices.ContainsFunc(t.values, func(v valueColumn) bool {
			cell := strings.TrimSpace(cells[v.at])
			return !hasNoValue(cell) && (v.isDuration || !t.isWord(cell))
		}) {
			delete(t.stringSeries, string(t.key))
		}
		return nil
	})
}

// restart rewinds to the first row.
func (t *table) restart(text io.Reader) {
	t.rows = &rowReader{lineReader: newLineReader(text), separator: t.separator}
	if t.layout.records {
		t.rows.records = newRecords(text, t.layout.header)
	}
	t.series, t.pending, t.begun, t.untimed, t.found = map[string][]metric.Series{}, nil, false, row{}, Notes{}
	t.hasRows = false
	t.lastGap = nil
	t.otherHeader = row{}
	t.setColumns(t.first)
	t.times.restart()
	if len(t.tags) > 0 && !t.options.decidesByTags(meterTopic) && !t.hasIDs && !t.export && !t.annotated {
		t.meters = newMeterCheck(len(t.values))
	}
}

// setColumns sets the columns of the next rows.
func (t *table) setColumns(c columns) {
	t.columns, t.sums = c, nil
	for _, v := range c.values {
		t.sums = append(t.sums, t.found.sumOf(c.names[v.at]))
	}
}

// next returns the cells of the next row that is not empty, a comment or a header.
func (t *table) next() ([]string, error) {
	for {
		cells, err := t.rows.next()
		if err != nil {
			return nil, err
		}
		if t.rows.first <= t.line || isEmptyRow(cells) {
			continue
		}
		r := row{cells: cells, quoted: t.rows.quoted[0]}
		if t.followHeader(r) {
			continue
		}
		if t.comments.isComment(r) {
			if err := cmp.Or(t.checkComment(r), t.skipComment(cells)); err != nil {
				return nil, err
			}
			continue
		}
		if t.otherHeader.line > 0 {
			if err := t.skipOtherRow(); err != nil {
				return nil, err
			}
			continue
		}
		if cells = t.takeID(cells); isEmptyRow(cells) {
			t.found.Untimed.Add(1, "", t.rows.first)
			continue
		}
		if t.options.SkipText && t.isSkippable(cells) {
			t.found.TextLines.Add(1, "", t.rows.first)
			continue
		}
		if len(cells) > len(t.names) {
			if !isEmptyRow(cells[len(t.names):]) {
				return nil, t.offerSkipping(cells, invalid(
					"line %d has %d cells; expected %d, as the columns have names %s",
					t.rows.first, len(cells), len(t.names), t.headerPlace()))
			}
			cells = cells[:len(t.names)]
		}
		if t.isHeader(cells) {
			continue
		}
		for len(cells) < len(t.names) { // programs omit trailing empty cells
			cells = append(cells, "")
		}
		t.hasRows = true
		return cells, nil
	}
}

// skipComment counts a comment, or follows an annotation of InfluxDB.
func (t *table) skipComment(cells []string) error {
	switch {
	case !t.annotated:
		t.found.Comments.Add(1, "", t.rows.first)
	case cells[0] == "#datatype" || cells[0] == "#group":
		return t.nextHeader(cells)
	}
	return nil
}

// isHeader reports whether a row repeats the header, as in concatenated files.
func (t *table) isHeader(cells []string) bool {
	at := t.columns.times[0]
	isName := func(cell, name string) bool {
		cell = strings.TrimSpace(cell)
		return cell == name || (strings.HasPrefix(name, cell) && numberedColumnOf(cells, name) >= 0)
	}
	return at < len(cells) && isName(cells[at], t.names[at]) && slices.EqualFunc(cells, t.names, isName)
}

// nextHeader reads the header of a further InfluxDB 2 table, whose columns may differ. cells is its first annotation
// line.
func (t *table) nextHeader(cells []string) (err error) {
	next := layout{annotated: true}
	for isEmptyRow(cells) || strings.HasPrefix(cells[0], "#") {
		next.annotate(cells)
		if cells, err = t.rows.next(); err != nil {
			return err
		}
	}
	next.header = slices.Clone(cells)
	columns, err := columnsOf(next, t.options, false, func(*columns, []columnStats) error { return nil })
	if err == nil {
		if !t.options.infersColumns() {
			for i := range min(len(columns.values), len(t.values)) {
				columns.values[i].numberParser = t.values[i].numberParser
			}
		}
		t.setColumns(columns)
		t.series = map[string][]metric.Series{}
	}
	return err
}

// timeOf returns the time cell, or the date and time-of-day cells joined.
func (t *table) timeOf(cells []string) string {
	at := strings.TrimSpace(cells[t.columns.times[0]])
	if t.hourly {
		return dayOf(at) + t.hours.clock(t.hourOf(cells))
	}
	if len(t.options.Times) > 1 {
		return t.joinTime(cells)
	}
	if len(t.columns.times) > 1 {
		at = dayOf(at) + " " + strings.TrimSpace(cells[t.columns.times[1]])
	}
	return at
}

func (t *table) hourOf(cells []string) string { return strings.TrimSpace(cells[t.columns.times[1]]) }

// Next implements reader.
func (t *table) Next() (Sample, error) {
	for t.taken >= len(t.pending) {
		t.pending, t.taken = t.pending[:0], 0
		cells, err := t.next()
		if errors.Is(err, io.EOF) {
			return Sample{}, cmp.Or(t.lastGap, t.checkMeters(), err)
		} else if err != nil {
			return Sample{}, err
		}
		if err := t.read(cells); err != nil {
			return Sample{}, err
		}
	}
	t.taken++
	return t.pending[t.taken-1], nil
}

// read adds the samples of a row to pending.
func (t *table) read(cells []string) error {
	line, text := t.rows.first, t.timeOf(cells)
	isUntimed := !strings.ContainsAny(text, "0123456789")
	if isUntimed && slices.Contains(t.options.decided, guess.SkipsUntimed) {
		return nil
	}
	if isUntimed {
		if err := t.checkUntimed(cells, line); err != nil {
			return err
		}
	}
	if t.isAboveData(line, text) || (isUntimed && (t.begun || !t.hasValue(cells))) {
		// a row with units, or one with a total
		t.found.Untimed.Add(1, "", line)
		if t.untimed.line == 0 && t.begun {
			t.untimed = row{cells: slices.Clone(cells), line: line}
		}
		return nil
	}
	t.findKey(cells)
	t.times.selectSeries(t.key)
	at, err := t.times.read(text, line)
	if err == nil && t.hourly {
		at, err = t.hours.add(at, t.hourOf(cells), line, t.times.zone)
	}
	if err != nil && !slices.ContainsFunc(t.values, func(v valueColumn) bool {
		return !hasNoValue(strings.TrimSpace(cells[v.at]))
	}) {
		t.found.Gaps.Add(len(t.values), "", line) // such as the hour skipped at the start of DST
		return nil
	}
	if err != nil {
		return t.offerSkipping(cells, err)
	}
	if t.untimed.line > 0 {
		return t.untimedError()
	}
	t.begun = true
	series, err := t.seriesOf(cells)
	if err != nil {
		return err
	}
	id, err := eventIDOf([]byte(t.id))
	if err != nil {
		return atLine(line, err)
	}
	for _, at := range t.columns.stringColumns {
		if cells[at] != "" {
			t.found.Strings.Add(1, "", line)
		}
	}
	for i, v := range t.values {
		cell := strings.TrimSpace(cells[v.at])
		if hasNoValue(cell) {
			t.found.Gaps.Add(1, "", line)
			continue
		}
		if t.stringSeries[string(t.key)] && t.isWord(cell) {
			t.found.Strings.Add(1, "", line)
			t.found.addStringSeries(series[i].Key())
			continue
		}
		if v.isBool {
			cell = map[string]string{"true": "1", "false": "0"}[cell]
		}
		value, err := v.read(cell, line)
		if err != nil {
			return t.offerSkipping(cells, t.badValue(v, cell, err))
		}
		if v.clock != "" {
			if at, err = t.times.read(dayOf(text)+" "+v.clock, line); err != nil {
				return err
			}
		}
		o, err := metric.NewObservationAt(series[i], at, value)
		if err != nil {
			return invalid("line %d: %v", line, err)
		}
		t.found.Sums[t.sums[i]].add(value)
		if t.meters != nil {
			t.meters.add(i, series[i], at, value)
		}
		t.pending = append(t.pending, Sample{Observation: o, Line: line, ID: id})
	}
	return nil
}

func (t *table) hasValue(cells []string) bool {
	return t.hasDuration(cells) ||
		slices.ContainsFunc(t.values, func(v valueColumn) bool { return isNumber(strings.TrimSpace(cells[v.at])) })
}

// hasDuration reports whether a row has a value in a column that is read as durations.
func (t *table) hasDuration(cells []string) bool {
	return slices.ContainsFunc(t.values, func(v valueColumn) bool {
		return v.isDuration && v.at < len(cells) && isDuration(cells[v.at])
	})
}

// keySeparator ends each cell in a key. It does not occur in UTF-8.
const keySeparator = 0xff

// findKey sets key to the cells that distinguish a row's series.
func (t *table) findKey(cells []string) {
	t.key = t.key[:0]
	for _, at := range t.tags {
		t.key = append(append(t.key, cells[at]...), keySeparator)
	}
	for _, at := range []int{t.metric, t.field} {
		if at >= 0 {
			t.key = append(append(t.key, cells[at]...), keySeparator)
		}
	}
}

// seriesOf returns the series of a row's values, whose key findKey has set.
func (t *table) seriesOf(cells []string) ([]metric.Series, error) {
	if series, known := t.series[string(t.key)]; known {
		return series, nil
	}
	var tags []metric.Tag
	for _, at := range t.tags {
		value := cells[at]
		if !t.export && !t.rows.quoted[min(at, len(t.rows.quoted)-1)] {
			value = stripFormula(strings.TrimSpace(value))
		}
		if value != "" {
			tags = append(tags, metric.Tag{Key: t.names[at], Value: strings.Clone(value)})
		}
	}
	series := make([]metric.Series, len(t.values))
	for i, v := range t.values {
		name := v.metric
		if t.metric >= 0 && name == "" {
			name = strings.TrimSpace(cells[t.metric])
			if t.field >= 0 {
				if field := strings.TrimSpace(cells[t.field]); field != "value" {
					name += "_" + field
				}
			}
			if v.field != "" && v.field != "value" {
				name += "_" + v.field
			}
		}
		all, err := metric.NewTags(slices.Concat(tags, v.tags))
		if err == nil {
			var of metric.Metric
			if of, err = metric.New(strings.Clone(name)); err == nil {
				series[i], err = metric.NewSeries(of, all)
			}
		}
		if err != nil {
			return nil, invalid("line %d: %v", t.rows.first, err)
		}
	}
	if len(t.series) >= seriesCachedMax {
		clear(t.series)
	}
	t.series[string(t.key)] = series
	return series, nil
}

// stripFormula returns a cell without the formula ="…", which programs use to stop spreadsheets from reading a string
// as a number.
func stripFormula(cell string) string {
	if text, is := strings.CutPrefix(cell, `="`); is && strings.Count(text, `"`) == 1 && strings.HasSuffix(text, `"`) {
		return text[:len(text)-1]
	}
	return cell
}

func (t *table) usedColumns() guess.Roles {
	r := t.first.used()
	r.AreFixed = t.export || (t.annotated && t.options.infersColumns())
	if t.idColumn >= 0 {
		r.ID = t.layout.header[t.idColumn]
	}
	return r
}

// notes implements reader.
func (t *table) notes() Notes {
	t.found.setZone(t.times.assumedZone())
	if t.isEmpty {
		t.found.OnlyHeaders = Skipped{Count: 1, Line: t.line}
	}
	t.found.Ignored = t.ignored
	if t.rows != nil && t.rows.records != nil {
		t.found.Arrays = t.rows.records.arrays
	}
	return t.found
}
