package samplefile

import (
	"io"
	"regexp"
	"slices"
	"strings"
)

// role is the purpose of a numeric column.
type role int

const (
	asValue role = iota
	asTag
	asIgnored // it numbers the rows
)

var (
	// ids matches names of columns whose numbers are never values.
	ids = regexp.MustCompile(`(?i)(^|[_ .-])id$|[a-z]id$`)
	// idFalsePositives matches names that end in "id" but hold values.
	idFalsePositives = regexp.MustCompile(
		`(?i)(grid|humid|solid|liquid|fluid|hybrid|covid|valid|rapid|thyroid)$|(^|[_ ` +
			`.-])(bid|paid|unpaid|acid|aid|mid|void|raid)$`,
	)
	// serials matches names of columns whose long numbers are not values if they repeat.
	serials = regexp.MustCompile(
		`(?i)(^|[_ .-])(serial([_ .-]?(no|nr|num|number))?|meter[_ ` +
			`.-]?(no|nr|num|number)|(serien|zähler|zaehler|kunden|vertrags)nummer|matricola|mpan|mprn|nmi|prm|pdl|ean|imei)$`,
	)
	// identifierNames matches names of columns whose numbers are usually identifiers.
	identifierNames = regexp.MustCompile(
		`(?i)(^|[_ .-])((port|slot|rack|shard|node|device|sensor|channel|code|meter|station|zaehler|zähler)([_ .-]?(no|nr|num|number|index))?|` +
			`(cpu|core|unit|zone|floor|room|line|version)[_ .-]?(no|nr|num|number|index))$`,
	)
	// locationNames matches names of columns whose numbers are identifiers if another column has the values, and
	// otherwise may be values.
	locationNames = regexp.MustCompile(`(?i)(^|[_ .-])(cpu|core|unit|zone|floor|room|line|version)$`)
	// remarks matches names of string columns that comment on a row rather than identify its series.
	remarks = regexp.MustCompile(
		`(?i)^(notes?|comments?|remarks?|notiz(en)?|bemerkung(en)?|anmerkung(en)?|kommentar(e)?|commentaires?|remarques?|not[ae]|comentarios?|observa(ciones|ções|tions)|opmerking(en)?)$`,
	)
	// rowIDs matches names of string columns that identify rows. A plain id may be that of a device.
	rowIDs = regexp.MustCompile(`(?i)^((row|record|entry|reading|event|log|message)[_ .-]*(id|uuid|guid)|_id\.\$oid)$`)
	// rowNumbers matches names of columns that number the rows.
	rowNumbers = regexp.MustCompile(
		`(?i)^((lfd|row|line|record|entry|reading|sample|event|log|message|seq)?[_ ` +
			`.-]*(id|no|nr|num|number|index)|row|line|record|entry|seq|sequence)\.?$`,
	)
)

// firstCellsMax is how many cells are inspected in a column that is empty in the head of the table.
const firstCellsMax = 1000

// findRoles decides which numeric columns are tags: existing tags of the metric, columns that distinguish rows with the
// same time, and columns with unambiguous names.
func (t *table) findRoles(c *columns, stats []columnStats, text func() (io.Reader, error)) error {
	o := t.options
	c.roles = make([]role, len(stats))
	var free []int // the candidate columns
	for i, name := range c.names {
		given := i == valueColumnOf(c.names) && len(o.Values) == 0 || i == columnOf(c.names, "metric_name") ||
			slices.Contains(c.times, i) ||
			slices.ContainsFunc(slices.Concat(o.Values, o.Tags), func(other string) bool {
				return columnOf(c.names, other) == i
			})
		if !given && !unnamed.MatchString(name) {
			free = append(free, i)
		}
	}
	keys, err := t.survey(c, stats, free, text)
	if err != nil || len(o.Tags) > 0 {
		return err
	}
	only := len(free) == 1 && c.wide
	free = slices.DeleteFunc(free, func(i int) bool { return !stats[i].isNumeric() })
	isKey, ambiguous := map[int]bool{}, false
	named := func(i int) bool {
		return stats[i].isID(c.names[i]) && !c.isIdle(i) || identifierNames.MatchString(c.names[i])
	}
	if !c.wide || len(free) > 1 {
		var found []int
		found, ambiguous = keys.find(func(i int) bool { return named(i) && stats[i].isNumeric() })
		for _, i := range found {
			isKey[i] = stats[i].isNumeric()
		}
	}
	stored := c.stored(free, o)
	settled := len(stored) > 0 && (o.Metric != "" || len(o.Values) > 0) // then other columns are not tags
	for _, i := range free {
		k, name := stats[i], c.names[i]
		_, own := stored[name]
		has, known := false, len(stored) > 0 // even if the column is a metric itself
		for _, tags := range stored {
			has = has || slices.Contains(tags, name)
		}
		repeats := 2*len(k.distinct) <= k.filled
		isInDoubt := (known && !c.identifiesRows(i, k)) || (ambiguous && !c.identifies(i, k))
		switch {
		case c.isIdle(i) && !has:
		case has:
			c.roles[i] = asTag
		case isKey[i] && isInDoubt && (len(o.Values) == 0 || (o.keepsSeries && settled && !c.hasIDs)):
			c.addUndecided(i)
			c.hasUndecidedKey = true
		case k.integers < k.filled && k.isRowID(name):
			c.roles[i] = asIgnored
		case k.integers < k.filled:
			if looksExported(c.names) && repeats && !settled {
				c.roles[i] = asTag
			}
		case isKey[i] && !settled && (!known || !c.identifies(i, k) || len(o.Values) > 0):
			c.roles[i] = asTag
		case k.isRowNumber(name) && !only && !own:
			c.roles[i] = asIgnored
		case k.isID(name), looksExported(c.names), !c.wide && identifierNames.MatchString(name),
			!c.wide && len(o.Values) == 0 && locationNames.MatchString(name),
			identifierNames.MatchString(name) && len(k.distinct) == 1:
			c.roles[i] = asTag
			if settled {
				c.roles[i] = asIgnored
			}
		case identifierNames.MatchString(name):
			c.addUndecided(i)
		}
	}
	return nil
}

// isID reports whether the numbers in a column are identifiers.
func (k columnStats) isID(name string) bool {
	return ids.MatchString(name) && !idFalsePositives.MatchString(name) ||
		serials.MatchString(name) && k.long == k.filled && 2*len(k.distinct) <= k.filled
}

// isRowNumber reports whether an integer column numbers the rows.
func (k columnStats) isRowNumber(name string) bool {
	if !k.isID(name) {
		return rowNumbers.MatchString(name) && k.steps*10 >= (k.filled-1)*9
	}
	return rowNumbers.MatchString(name) && 2*len(k.distinct) > k.filled || k.isUnique()
}

// isIdle reports whether a column named id is vmstat's CPU idle time.
func (c *columns) isIdle(i int) bool {
	return c.names[i] == "id" && columnOf(c.names, "us") >= 0 && columnOf(c.names, "sy") >= 0
}

// isUnique reports whether a column has at least ten cells, all distinct.
func (k columnStats) isUnique() bool { return k.filled >= 10 && len(k.distinct) == k.filled }

// isRemark reports whether a string column hardly ever repeats, and has many rows or some empty ones.
func (k columnStats) isRemark(rows int) bool {
	return (k.filled < rows || k.filled >= 10) && len(k.distinct)*10 >= k.filled*9
}

// isRowID reports whether a column identifies rows rather than series.
func (k columnStats) isRowID(name string) bool { return rowIDs.MatchString(name) && k.isUnique() }

// looksExported reports whether the names are those of an export: the time, the value, and sorted tags.
func looksExported(names []string) bool {
	return len(names) > 2 && names[0] == "timestamp" && names[1] == "value" && slices.IsSorted(names[2:])
}

// storedMax bounds the metrics that are looked up on the server.
const storedMax = 20

// stored returns the existing tag keys of the table's metrics.
func (c *columns) stored(free []int, o Options) map[string][]string {
	var names []string
	switch {
	case o.TagsOf == nil || len(free) == 0:
	case o.Metric != "":
		names = []string{o.Metric}
	case len(o.Values) > 0:
		names = o.Values
	case valueColumnOf(c.names) < 0:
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

// survey scans the whole table if its head does not determine the roles of the free columns. It completes stats.
func (t *table) survey(c *columns, stats []columnStats, free []int, text func() (io.Reader, error)) (*keyRows, error) {
	keys, empty := &keyRows{}, map[int][][]string{}
	for i, k := range stats {
		switch {
		case !slices.Contains(free, i):
		case k.filled == 0:
			empty[i] = nil
			keys.at = append(keys.at, i)
		case k.integers == k.filled:
			keys.at = append(keys.at, i)
		case !k.isNumeric() && !k.isTimed() && !k.isClock():
			keys.stringColumns = append(keys.stringColumns, i)
		}
	}
	if at := columnOf(c.names, "metric_name"); at >= 0 {
		keys.stringColumns = append(keys.stringColumns, at)
	}
	numeric := slices.DeleteFunc(slices.Clone(free), func(i int) bool { return !stats[i].isNumeric() })
	needsKeys := len(t.options.Tags) == 0 && (!c.wide || len(numeric) > 1) // The only number is a value.
	if len(keys.at) == 0 || (len(empty) == 0 && !needsKeys) {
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
		lettered := stats[i].lettered
		stats[i] = c.statsOf(first, 0)
		stats[i].lettered = lettered
	}
	return keys, nil
}
