package samplefile

import (
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// use is what a column of numbers is for.
type use int

const (
	asValue use = iota
	asTag
	asNothing // it numbers the rows
)

var (
	// ids matches names of columns whose numbers are never values.
	ids = regexp.MustCompile(`(?i)(^|[_ .-])id$|[a-z]id$`)
	// words matches names that end so, but have values.
	words = regexp.MustCompile(`(?i)(grid|humid|solid|liquid|fluid|hybrid|covid|valid|rapid|thyroid)$|(^|[_ .-])(bid|paid|unpaid|acid|aid|mid|void|raid)$`)
	// serials matches names of columns whose long numbers are no values if they come back.
	serials = regexp.MustCompile(`(?i)(^|[_ .-])(serial([_ .-]?(no|nr|num|number))?|meter[_ .-]?(no|nr|num|number)|(serien|zähler|zaehler|kunden|vertrags)nummer|matricola|mpan|mprn|nmi|prm|pdl|ean|imei)$`)
	// things matches names of columns whose numbers mostly identify things.
	things = regexp.MustCompile(`(?i)(^|[_ .-])((port|slot|rack|shard|node|device|sensor|channel|code|meter|station|zaehler|zähler)([_ .-]?(no|nr|num|number|index))?|` +
		`(cpu|core|unit|zone|floor|room|line|version)[_ .-]?(no|nr|num|number|index))$`)
	// places matches names whose numbers identify things where another column has the values, and else may be values.
	places = regexp.MustCompile(`(?i)(^|[_ .-])(cpu|core|unit|zone|floor|room|line|version)$`)
	// remarks matches names of columns with texts that say something about a row, not of which series it is.
	remarks = regexp.MustCompile(`(?i)^(notes?|comments?|remarks?|notiz(en)?|bemerkung(en)?|anmerkung(en)?|kommentar(e)?|commentaires?|remarques?|not[ae]|comentarios?|observa(ciones|ções|tions)|opmerking(en)?)$`)
	// rowIDs matches names of columns with texts that identify rows. A mere id may be that of a device.
	rowIDs = regexp.MustCompile(`(?i)^((row|record|entry|reading|event|log|message)[_ .-]*(id|uuid|guid)|_id\.\$oid)$`)
	// rowNumbers matches names of columns that number the rows.
	rowNumbers = regexp.MustCompile(`(?i)^((lfd|row|line|record|entry|reading|sample|event|log|message|seq)?[_ .-]*(id|no|nr|num|number|index)|row|line|record|entry|seq|sequence)\.?$`)
)

// firstCellsMax is how many cells show what a column is for that is empty in the beginning of the table.
const firstCellsMax = 1000

// findUses decides which columns of numbers are tags: those that the metric has already, those that distinguish rows of one
// time, and those whose names leave no doubt.
func (t *table) findUses(c *columns, kinds []kind, text func() (io.Reader, error)) error {
	o := t.options
	c.uses = make([]use, len(kinds))
	var free []int // the columns in question
	for i, name := range c.names {
		given := i == valueOf(c.names) && len(o.Values) == 0 || i == columnOf(c.names, "metric_name") || slices.Contains(c.times, i) ||
			slices.ContainsFunc(slices.Concat(o.Values, o.Tags), func(other string) bool { return columnOf(c.names, other) == i })
		if !given && !unnamed.MatchString(name) {
			free = append(free, i)
		}
	}
	keys, err := t.survey(c, kinds, free, text)
	if err != nil || len(o.Tags) > 0 {
		return err
	}
	wide := len(o.Values) == 0 && valueOf(c.names) < 0
	only := len(free) == 1 && wide
	free = slices.DeleteFunc(free, func(i int) bool { return !kinds[i].isNumeric() })
	isKey, unsure := map[int]bool{}, false
	named := func(i int) bool { return kinds[i].isID(c.names[i]) && !c.isIdle(i) || things.MatchString(c.names[i]) }
	if !wide || len(free) > 1 {
		var found []int
		found, unsure = keys.find(func(i int) bool { return named(i) && kinds[i].isNumeric() })
		for _, i := range found {
			isKey[i] = kinds[i].isNumeric()
		}
	}
	stored := c.stored(free, o)
	settled := len(stored) > 0 && (o.Metric != "" || len(o.Values) > 0) // then other columns are no tags
	for _, i := range free {
		k, name := kinds[i], c.names[i]
		_, own := stored[name]
		has, known := false, len(stored) > 0 // also if the column is a metric itself
		for _, tags := range stored {
			has = has || slices.Contains(tags, name)
		}
		comesBack := 2*len(k.distinct) <= k.filled
		switch {
		case c.isIdle(i) && !has:
		case has:
			c.uses[i] = asTag
		case isKey[i] && len(o.Values) == 0 && (known || unsure):
			return fault.Field("--tag", "is missing", "the columns that distinguish series, such as "+quote(name)+", whose numbers differ at equal times; or --value with those that have values")
		case k.whole < k.filled && k.isRowID(name):
			c.uses[i] = asNothing
		case k.whole < k.filled:
			if looksExported(c.names) && comesBack && !settled {
				c.uses[i] = asTag
			}
		case isKey[i] && !settled:
			c.uses[i] = asTag
		case k.numbersRows(name) && !only && !own:
			c.uses[i] = asNothing
		case k.isID(name), looksExported(c.names), !wide && things.MatchString(name), !wide && len(o.Values) == 0 && places.MatchString(name),
			things.MatchString(name) && len(k.distinct) == 1:
			if c.uses[i] = asTag; settled {
				c.uses[i] = asNothing
			}
		case things.MatchString(name):
			return fault.Field("--tag", "is missing", quote(name)+" if its numbers distinguish series; or --value with the columns that have values")
		}
	}
	return nil
}

// isID reports whether the numbers of a column identify things.
func (k kind) isID(name string) bool {
	return ids.MatchString(name) && !words.MatchString(name) || serials.MatchString(name) && k.long == k.filled && 2*len(k.distinct) <= k.filled
}

// numbersRows reports whether a column of whole numbers has another for each row.
func (k kind) numbersRows(name string) bool {
	if !k.isID(name) {
		return rowNumbers.MatchString(name) && k.steps*10 >= (k.filled-1)*9
	}
	return rowNumbers.MatchString(name) && 2*len(k.distinct) > k.filled || k.isUnique()
}

// isIdle reports whether a column called id has the idle time of processors, as vmstat calls it.
func (c *columns) isIdle(i int) bool {
	return c.names[i] == "id" && columnOf(c.names, "us") >= 0 && columnOf(c.names, "sy") >= 0
}

// isUnique reports whether a column has another cell for each of several rows.
func (k kind) isUnique() bool { return k.filled >= 10 && len(k.distinct) == k.filled }

// isRemark reports whether a column of texts has hardly one that comes back, and many rows or some without any.
func (k kind) isRemark(rows int) bool {
	return (k.filled < rows || k.filled >= 10) && len(k.distinct)*10 >= k.filled*9
}

// isRowID reports whether a column of texts has another for each row, which makes no series.
func (k kind) isRowID(name string) bool { return rowIDs.MatchString(name) && k.isUnique() }

// looksExported reports whether the names are those of an export: the time, the value, and tags in order.
func looksExported(names []string) bool {
	return len(names) > 2 && names[0] == "timestamp" && names[1] == "value" && slices.IsSorted(names[2:])
}

// storedMax bounds the metrics about which the server is asked.
const storedMax = 20

// stored returns the keys of the tags that the table's metrics have already.
func (c *columns) stored(free []int, o Options) map[string][]string {
	var names []string
	switch {
	case o.TagsOf == nil || len(free) == 0:
	case o.Metric != "":
		names = []string{o.Metric}
	case len(o.Values) > 0:
		names = o.Values
	case valueOf(c.names) < 0:
		for _, i := range free {
			names = append(names, c.names[i])
		}
	}
	found := map[string][]string{}
	for _, name := range names[:min(len(names), storedMax)] {
		if keys, stored := o.TagsOf(name); stored {
			found[name] = keys
		}
	}
	return found
}

// survey goes through the table where its beginning does not show what the free columns are for. It completes kinds.
func (t *table) survey(c *columns, kinds []kind, free []int, text func() (io.Reader, error)) (*keyRows, error) {
	keys, empty := &keyRows{}, map[int][][]string{}
	for i, k := range kinds {
		switch {
		case !slices.Contains(free, i):
		case k.filled == 0:
			empty[i] = nil
			keys.at = append(keys.at, i)
		case k.whole == k.filled:
			keys.at = append(keys.at, i)
		case !k.isNumeric() && !k.isTimed() && !k.isClock():
			keys.texts = append(keys.texts, i)
		}
	}
	if at := columnOf(c.names, "metric_name"); at >= 0 {
		keys.texts = append(keys.texts, at)
	}
	if len(keys.at) == 0 {
		return keys, nil
	}
	t.first = *c
	err := t.eachRow(text, func(cells []string) error {
		for i, first := range empty {
			if cell := strings.TrimSpace(cells[i]); len(first) < firstCellsMax && !isGap(cell) {
				empty[i] = append(first, []string{strings.Clone(cell)})
			}
		}
		at := t.timeOf(cells)
		if t.hourly {
			at += " " + t.hourOf(cells)
		}
		if strings.ContainsAny(at, "0123456789") {
			keys.add(at, cells)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for i, first := range empty {
		lettered := kinds[i].lettered
		kinds[i] = kindOf(first, 0)
		kinds[i].lettered = lettered
	}
	return keys, nil
}
