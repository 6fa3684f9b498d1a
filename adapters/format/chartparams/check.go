package chartparams

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/condition"
	"github.com/raftmetrics/raftmetrics/adapters/format/timezone"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// The parameters that the console knows: of each query, and those that only the first has for the whole chart.
var (
	queryNames = strings.Fields(
		"mode metric agg by hold part of period events promql sql unit legend reduce mappings step scrape " +
			"mirror unstacked listed decimals levels ref filter parameters",
	)
	chartNames = strings.Fields("span from to window refresh top axis zone view min max style stack thresholds text " +
		"empty caption shares merge bar columns figures own_range compare also title")
)

// A check tells the values that the console reads from those that it would drop or replace.
type check struct {
	isValid  func(value string) bool
	expected string
}

func matching(pattern, expected string) check {
	return check{regexp.MustCompile(`^(` + pattern + `)$`).MatchString, expected}
}

const (
	duration = `0*[1-9]\d*[smhdw]`
	level    = `(none|ok|warning|critical)`
	step     = `\s*[+-]?(\d+\.?\d*|\.\d+)([eE][+ -]?\d+)?:` + level + `\s*`
)

var (
	timeCheck       = check{isTime, "a time such as 2026-12-22, -3d, today or now-1M/M"}
	thresholdsCheck = matching(`(\s*`+level+`\s*|`+step+`)(,`+step+`)*`, "levels such as ok,80:warning,90:critical")
)

// checks has the parameters that decide which number a chart shows. The console has the same in query/unreadable.js.
var checks = map[string]check{
	"mode":       matching(`form|promql|sql`, "one of form, promql, sql"),
	"agg":        {isFunction, "a function of the form, such as sum, p95 or series_each"},
	filter:       {isCondition, condition.Forms},
	"part":       {isCondition, condition.Forms},
	"period":     matching(`1d|1w|1mo|1y`, "one of 1d, 1w, 1mo, 1y"),
	"reduce":     matching(`(last|first)(_number)?|mean|min|max`, "a calculation such as last, mean, min or max"),
	"span":       matching(duration+`|all`, "a duration such as 6h or 30d, or all; for a month, from=-1mo"),
	"from":       timeCheck,
	"to":         timeCheck,
	"window":     matching(duration+`|auto|1mo|1y`, "a duration such as 5m, 1d or 1mo"),
	"view":       matching(`stat|table|hosts`, "stat or table, or none for a chart"),
	"compare":    matching(`period|1d|1w|4w`, "one of period, 1d, 1w, 4w"),
	"top":        matching(`all|[1-9]\d*`, "a number of series, or all"),
	"zone":       {isZone, "local, UTC, or a name such as Europe/Rome"},
	"thresholds": thresholdsCheck,
	"levels":     thresholdsCheck,
}

var acrossSeries = regexp.MustCompile(`^series_(each|each_rate|avg|sum|count|rate|p50|p95|p99)$`)

func isFunction(name string) bool {
	_, err := aggregate.ParseAggregation(name)
	return err == nil || acrossSeries.MatchString(name)
}

func isTime(text string) bool {
	anyTime := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	_, err := calendar.ParseTimeIn("", strings.TrimSpace(text), anyTime, false, calendar.Zone{})
	return err == nil
}

func isZone(name string) bool {
	_, err := timezone.Load(name)
	return err == nil || name == "local"
}

// Check returns a message for each parameter of a chart that the console cannot read.
func Check(query string, now time.Time) []string {
	parameters, _ := parse(query) // has those that are well-formed
	messages := checkPart(parameters, slices.Concat(queryNames, chartNames))
	for _, text := range parameters[also] {
		other, _ := parse(text)
		messages = append(messages, checkPart(other, queryNames)...)
	}
	from, to := parameters.Get("from"), cmp.Or(parameters.Get("to"), "now")
	start, startErr := calendar.ParseTimeIn("", from, now, false, calendar.Zone{})
	end, endErr := calendar.ParseTimeIn("", to, now, true, calendar.Zone{})
	if startErr == nil && endErr == nil && start >= end {
		messages = append(messages, fmt.Sprintf("the range from %s to %s is empty", from, to))
	}
	return messages
}

func checkPart(parameters url.Values, known []string) (messages []string) {
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		if !slices.Contains(known, name) {
			messages = append(messages, "there is no setting "+fault.Quote(name)+" in this place")
			continue
		}
		c, isChecked := checks[name]
		for _, value := range parameters[name] {
			if isChecked && value != "" && !c.isValid(value) {
				messages = append(messages,
					fmt.Sprintf("the %s %s cannot be read; expected %s", name, fault.Quote(value), c.expected))
			}
		}
	}
	return messages
}

func isCondition(text string) bool {
	_, err := condition.Parse(filter, text)
	return err == nil
}
