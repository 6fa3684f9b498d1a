package samplefile

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// columns are what the columns of a table are for. Those that are in no field are left out.
type columns struct {
	names  []string
	times  []int // one, or that of the dates and that of the times of day
	hourly bool  // the second of them has hours
	values []valueColumn
	tags   []int
	metric int // the column with the metric's name, -1 without
	field  int // the column with a second part of it, -1 without
	left   []string
	texts  []int // columns whose cells are left out and counted
	uses   []use // of columns with numbers
	export bool  // the program has written the table
}

type valueColumn struct {
	at     int
	metric string       // "" if a column has it
	field  string       // the second part of the metric's name, if a column has the first
	tags   []metric.Tag // of all its samples
	truth  bool         // its cells are true and false
	clock  string       // the time of day of all its samples, if the row has only the date
	*numbers
}

// timeNames are names of columns with the time, the likeliest first.
var timeNames = []string{
	"timestamp", "_time", "time", "datetime", "date_time", "date time", "date/time", "date", "ts", "last_changed", "last_updated", "zeitstempel", "zeitpunkt",
	"zeit", "datum", "datum/zeit", "datum uhrzeit", "horodate", "horodatage", "date et heure", "data", "data/ora", "fecha", "fecha/hora",
	"period_start", "start", "start time", "interval start", "from", "von", "when", "created_at", "epoch", "unixtime", "unix_time",
}

// unnamed matches what pandas calls a column without a name.
var unnamed = regexp.MustCompile(`^(Unnamed: \d+)?$`)

// kind is what the cells of a column are.
type kind struct {
	filled, timed, clocks, numeric, whole int
	words                                 int  // cells without digits, such as Total
	looseTimes, looseClocks               int  // in spellings that may be names, too
	all                                   int  // cells -1
	long                                  int  // whole numbers of five digits or more
	lettered                              bool // some cell has a letter, also where it stands for no value
	steps                                 int  // whole numbers that follow on the one before, up or down
	distinct                              map[string]bool
}

func kindOf(rows [][]string, at int) kind {
	k, last := kind{distinct: map[string]bool{}}, 0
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
				k.numeric, k.whole = k.numeric+1, k.whole+1
			}
		case isNumber(cell):
			k.numeric++
			if strings.Trim(cell, "0123456789") == "" {
				k.whole++
			}
			if cell == "-1" {
				k.all++
			}
		case isClock(cell):
			k.clocks++
		default:
			switch m, ok := readMoment(cell); {
			case ok && m.parts == 0:
				k.looseClocks++
			case ok && m.orders() != 0:
				k.looseTimes++
			}
		}
		if len(cell) >= 5 && strings.Trim(cell, "0123456789") == "" {
			k.long++
		}
	}
	return k
}

// kindsOf returns what the columns of a table are. Rows without a time count only if there is no column with times: they are
// totals, units or a header that comes back at the end.
func kindsOf(names []string, rows [][]string) []kind {
	kinds, at := make([]kind, len(names)), -1
	for i := range kinds {
		if kinds[i] = kindOf(rows, i); kinds[i].isTimed() && (at < 0 || kinds[i].timed > kinds[at].timed) {
			at = i
		}
	}
	if at >= 0 && kinds[at].timed < len(rows) && 2*kinds[at].timed >= len(rows) {
		timed := slices.DeleteFunc(slices.Clone(rows), func(cells []string) bool { return at >= len(cells) || !isTime(strings.TrimSpace(cells[at])) })
		for i := range kinds {
			kinds[i] = kindOf(timed, i)
		}
	}
	for i, name := range names {
		if k := &kinds[i]; strings.EqualFold(name, "cpu") {
			k.whole += k.all // sar's number for all processors
		} else if clockNames.MatchString(name) {
			k.clocks += k.looseClocks
		}
	}
	return kinds
}

// isNumeric reports whether a column has numbers. A few words among them are mistakes, which a reader of numbers names.
func (k kind) isNumeric() bool {
	return k.numeric > 0 && (k.numeric*10 >= k.filled*9 || k.numeric*2 > k.filled && k.whole < k.numeric)
}

func (k kind) isTimed() bool {
	return k.timed > 0 && k.timed >= k.words && k.timed*10 >= (k.filled-k.words)*9
}
func (k kind) isClock() bool { return k.filled > 0 && k.clocks == k.filled }

// columnsOf decides what the columns are for: by the options, their names, and the rows of the table's beginning. findUses may
// look at all rows.
func columnsOf(l layout, o Options, findUses func(*columns, []kind) error) (columns, error) {
	c := columns{names: l.header, metric: -1, field: -1, uses: make([]use, len(l.header))}
	kinds := kindsOf(c.names, l.rows)
	steps := []func([]kind, Options) error{c.findTimes, func(kinds []kind, _ Options) error { return findUses(&c, kinds) }, c.findValues, func(kinds []kind, o Options) error {
		return c.findTags(kinds, o, l.rows)
	}}
	switch {
	case l.annotated && o.isPlain():
		steps = []func([]kind, Options) error{func([]kind, Options) error { return c.findAnnotated(l, o) }}
	case o.isPlain() && isExport(l, kinds):
		c.names = l.written
		steps = []func([]kind, Options) error{c.findExported}
	}
	for _, step := range steps {
		if err := step(kinds, o); err != nil {
			return c, err
		}
	}
	return c, c.checkNames()
}

// find returns where the columns are that an option names.
func (c *columns) find(option string, names ...string) (at []int, err error) {
	for _, name := range names {
		i := columnOf(c.names, name)
		if i < 0 {
			return nil, fault.Field(option, "is "+quote(name), "one of the columns "+listed(c.names))
		}
		at = append(at, i)
	}
	return at, nil
}

func (c *columns) findTimes(kinds []kind, o Options) (err error) {
	if len(o.Times) > 0 {
		c.times, err = c.find("--time", o.Times...)
		c.hourly = len(c.times) == 2 && isDays(kinds[c.times[0]]) && kinds[c.times[1]].isHours(c.names[c.times[1]])
		return err
	}
	at := c.timeIn(kinds)
	if at < 0 || kinds[at].isClock() && !slices.ContainsFunc(kinds, kind.isTimed) {
		for i := range kinds {
			if at < 0 || !hasClock(kinds[i]) {
				kinds[i].timed += kinds[i].looseTimes
			}
		}
		at = c.timeIn(kinds)
	}
	if at < 0 {
		if at = columnOf(c.names, "time"); at < 0 {
			return fault.Field("--time", "is missing", "the column with the time: one of "+listed(c.names))
		}
	}
	c.times = []int{at}
	if kinds[at].isClock() {
		if date := slices.IndexFunc(kinds, kind.isTimed); date >= 0 {
			if c.times = []int{date, at}; hasClock(kinds[date]) {
				c.times = []int{date} // the other column has how long something took
			}
		}
	} else if isDays(kinds[at]) {
		if clock := c.clockOf(kinds, at); clock >= 0 {
			c.times = append(c.times, clock)
		} else if hour := slices.IndexFunc(c.names, isHourName); hour >= 0 && hour != at && kinds[hour].isHours(c.names[hour]) {
			c.times, c.hourly = append(c.times, hour), true
		}
	}
	return nil
}

// timeIn returns the likeliest column with times, -1 without one.
func (c *columns) timeIn(kinds []kind) int {
	for _, name := range timeNames {
		if i := columnOf(c.names, name); i >= 0 && (name == "timestamp" || kinds[i].isTimed() || kinds[i].isClock() || isYears(kinds[i])) {
			return i
		}
	}
	return slices.IndexFunc(kinds, kind.isTimed)
}

// clockNames matches names of columns with times of day. Others may have how long something took, or when the sun rises.
var clockNames = regexp.MustCompile(`(?i)^(((start|begin|from|reading|measurement|local)[ _-]?)?time|zeit|von|from|start|ora|hora|heure|tijd|aika|tid|godzina|čas|время|zeitraum|zeitspanne|intervall?|time[ _-](interval|period|slot|span|range))( ?[(\[].*[)\]])?$|uhrzeit|tijdstip`)

// otherClocks matches names of columns that have times of day or spans for another reason.
var otherClocks = regexp.MustCompile(`(?i)sun(rise|set)|moon(rise|set)|(sonnen|mond)(auf|unter)gang|^dur$|duration|dauer|elapsed|^sleep$|^pace$|length|^lap|^total|uptime|laufzeit`)

// clockOf returns the first column with times of day for the dates in another, -1 without one. Dates with a midnight have one only
// if its name says so.
func (c *columns) clockOf(kinds []kind, dates int) int {
	midnights := false
	for cell := range kinds[dates].distinct {
		midnights = midnights || dayOf(cell) != cell
	}
	for i, k := range kinds {
		if k.isClock() && (clockNames.MatchString(c.names[i]) || !midnights && !otherClocks.MatchString(c.names[i])) {
			return i
		}
	}
	return -1
}

// isDays reports whether no time of a column has a time of day, but for midnight.
func isDays(k kind) bool {
	for cell := range k.distinct {
		if m, ok := readMoment(dayOf(cell)); (!ok || m.timed) && len(cell) != len("20060102") {
			return false
		}
	}
	return k.filled > 0
}

// dayOf returns a date without the midnight that databases write behind it.
func dayOf(text string) string {
	if day, clock, is := strings.Cut(strings.Replace(text, "T", " ", 1), " "); is && len(clock) >= len("0:00") && strings.Trim(clock, "0:.Z") == "" {
		return day
	}
	return text
}

// hasClock reports whether some times of a column have a time of day that is not midnight.
func hasClock(k kind) bool {
	for cell := range k.distinct {
		if m, ok := readMoment(cell); ok && m.clock > 0 {
			return true
		}
	}
	return false
}

func isYears(k kind) bool {
	for cell := range k.distinct {
		if year, err := strconv.Atoi(cell); err != nil || len(cell) != 4 || year < 1900 || year > 2100 {
			return false
		}
	}
	return k.filled > 0
}

func (c *columns) findValues(kinds []kind, o Options) error {
	names := o.Values
	if at := valueOf(c.names); len(names) == 0 && at >= 0 {
		names = []string{c.names[at]}
	} else if len(names) == 0 && len(o.Tags) == 0 && columnOf(c.names, "entity_id") >= 0 && columnOf(c.names, "state") >= 0 {
		names = []string{"state"} // of Home Assistant, where many are texts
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
		for i, k := range kinds {
			if !unnamed.MatchString(c.names[i]) && !slices.Contains(c.times, i) && !slices.Contains(tags, i) && i != c.metric && k.isNumeric() && c.uses[i] == asValue {
				at = append(at, i)
			}
		}
	}
	if len(at) == 0 {
		return fault.Field("--value", "is missing", "the columns with numbers: some of "+listed(c.names))
	}
	var clocks []int // columns that are called after times of day
	if len(c.times) == 1 && isDays(kinds[c.times[0]]) {
		clocks = slices.DeleteFunc(slices.Clone(at), func(i int) bool { return !isClock(beginning(c.names[i])) })
	}
	if len(clocks) > 1 {
		if at = clocks; o.Metric == "" && c.metric < 0 {
			return fault.Field("--metric", "is missing", "the name of the metric, for the columns are called after times of day")
		}
	}
	if o.Metric == "" && c.metric < 0 && len(at) == 1 && strings.EqualFold(c.names[at[0]], "value") {
		return errNoMetric
	}
	if o.Metric != "" && len(o.Values) > 1 {
		return fault.Field("--metric", "is given with several --value", "neither, for each column is a metric of its own name")
	}
	several := len(at) > 1
	if o.Metric != "" && len(clocks) < 2 && len(names) == 0 && o.TagsOf != nil {
		keys, stored := o.TagsOf(o.Metric)
		if stored && several && !slices.Contains(keys, columnTag) {
			return fault.Field("--value", "is missing", "one of the columns with values, for "+o.Metric+" has no tag "+quote(columnTag)+" so far; or another --metric")
		}
		several = several || slices.Contains(keys, columnTag)
	}
	for _, i := range at {
		v := valueColumn{at: i, metric: o.Metric, numbers: &numbers{name: c.names[i]}}
		switch series, named := seriesOf(c.names[i]); {
		case len(clocks) > 1:
			v.clock = beginning(c.names[i])
		case named:
			v.metric, v.tags = series.Name().String(), series.Tags().All()
		case (o.Metric != "" || c.metric >= 0) && several:
			v.tags = []metric.Tag{{Key: columnTag, Value: c.names[i]}}
		case o.Metric == "" && c.metric < 0:
			v.metric = c.names[i]
		}
		c.values = append(c.values, v)
	}
	return nil
}

// beginning returns when the time of day begins after which a column is called, such as 10:00-10:15.
func beginning(name string) string {
	from, to, is := strings.Cut(strings.ReplaceAll(name, "–", "-"), "-")
	if from, to = strings.TrimSpace(from), strings.TrimSpace(to); is && isClock(from) && isClock(to) {
		return from
	}
	return name
}

// valueOf returns which column is called after values, -1 if none is.
func valueOf(names []string) int {
	if at := columnOf(names, "value"); at >= 0 || columnOf(names, "metric_name") < 0 {
		return at
	}
	return columnOf(names, "metric_value") // as k6 writes it
}

// columnTag has the name of the column where several have values of one metric.
const columnTag = "column"

// seriesOf returns the series that a column is called after, as Grafana does: cpu{host="a"}, or {__name__="cpu", host="a"}.
func seriesOf(name string) (metric.Series, bool) {
	if !strings.HasSuffix(name, "}") {
		return metric.Series{}, false
	}
	series, err := parseSeries(name)
	return series, err == nil
}

// parseSeries reads a series as Prometheus writes it.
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

func (c *columns) findTags(kinds []kind, o Options, rows [][]string) (err error) {
	if len(o.Tags) > 0 {
		c.tags, err = c.find("--tag", o.Tags...)
		return err
	}
	sure := func(i int) bool { // tags that the metric has already stay
		return o.TagsOf != nil && slices.ContainsFunc(c.values[:min(len(c.values), storedMax)], func(v valueColumn) bool {
			keys, _ := o.TagsOf(v.metric)
			return slices.Contains(keys, c.names[i])
		})
	}
	apart := c.areApart(rows)
	for i, k := range kinds {
		switch {
		case unnamed.MatchString(c.names[i]) || k.filled == 0 && !k.lettered && len(rows) > 0 || slices.Contains(c.times, i) || i == c.metric || slices.ContainsFunc(c.values, func(v valueColumn) bool { return v.at == i }):
		case k.isTimed() && !k.isNumeric() || k.isClock() || k.isNumeric() && c.uses[i] != asTag,
			apart && (remarks.MatchString(c.names[i]) && k.isRemark(len(rows)) || k.isRowID(c.names[i])) && !sure(i):
			c.left = append(c.left, c.names[i])
		default:
			c.tags = append(c.tags, i)
		}
	}
	return nil
}

// areApart reports whether no two rows have the same time.
func (c *columns) areApart(rows [][]string) bool {
	seen := map[string]bool{}
	for _, cells := range rows {
		var times []string
		for _, i := range c.times {
			if i < len(cells) {
				times = append(times, strings.TrimSpace(cells[i]))
			}
		}
		at := strings.Join(times, " ")
		if seen[at] && strings.TrimSpace(at) != "" {
			return false
		}
		seen[at] = true
	}
	return true
}

// isExport reports whether the program has written the table, with its spelling of times.
func isExport(l layout, kinds []kind) bool {
	return looksExported(l.written) && len(l.rows) > 0 && !slices.ContainsFunc(l.rows, func(cells []string) bool {
		at, err := metric.ParseTimestamp("", cells[0])
		return err != nil || at.String() != cells[0]
	}) && !slices.ContainsFunc(kinds[2:], func(k kind) bool { // fractions that never come back are readings
		return k.isNumeric() && k.whole < k.filled && k.filled >= 10 && 2*len(k.distinct) > k.filled
	})
}

// findExported reads the columns of an export, whose tags may have any name and any value.
func (c *columns) findExported(_ []kind, o Options) error {
	c.export, c.times = true, []int{0}
	c.values = []valueColumn{{at: 1, metric: o.Metric, numbers: &numbers{name: "value"}}}
	if o.Metric == "" {
		if c.metric = columnOf(c.names, "metric_name"); c.metric < 0 {
			return errNoMetric
		}
	}
	for i := range c.names[2:] {
		if i+2 != c.metric {
			c.tags = append(c.tags, i+2)
		}
	}
	return nil
}

var errNoMetric = fault.Field("--metric", "is missing", "the name of the metric, for the file has no column metric_name")

// checkNames refuses two columns of one name, where it matters which is meant.
func (c *columns) checkNames() error {
	for i, name := range c.names {
		for j := range i {
			if c.export || name == "" || !strings.EqualFold(name, c.names[j]) {
				continue
			}
			used := func(i int) bool {
				return slices.Contains(c.times, i) || i == c.metric || slices.ContainsFunc(c.values, func(v valueColumn) bool { return v.at == i })
			}
			if used(i) || used(j) || name == c.names[j] && (slices.Contains(c.tags, i) || slices.Contains(c.tags, j)) {
				return invalid("the columns %d and %d are both called %s; expected a name for each", j+1, i+1, quote(name))
			}
		}
	}
	return nil
}

// listed names columns in a message.
func listed(names []string) string {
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

// quote returns a text of a file for a message: short, and without what a terminal would obey.
func quote(text string) string {
	const most = 60
	if runes := []rune(text[:min(len(text), 4*most)]); len(runes) > most {
		text = string(runes[:most]) + "…"
	}
	return strconv.Quote(text)
}
