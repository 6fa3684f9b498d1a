package samplefile

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// columns holds the roles of a table's columns. Columns that appear in no field are ignored.
type columns struct {
	names           []string
	times           []int // one column, or a date column and those with the time of day
	hourly          bool  // the second time column holds hours
	continuesClock  bool  // the first time column has a time of day, and the others have further parts of it
	clockDigits     int   // of the second time column; see respellClock
	values          []valueColumn
	tags            []int
	metric          int // the column with the metric name, or -1
	field           int // the column with the second part of the name, or -1
	ignored         []string
	stringColumns   []int  // string columns, whose cells are skipped and counted
	roles           []role // of numeric columns
	export          bool   // the table is a RaftMetrics export
	hasIDs          bool   // the rows are events
	gaplessTimes    []int  // other columns with times
	extensions      guess.Extensions
	undecided       []int // numeric columns that are taken as tags only to advise that
	hasUndecidedKey bool  // one of them tells rows with equal times apart
	hasTags         bool  // they have been found
	wide            bool  // no option or name says which columns have the values, so all numeric ones may
}

// hasStates reports whether the table is Home Assistant's history, where a state can be any string.
func (c *columns) hasStates() bool {
	return columnOf(c.names, "entity_id") >= 0 && columnOf(c.names, "state") >= 0
}

// isNumber reports whether a cell makes its column numeric. An amount such as -$25 does so only if the column can then
// hold values. Beside named value columns it stays a tag, so that a file keeps its series.
func (c *columns) isNumber(cell string) bool {
	return isNumber(cell) || (c.wide && isAmount(cell))
}

func (c *columns) namesOf(at []int) (names []string) {
	for _, i := range at {
		names = append(names, distinctName(c.names, i))
	}
	return names
}

func (c *columns) valueIndexes() (at []int) {
	for _, v := range c.values {
		at = append(at, v.at)
	}
	return at
}

func (c *columns) isValue(at int) bool {
	return slices.ContainsFunc(c.values, func(v valueColumn) bool { return v.at == at })
}

func (v valueColumn) hasColumnTag() bool {
	return len(v.tags) == 1 && v.tags[0] == metric.Tag{Key: ColumnTag, Value: v.name}
}

type valueColumn struct {
	at     int
	metric string       // "" if it comes from a column
	field  string       // second part of the metric name, if a column has the first
	tags   []metric.Tag // of all its samples
	isBool bool         // its cells are true and false
	clock  string       // time of day of all its samples, if rows have only a date
	// isDuration says that its cells are read as durations, and mayBeDuration that those of the head could be.
	isDuration, mayBeDuration bool
	*numberParser
}

// timeNames are names of time columns, the most likely first.
var timeNames = []string{
	"timestamp", "_time", "time", "datetime", "date_time", "date time", "date/time", "date", "ts", "last_changed",
	"last_updated", "zeitstempel", "zeitpunkt",
	"zeit", "datum", "datum/zeit", "datum uhrzeit", "horodate", "horodatage", "date et heure", "data", "data/ora",
	"fecha", "fecha/hora",
	"period_start", "start", "start time", "interval start", "from", "von", "when", "created_at", "epoch", "unixtime",
	"unix_time",
}

// unnamed matches the name that pandas gives to an unnamed column.
var unnamed = regexp.MustCompile(`^(Unnamed: \d+)?$`)

// columnStats summarizes the cells of a column.
type columnStats struct {
	filled, timed, clocks, numeric, integers int
	words                                    int  // cells without digits, such as Total
	looseTimes, looseClocks                  int  // in formats that could also be names
	minusOnes                                int  // cells with the value -1
	long                                     int  // integers of five or more digits
	padded                                   int  // integers with leading zeros
	amounts                                  int  // cells that are not numeric, but look like money
	lettered                                 bool // some cell has a letter, even if it marks a missing value
	steps                                    int  // integers that differ by one from the previous cell
	course                                   clockCourse
	distinct                                 map[string]bool
}

func (c *columns) statsOf(rows [][]string, at int) columnStats {
	k, last := columnStats{distinct: map[string]bool{}}, 0
	for _, cells := range rows {
		if at >= len(cells) {
			continue
		}
		cell := strings.TrimSpace(cells[at])
		k.lettered = k.lettered || strings.ContainsFunc(cell, unicode.IsLetter)
		if isGap(cell) {
			continue
		}
		k.filled++
		k.distinct[cell] = true
		if number, err := strconv.Atoi(cell); err == nil {
			if number == last+1 || number == last-1 {
				k.steps++
			}
			last = number
		}
		if !strings.ContainsAny(cell, "0123456789") {
			k.words++
		}
		switch {
		case isTime(cell):
			k.timed++
			if strings.Trim(cell, "0123456789") == "" {
				k.numeric, k.integers = k.numeric+1, k.integers+1
			}
		case c.isNumber(cell):
			k.numeric++
			if strings.Trim(cell, "0123456789") == "" {
				k.integers++
			}
			if cell == "-1" {
				k.minusOnes++
			}
		case isClock(cell):
			k.clocks++
			m, _ := parseMoment(cell)
			k.course.add(m.clock)
		case looksLikeMoney(cell) || (c.hasIDs && isNegative(cell)):
			k.amounts++
		default:
			switch m, ok := parseMoment(cell); {
			case ok && m.parts == 0:
				k.looseClocks++
			case ok && m.orders() != 0:
				k.looseTimes++
			}
		}
		if len(cell) >= 5 && strings.Trim(cell, "0123456789") == "" {
			k.long++
		}
		if len(cell) > 1 && cell[0] == '0' && leadingDigits(cell) == len(cell) {
			k.padded++
		}
	}
	return k
}

// statsOfColumns returns the statistics of each column. Rows without a timestamp count only if there is no time column,
// since they are totals, units or a header repeated at the end.
func (c *columns) statsOfColumns(rows [][]string) []columnStats {
	stats, at := make([]columnStats, len(c.names)), -1
	for i := range stats {
		stats[i] = c.statsOf(rows, i)
		if stats[i].isTimed() && (at < 0 || stats[i].timed > stats[at].timed) {
			at = i
		}
	}
	if at >= 0 && stats[at].timed < len(rows) && 2*stats[at].timed >= len(rows) {
		timed := slices.DeleteFunc(slices.Clone(rows), func(cells []string) bool {
			return at >= len(cells) || !isTime(strings.TrimSpace(cells[at]))
		})
		for i := range stats {
			stats[i] = c.statsOf(timed, i)
		}
	}
	for i, name := range c.names {
		if k := &stats[i]; strings.EqualFold(name, "cpu") {
			k.integers += k.minusOnes // sar's number for all CPUs
		} else if clockNames.MatchString(name) {
			k.clocks += k.looseClocks
		}
	}
	return stats
}

// isNumeric reports whether a column holds numbers. A few words among them are errors, which numberParser reports.
func (k columnStats) isNumeric() bool {
	return k.numeric > 0 && (k.numeric*10 >= k.filled*9 || k.numeric*2 > k.filled && k.integers < k.numeric)
}

func (k columnStats) isTimed() bool {
	return k.timed > 0 && k.timed >= k.words && k.timed*10 >= (k.filled-k.words)*9
}
func (k columnStats) isClock() bool { return k.filled > 0 && k.clocks == k.filled }

// columnsOf assigns roles to the columns, based on the options, the column names and the first rows. findRoles may read
// all rows.
func columnsOf(l layout, o Options, hasIDs bool, findRoles func(*columns, []columnStats) error) (columns, error) {
	c := columns{names: l.header, metric: -1, field: -1, roles: make([]role, len(l.header)), hasIDs: hasIDs}
	c.wide = len(o.Values) == 0 && valueColumnOf(c.names) < 0
	stats := c.statsOfColumns(l.rows)
	durationColumns, err := c.find("--duration", o.Durations...)
	if err != nil {
		return c, err
	}
	for _, at := range durationColumns { // No guess may take them for times of day.
		stats[at] = columnStats{}
	}
	steps := []func([]columnStats, Options) error{c.findTimes, func(stats []columnStats, _ Options) error {
		return findRoles(&c, stats)
	}, c.findValues, func(stats []columnStats, o Options) error {
		return c.findTags(stats, o, l.rows)
	}, func(stats []columnStats, o Options) error {
		c.hasTags = true
		if len(c.undecided) > 0 {
			if len(except(c.namesOf(c.undecided), c.namesOf(c.withParts(stats)))) == 0 {
				return cmp.Or(c.checkClockParts(stats, o, l.rows), c.askForTags(stats))
			}
			return c.askForTags(stats)
		}
		c.findSkipped(stats, o)
		c.findGaplessTimes(stats)
		return cmp.Or(
			c.checkInfluxQL(l, o),
			c.checkDurationValues(stats, o),
			c.checkTimeColumn(stats, o, l.rows),
			c.checkMidnight(stats, o, l.rows),
			c.checkDoubtfulClock(stats, o),
			c.checkClockParts(stats, o, l.rows),
			c.checkEarlierMidnight(o),
			c.checkValues(stats, o),
			c.checkUnknownUnits(stats, o),
			c.checkParties(stats, o),
		)
	}}
	switch {
	case l.annotated && o.infersColumns():
		steps = []func([]columnStats, Options) error{func([]columnStats, Options) error {
			return c.findAnnotated(l, o)
		}}
	case o.infersColumns() && isExport(l, stats):
		c.names = l.written
		steps = []func([]columnStats, Options) error{c.findExported}
	}
	for _, step := range steps {
		if err := step(stats, o); err != nil {
			return c, err
		}
	}
	return c, c.checkNames(stats, o)
}

// find returns the indexes of the columns that an option names.
func (c *columns) find(option string, names ...string) (at []int, err error) {
	for _, name := range names {
		if name == "" && option == "--tag" {
			continue
		}
		i := columnOf(c.names, name)
		if i < 0 {
			return nil, fault.Field(option, "is "+quote(name), "one of the columns "+quoteNames(c.names))
		}
		at = append(at, i)
	}
	return at, nil
}

func (c *columns) findTimes(stats []columnStats, o Options) (err error) {
	if len(o.Times) > 0 {
		c.times, err = c.find("--time", o.Times...)
		c.hourly = len(c.times) == 2 && isDateOnly(stats[c.times[0]]) && stats[c.times[1]].isHours(c.names[c.times[1]])
		if len(c.times) > 1 {
			second := stats[c.times[1]]
			c.continuesClock = hasClock(stats[c.times[0]]) && (second.isSixtieths() || second.isHalfDays())
			c.clockDigits = second.clockDigits()
		}
		return err
	}
	at := c.likeliestTimeColumn(stats)
	if at < 0 || stats[at].isClock() && !slices.ContainsFunc(stats, columnStats.isTimed) {
		for i := range stats {
			if at < 0 || !hasClock(stats[i]) {
				stats[i].timed += stats[i].looseTimes
			}
		}
		at = c.likeliestTimeColumn(stats)
	}
	if at < 0 {
		at = columnOf(c.names, "time")
		if at < 0 {
			return c.askForTime(stats)
		}
	}
	c.times = []int{at}
	if stats[at].isClock() {
		if date := slices.IndexFunc(stats, columnStats.isTimed); date >= 0 {
			c.times = []int{date, at}
			if hasClock(stats[date]) {
				c.times = []int{date} // the other column holds durations
			}
		}
	} else if isDateOnly(stats[at]) {
		if clock := c.clockOf(stats, at); clock >= 0 {
			c.times = append(c.times, clock)
		} else if hour := slices.IndexFunc(c.names, isHourName); hour >= 0 && hour != at &&
			stats[hour].isHours(c.names[hour]) {
			c.times, c.hourly = append(c.times, hour), true
		}
	}
	return nil
}

// likeliestTimeColumn returns the index of the most likely time column, or -1.
func (c *columns) likeliestTimeColumn(stats []columnStats) int {
	for _, name := range timeNames {
		if i := columnOf(c.names, name); i >= 0 &&
			(name == "timestamp" || stats[i].isTimed() || stats[i].isClock() || isYears(stats[i])) {
			return i
		}
	}
	if others := c.timeCandidates(stats); len(others) > 0 {
		return others[0]
	}
	return slices.IndexFunc(stats, columnStats.isTimed)
}

// clockNames matches names of time-of-day columns. Other columns may hold durations, or the time of sunrise.
var clockNames = regexp.MustCompile(
	`(?i)^(((start|begin|from|reading|measurement|local)[ ` +
		`_-]?)?time|zeit|von|from|start|ora|hora|heure|tijd|aika|tid|godzina|čas|время|zeitraum|zeitspanne|intervall?|time[ _-](interval|period|slot|span|range))( ?[(\[].*[)\]])?$|uhrzeit|tijdstip`,
)

// otherClocks matches names of columns whose times of day or durations are not timestamps.
var otherClocks = regexp.MustCompile(
	`(?i)sun(rise|set)|moon(rise|set)|(sonnen|mond)(auf|unter)gang|^dur$|duration|dauer|elapsed|^sleep$|^pace$|length|^lap|^total|uptime|laufzeit`,
)

// clockOf returns the first time-of-day column that goes with a date column and seems to hold no durations, or -1.
func (c *columns) clockOf(stats []columnStats, dates int) int {
	for _, at := range c.clocksOf(stats, dates) {
		if !c.mayBeDuration(stats, at, dates) {
			return at
		}
	}
	return -1
}

// clocksOf returns the columns that could have the times of day of a date column. If the dates end in midnight, a
// column qualifies only by its name. A named one may have mistyped cells, at whose lines the import then stops.
func (c *columns) clocksOf(stats []columnStats, dates int) (at []int) {
	midnights := false
	for cell := range stats[dates].distinct {
		midnights = midnights || dayOf(cell) != cell
	}
	for i, k := range stats {
		isNamed := clockNames.MatchString(c.names[i])
		if (isNamed && k.isMostlyClock()) || (k.isClock() && !midnights && !otherClocks.MatchString(c.names[i])) {
			at = append(at, i)
		}
	}
	return at
}

// isDateOnly reports whether no cell of a column has a time of day other than midnight.
func isDateOnly(k columnStats) bool {
	for cell := range k.distinct {
		if m, ok := parseMoment(dayOf(cell)); (!ok || m.timed) && len(cell) != len("20060102") {
			return false
		}
	}
	return k.filled > 0
}

// dayOf returns a date without the midnight that databases append to it.
func dayOf(text string) string {
	if day, clock, is := strings.Cut(strings.Replace(text, "T", " ", 1), " "); is && len(clock) >= len("0:00") &&
		strings.Trim(clock, "0:.Z") == "" {
		return day
	}
	return text
}

// hasClock reports whether some cell of a column has a time of day other than midnight.
func hasClock(k columnStats) bool {
	for cell := range k.distinct {
		if m, ok := parseMoment(cell); ok && m.clock > 0 {
			return true
		}
	}
	return false
}

func isYears(k columnStats) bool {
	for cell := range k.distinct {
		if year, err := strconv.Atoi(cell); err != nil || len(cell) != 4 || year < 1900 || year > 2100 {
			return false
		}
	}
	return k.filled > 0
}

func (c *columns) findValues(stats []columnStats, o Options) error {
	names := o.Values
	if at := valueColumnOf(c.names); len(names) == 0 && at >= 0 {
		names = []string{c.names[at]}
	} else if len(names) == 0 && len(o.Tags) == 0 && c.hasStates() {
		names = []string{"state"}
	}
	at, err := c.find("--value", names...)
	if err != nil {
		return err
	}
	tags, err := c.find("--tag", o.Tags...)
	if err != nil {
		return err
	}
	c.metric = columnOf(c.names, "metric_name")
	if o.Metric != "" || slices.Contains(o.Tags, "metric_name") {
		c.metric = -1 // it is a tag
	}
	if len(at) == 0 {
		if err := c.checkAmounts(stats, o, tags); err != nil {
			return err
		}
		for i, k := range stats {
			if !unnamed.MatchString(c.names[i]) && !slices.Contains(c.times, i) && !slices.Contains(tags, i) &&
				i != c.metric && k.isNumeric() && c.roles[i] == asValue {
				at = append(at, i)
			}
		}
		at = c.withoutIdentifiers(at, stats, o)
	}
	if len(at) == 0 && len(c.undecided) > 0 {
		return c.askForTags(stats)
	}
	if len(at) == 0 {
		return stop(fault.Field("--value", "is missing", "the columns with numbers: some of "+quoteNames(c.names)),
			c.durationChoices(stats, o)...)
	}
	var clocks []int // columns named after times of day
	if len(c.times) == 1 && isDateOnly(stats[c.times[0]]) {
		clocks = slices.DeleteFunc(slices.Clone(at), func(i int) bool { return !isClock(clockStart(c.names[i])) })
	}
	if len(clocks) > 1 {
		at = clocks
		if o.Metric == "" && c.metric < 0 {
			return askForMetric(fault.Field("--metric", "is missing",
				"the name of the metric, because the columns are named after times of day"), o)
		}
	}
	if o.Metric == "" && c.metric < 0 && len(at) == 1 && strings.EqualFold(c.names[at[0]], "value") {
		return askForMetric(errNoMetric, o)
	}
	several := len(at) > 1
	if o.Metric != "" && len(clocks) < 2 && len(names) != 1 && o.TagsOf != nil {
		keys, stored := o.TagsOf(o.Metric)
		if stored && several && !slices.Contains(keys, ColumnTag) {
			return stop(fault.Field("--value", "is missing", "one of the columns with values, because "+o.Metric+
				" has no tag "+quote(ColumnTag)+" so far; or another --metric"), c.valueChoices(at)...)
		}
		several = several || slices.Contains(keys, ColumnTag)
	}
	for _, i := range at {
		v := valueColumn{at: i, metric: o.Metric, numberParser: &numberParser{name: c.names[i]}}
		v.isDuration = slices.ContainsFunc(o.Durations, func(name string) bool { return columnOf(c.names, name) == i })
		v.mayBeDuration = stats[i].hasOnlyDurations()
		switch series, named := seriesOf(c.names[i]); {
		case len(clocks) > 1:
			v.clock = clockStart(c.names[i])
		case named:
			v.metric, v.tags = series.Name().String(), series.Tags().All()
		case (o.Metric != "" || c.metric >= 0) && several:
			v.tags = []metric.Tag{{Key: ColumnTag, Value: c.names[i]}}
		case o.Metric == "" && c.metric < 0:
			v.metric = c.names[i]
		}
		c.values = append(c.values, v)
	}
	return nil
}

// clockStart returns the start of the time span that a column is named after, such as 10:00-10:15.
func clockStart(name string) string {
	from, to, is := strings.Cut(strings.ReplaceAll(name, "–", "-"), "-")
	from, to = strings.TrimSpace(from), strings.TrimSpace(to)
	if is && isClock(from) && isClock(to) {
		return from
	}
	return name
}

// valueColumnOf returns the index of the column whose name marks it as the value, or -1.
func valueColumnOf(names []string) int {
	if at := columnOf(names, "value"); at >= 0 || columnOf(names, "metric_name") < 0 {
		return at
	}
	return columnOf(names, "metric_value") // as k6 writes it
}

// ColumnTag is the tag that holds the column name when several columns have values of one metric.
const ColumnTag = "column"

// seriesOf returns the series that a column is named after, in Grafana's style: cpu{host="a"} or {__name__="cpu",
// host="a"}.
func seriesOf(name string) (metric.Series, bool) {
	if !strings.HasSuffix(name, "}") {
		return metric.Series{}, false
	}
	series, err := parseSeries(name)
	return series, err == nil
}

// parseSeries parses a series in Prometheus notation.
func parseSeries(text string) (metric.Series, error) {
	labels, err := parser.NewParser(parser.Options{}).ParseMetric(text)
	if err != nil {
		return metric.Series{}, err
	}
	name, err := metric.New(labels.Get("__name__"))
	if err != nil {
		return metric.Series{}, err
	}
	var tags []metric.Tag
	for key, value := range labels.Map() {
		if key != "__name__" && value != "" {
			tags = append(tags, metric.Tag{Key: key, Value: value})
		}
	}
	set, err := metric.NewTags(tags)
	if err != nil {
		return metric.Series{}, err
	}
	return metric.NewSeries(name, set)
}

func (c *columns) findTags(stats []columnStats, o Options, rows [][]string) (err error) {
	if len(o.Tags) > 0 {
		c.tags, err = c.find("--tag", o.Tags...)
		return err
	}
	keys, isStored := c.storedTags(o)
	// Whether times repeat changes as a file grows, so it decides only about a new metric.
	apart := isStored || areUnique(rows, c.times)
	for i, k := range stats {
		switch {
		case unnamed.MatchString(c.names[i]) || k.filled == 0 && !k.lettered && len(rows) > 0 ||
			slices.Contains(c.times, i) || i == c.metric || c.isValue(i):
		case slices.Contains(keys, c.names[i]):
			c.tags = append(c.tags, i)
		case k.isTimed() && !k.isNumeric() || k.isClock() || k.isNumeric() && c.roles[i] != asTag,
			apart && (remarks.MatchString(c.names[i]) && k.isRemark(len(rows)) || k.isRowID(c.names[i])):
			// skipped
		default:
			c.tags = append(c.tags, i)
		}
	}
	return nil
}

// storedTags returns the existing tag keys of the value columns' metrics, and whether any of these exists.
func (c *columns) storedTags(o Options) (keys []string, isStored bool) {
	for _, v := range c.values[:min(len(c.values), storedMax)] {
		if o.TagsOf != nil && v.metric != "" {
			own, exists := o.TagsOf(v.metric)
			keys, isStored = append(keys, own...), isStored || exists
		}
	}
	return keys, isStored
}

// joinCells returns some cells of a row, separated by spaces.
func joinCells(cells []string, at []int) string {
	var some []string
	for _, i := range at {
		if i < len(cells) {
			some = append(some, strings.TrimSpace(cells[i]))
		}
	}
	return strings.Join(some, " ")
}

// areUnique reports whether no two rows agree in all of some columns.
func areUnique(rows [][]string, columns []int) bool {
	seen := map[string]bool{}
	for _, cells := range rows {
		at := joinCells(cells, columns)
		if seen[at] && strings.TrimSpace(at) != "" {
			return false
		}
		seen[at] = true
	}
	return true
}

// isExport reports whether the table is a RaftMetrics export, including its timestamp format.
func isExport(l layout, stats []columnStats) bool {
	return looksExported(l.written) && len(l.rows) > 0 && !slices.ContainsFunc(l.rows, func(cells []string) bool {
		at, err := metric.ParseTimestamp("", cells[0])
		return err != nil || at.String() != cells[0]
	}) && !slices.ContainsFunc(stats[2:], func(k columnStats) bool { // fractions that rarely repeat are measurements
		return k.isNumeric() && k.integers < k.filled && k.filled >= 10 && 2*len(k.distinct) > k.filled
	})
}

// findExported assigns the columns of an export, whose tags may have any name and any value.
func (c *columns) findExported(_ []columnStats, o Options) error {
	c.export, c.times = true, []int{0}
	c.values = []valueColumn{{at: 1, metric: o.Metric, numberParser: &numberParser{name: "value"}}}
	if o.Metric == "" {
		c.metric = columnOf(c.names, "metric_name")
		if c.metric < 0 {
			return askForMetric(errNoMetric, o)
		}
	}
	for i := range c.names[2:] {
		if i+2 != c.metric {
			c.tags = append(c.tags, i+2)
		}
	}
	return nil
}

var errNoMetric = fault.Field("--metric", "is missing",
	"the name of the metric, because the file has no column metric_name")

// quoteNames formats column names for a message.
func quoteNames(names []string) string {
	const most = 20
	var quoted []string
	for _, name := range names[:min(len(names), most)] {
		if name != "" {
			quoted = append(quoted, quote(name))
		}
	}
	if len(names) > most {
		quoted = append(quoted, "…")
	}
	return strings.Join(quoted, ", ")
}

// quote returns file content for a message: truncated, and with terminal control characters escaped.
func quote(text string) string {
	const most = 60
	if runes := []rune(text[:min(len(text), 4*most)]); len(runes) > most {
		text = string(runes[:most]) + "…"
	}
	return strconv.Quote(text)
}
