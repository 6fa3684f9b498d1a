package timezone

import (
	"database/sql"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"
)

// Transitions are searched in these years. From ruleYear on, every zone follows a rule or stays as it is.
const (
	firstYear = 1840
	ruleYear  = 2090
	lastYear  = 2120
)

type localType struct {
	offset       int
	abbreviation string
}

func typeAt(location *time.Location, at int64) localType {
	abbreviation, offset := time.Unix(at, 0).In(location).Zone()
	return localType{offset, abbreviation}
}

// transition is the beginning of a type. The first of a zone stands for all earlier times.
type transition struct {
	localType
	at int64
}

func generate(t *testing.T, db *sql.DB, names []string) {
	t.Helper()
	var distinct []string
	namesOf := map[string][]string{}
	for _, name := range names {
		transitions := withAbbreviations(t, name, transitionsInDuckDB(t, db, name))
		rule, transitions := cutRule(t, name, transitions)
		definition := format(rule, transitions)
		if namesOf[definition] == nil {
			distinct = append(distinct, definition)
		}
		namesOf[definition] = append(namesOf[definition], name)
	}
	lines := []string{
		"# Generated from DuckDB by TestZonesEqualDuckDB with -rewrite. timezone.go describes the format.",
	}
	for _, definition := range distinct {
		lines = append(lines, strings.Join(namesOf[definition], ",")+" "+definition)
	}
	must(t, os.WriteFile("zones.txt", []byte(strings.Join(lines, "\n")+"\n"), 0o600))
}

// transitionsInDuckDB looks for other offsets in steps that are shorter than any of them has lasted, and bisects.
func transitionsInDuckDB(t *testing.T, db *sql.DB, zone string) (all []transition) {
	t.Helper()
	const step = 1 << 18 // three days
	found := column[string](t, db, fmt.Sprintf(`WITH RECURSIVE
		steps AS (SELECT s, %[1]s AS after FROM range(%[3]d, %[4]d, %[5]d) times(s)),
		search(s, width, after) AS (
			SELECT s, %[5]d, after FROM steps QUALIFY after <> lag(after) OVER (ORDER BY s)
			UNION ALL
			SELECT if(%[2]s = after, s - width // 2, s), width // 2, after FROM search WHERE width > 1)
		SELECT s || ' ' || after FROM (SELECT s, after FROM search WHERE width = 1 UNION ALL FROM steps WHERE s = %[3]d)
		ORDER BY s`,
		offsetSQL(zone, "s"), offsetSQL(zone, "(s - width // 2)"), yearStart(firstYear), yearStart(lastYear), step))
	for _, row := range found {
		var next transition
		_, err := fmt.Sscan(row, &next.at, &next.offset)
		must(t, err)
		all = append(all, next)
	}
	return all
}

// withAbbreviations adds those of the zone file that agrees best. DuckDB has none for a given time. Where the file has
// another offset, the abbreviation is a number.
func withAbbreviations(t *testing.T, zone string, offsets []transition) (best []transition) {
	t.Helper()
	fewest := math.MaxInt
	for _, folder := range filepath.SplitList(*zoneFiles) {
		file := time.UTC
		if data, err := os.ReadFile(filepath.Join(folder, zone)); err == nil {
			file, err = time.LoadLocationFromTZData(zone, data)
			must(t, err)
		}
		times := boundaries(file, firstYear, lastYear)
		for _, known := range offsets {
			times = append(times, known.at)
		}
		var named []transition
		differences := 0
		for _, at := range slices.Sorted(slices.Values(times)) {
			offset := offsets[sort.Search(len(offsets), func(i int) bool { return offsets[i].at > at })-1].offset
			local := typeAt(file, at)
			if local.offset != offset {
				number := time.Unix(at, 0).In(time.FixedZone("", offset)).Format("-0700")
				local = localType{offset, strings.TrimSuffix(number, "00")}
				differences++
			}
			if zone == "MET" { // Zone files now have Brussels' abbreviations there, but imports have accepted these.
				local.abbreviation = strings.Replace(local.abbreviation, "CE", "ME", 1)
			}
			named = append(named, transition{local, at})
		}
		if differences < fewest {
			fewest = differences
			best = slices.CompactFunc(named, func(a, b transition) bool { return a.localType == b.localType })
		}
	}
	return best
}

// cutRule returns the rule that the last transitions follow, and those that it does not replace.
func cutRule(t *testing.T, zone string, all []transition) (rule string, rest []transition) {
	t.Helper()
	last := len(all) - 1
	if all[last].at < yearStart(ruleYear) {
		return noRule, all
	}
	summer, winter := all[last], all[last-1]
	if summer.offset < winter.offset {
		summer, winter = winter, summer
	}
	for _, start := range dates(summer.at + int64(winter.offset)) {
		for _, end := range dates(winter.at + int64(summer.offset)) {
			rule = fmt.Sprintf("<%s>%s<%s>%s,%s,%s",
				winter.abbreviation, clock(-winter.offset), summer.abbreviation, clock(-summer.offset), start, end)
			location, err := locationOf(zone, format(rule, all[:1]))
			must(t, err)
			kept := last
			for kept > 1 && predicts(location, all[kept-1], all[kept]) {
				kept--
			}
			if all[kept].at < yearStart(ruleYear) {
				return rule, all[:kept+1]
			}
		}
	}
	t.Fatalf("%s follows no rule", zone)
	return "", nil
}

// dates returns the ways in which a rule can name a local time.
func dates(local int64) (all []string) {
	const day, lastWeek = 24 * 3600, 5
	for _, daysBefore := range []int64{0, -1, 1, 2} {
		date := time.Unix(local-daysBefore*day, 0).UTC()
		for _, week := range []int{(date.Day()-1)/7 + 1, lastWeek} {
			seconds := int(local%day + daysBefore*day)
			all = append(all, fmt.Sprintf("M%d.%d.%d/%s", date.Month(), week, date.Weekday(), clock(seconds)))
		}
	}
	return all
}

func clock(seconds int) string {
	if seconds < 0 {
		return "-" + clock(-seconds)
	}
	return strings.TrimSuffix(fmt.Sprintf("%d:%02d", seconds/3600, seconds/60%60), ":00")
}

// predicts reports whether a rule has the type of one transition until the next, and then that one's.
func predicts(rule *time.Location, previous, next transition) bool {
	const year = 365 * 24 * 3600
	return next.at-previous.at < year && typeAt(rule, previous.at) == previous.localType &&
		typeAt(rule, next.at-1) == previous.localType && typeAt(rule, next.at) == next.localType
}

// format returns a line of zones.txt without its names. Only the times before all transitions have the first type.
func format(rule string, all []transition) string {
	typeOf := func(t transition) string { return fmt.Sprint(t.offset, ":", t.abbreviation) }
	types, fields := []string{typeOf(all[0])}, []string{rule, ""}
	for _, next := range all[1:] {
		if !slices.Contains(types[1:], typeOf(next)) {
			types = append(types, typeOf(next))
		}
		fields = append(fields, fmt.Sprint(next.at, ":", 1+slices.Index(types[1:], typeOf(next))))
	}
	fields[1] = strings.Join(types, ",")
	return strings.Join(fields, " ")
}
