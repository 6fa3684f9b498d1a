package postgres

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
)

// grammar has the alternatives for each {symbol}, separated by ¦. Every statement has one right result: rows are in a
// total order, and a sum of floats is not rounded. ‹x› becomes a parameter.
var grammar = map[string]string{
	"statement": `{session}{select}`,
	"session":   `¦ ¦ SET TIME ZONE {zone};`,
	"select": `SELECT {expression} AS a FROM {metric} {where} ORDER BY time
		¦ SELECT {key} AS k, {aggregate} FROM {metric} {where} GROUP BY 1 ORDER BY 1
		¦ SELECT {repeated} AS k, {aggregate} FROM {metric} {where} GROUP BY {repeated} ORDER BY {repeated} DESC
		¦ SELECT {aggregate}, count(*) FROM {metric} WHERE {condition}
		¦ SELECT {window} FROM {metric} {where} ORDER BY time
		¦ SELECT {aggregate}, count(v) FROM {metric} {join} (SELECT time t, value v FROM rates) r ON {match} {where}`,
	"naming": `{session}{titled}`,
	"titled": `SELECT {expression} AS {title} FROM {metric} {where} ORDER BY {timeName} DESC LIMIT 7
		¦ SELECT {key} AS {title}, {aggregate} AS "Total" FROM {metric} {where} GROUP BY {title} ORDER BY {title}
		¦ SELECT DISTINCT ON ({tag}) {key} AS {title}, value FROM {metric} {where} ORDER BY {tag}, {timeName} DESC
		¦ SELECT min({title}), {aggregate} FROM (SELECT *, {unmarked} AS {title} FROM {metric}) titled {where}
		¦ SELECT {key} AS {title}, count({row}) FROM {metric} {join} (SELECT time t, value v FROM rates) r ON {match}
			GROUP BY {title} ORDER BY 1`,
	"title":    `"Time" ¦ "Value" ¦ "VALUE" ¦ "{Tag}" ¦ "My column"`,
	"timeName": `time ¦ time ¦ Time ¦ TIME ¦ "time"`,
	"unmarked": `value * 2 ¦ time::date ¦ upper({tag})`,
	"row":      `r ¦ r.* ¦ R.* ¦ DISTINCT r`,
	"where":    `¦ WHERE {condition}`,
	"join":     `JOIN ¦ LEFT JOIN`,
	"match":    `t = «{instant}» ¦ t::date = «{date}» ¦ «{instant}» BETWEEN t AND t + {interval}`,
	"window": `«{instant}» - lag(time) OVER (PARTITION BY {tag} ORDER BY time)
		¦ sum({rounded}) OVER (PARTITION BY «{date}» ORDER BY time) ¦ rank() OVER (ORDER BY {key}) / 2
		¦ round(avg(«{numeric}») OVER (ORDER BY time ROWS 1 PRECEDING), {digits})
		¦ count(*) OVER (ORDER BY time RANGE interval '5 hours' PRECEDING)`,
	"aggregate": `count(*) ¦ sum(value) ¦ avg(value) ¦ max(time) ¦ sum({rounded}) ¦ count(*) / 3 ¦ min({expression})
		¦ round(avg(«{numeric}»), {digits}) ¦ sum(«{int}») / count(*) ¦ max(«{instant}») - min(time)
		¦ count(DISTINCT {key}) ¦ percentile_cont(0.3) WITHIN GROUP (ORDER BY «{numeric}»)`,
	"condition": `time {compare} '{moment}' ¦ time {compare} ‹{moment}› ¦ «{instant}» {compare} '{moment}'
		¦ «{local}» {compare} ‹{day} {clock}› ¦ «{local}» {compare} '{day} {clock}' ¦ «{date}» {compare} '{day}'
		¦ «{date}» = ‹{day}› ¦ time {compare} date '{day}' + {interval}
		¦ time {compare} timestamp '{day} {clock}' AT TIME ZONE {zone} ¦ {rounded} {compare} 2
		¦ value * ‹2› > 3 AND «{local}» < ‹{moment}› ¦ «{text}» ~ '[a1]' ¦ «{int}» = ANY (‹{1,2,5}›)
		¦ {tag} <> ALL (‹{USD,api-1,"san jose"}›)`,
	"compare": `< ¦ <= ¦ > ¦ >=`,

	"expression": `{key} ¦ {rounded} ¦ «{local}» AT TIME ZONE {zone} ¦ «{instant}» AT TIME ZONE {zone}
		¦ «{instant}» - timestamptz '{moment}' ¦ «{instant}»::time ¦ extract(epoch FROM «{time}»)
		¦ to_char(«{numeric}», {numberFormat}) ¦ to_char(«{float}», {numberFormat})`,
	"key": `date_trunc({unit}, «{time}») ¦ «{date}» ¦ extract({field} FROM «{time}») ¦ «{text}» ¦ «{int}» / 2
		¦ {rounded} ¦ to_char(«{time}», {timeFormat}) ¦ floor(extract(epoch FROM «{instant}») / 7200)`,

	"time": `{instant} ¦ {local}`,
	"instant": `time ¦ time ¦ time ¦ (time + {interval}) ¦ (time - {interval}) ¦ date_trunc({unit}, time)
		¦ date_trunc({unit}, time, {zone}) ¦ (date_trunc({unit}, {local}) AT TIME ZONE {zone}) ¦ {local}::timestamptz
		¦ date_bin('90 minutes', time, '{moment}')`,
	"local": `(time AT TIME ZONE {zone} + {interval}) ¦ date_trunc({unit}, time AT TIME ZONE {zone}) ¦ time::timestamp
		¦ (time::date + extract(hour FROM time) * interval '1 hour')`,
	"date":       `time::date ¦ (time AT TIME ZONE {zone})::date ¦ {time}::date ¦ (time::date + {int})`,
	"zone":       `'Europe/Berlin' ¦ 'America/New_York' ¦ 'Asia/Kolkata' ¦ 'Australia/Sydney' ¦ 'UTC'`,
	"unit":       `'minute' ¦ 'hour' ¦ 'day' ¦ 'day' ¦ 'week' ¦ 'month' ¦ 'quarter'`,
	"field":      `hour ¦ minute ¦ second ¦ day ¦ dow ¦ isodow ¦ doy ¦ week ¦ month ¦ year`,
	"interval":   `interval '1 day' ¦ interval '90 minutes' ¦ interval '1 month' ¦ interval '1 day 3 hours'`,
	"moment":     `{day} ¦ {day} {clock} ¦ {day} {clock}:00-04 ¦ {day}T{clock}:00Z ¦ {day} {clock}+05:30`,
	"day":        `2025-03-09 ¦ 2025-03-30 ¦ 2025-10-25 ¦ 2025-10-26 ¦ 2025-11-02`,
	"clock":      `00:00 ¦ 01:30 ¦ 02:30 ¦ 17:00`,
	"timeFormat": `'YYYY-MM' ¦ 'IYYY-"W"IW' ¦ 'Dy HH24' ¦ 'FMDD Month, HH12:MI am' ¦ 'YYYY-MM-DD HH24:MI:SS.MS OF'`,

	"rounded": `round(«{numeric}», {digits}) ¦ trunc(«{numeric}», {digits}) ¦ {rounding}(«{numeric}»)
		¦ {rounding}(«{float}») ¦ «{numeric}»::int ¦ «{float}»::bigint ¦ «{numeric}»::numeric(12, 2)
		¦ «{float}»::numeric(12, 1)`,
	"rounding": `round ¦ round ¦ floor ¦ ceil ¦ trunc`,
	"digits":   `0 ¦ 1 ¦ 2 ¦ 2 ¦ -1`,
	"numeric": `value::numeric ¦ {float}::numeric ¦ (value::numeric * 100) ¦ (value::numeric * 1.19) ¦ ({int} / 2.0)
		¦ (value::numeric - 1) ¦ (value::numeric(10, 2) / 4) ¦ coalesce(value::numeric, 0) ¦ value::numeric(10, 2)`,
	"float":        `value ¦ (value * 10) ¦ (value / 2) ¦ abs(value) ¦ ({int}::float / 2)`,
	"int":          `value::int ¦ length({tag}) ¦ extract(day FROM time)::int ¦ (time::date - date '{day}')`,
	"numberFormat": `'FM999,990.00' ¦ '99999D9' ¦ 'S00000' ¦ 'FM99999.99'`,

	"text": `{tag} ¦ initcap({text}) ¦ upper({tag}) ¦ {tag}::varchar(2) ¦ split_part({tag}, '-', 1)
		¦ substring({tag} FROM '[a-z]+') ¦ format('%s:%3s', {tag}, {int}) ¦ ({tag} || {date}) ¦ btrim({text}, 'aD1')`,
}

var (
	symbol    = regexp.MustCompile(`\{[a-zA-Z]+\}`)
	parameter = regexp.MustCompile(`‹.*?›`)
)

// generate returns a line like those of the corpus, for the symbol {statement} or {naming}.
func generate(dice *rand.Rand, root string) string {
	metric := [][]string{{"sales", "store"}, {"usage", "host"}, {"usage", "host"}, {"rates", "currency"}}[dice.IntN(4)]
	fixed := map[string]string{"{metric}": metric[0], "{tag}": metric[1]}
	fixed["{Tag}"] = strings.ToUpper(metric[1][:1]) + metric[1][1:]
	var expand func(name string) string
	expand = func(name string) string {
		if fixed[name] != "" {
			return fixed[name]
		}
		alternatives := strings.Split(grammar[strings.Trim(name, "{}")], "¦")
		return symbol.ReplaceAllStringFunc(
			strings.Join(strings.Fields(alternatives[dice.IntN(len(alternatives))]), " "),
			expand,
		)
	}
	fixed["{repeated}"] = expand("{key}")
	if root == "{naming}" {
		fixed["{title}"] = expand("{title}")
	}
	var values []string
	line := parameter.ReplaceAllStringFunc(expand(root), func(value string) string {
		values = append(values, strings.Trim(value, "‹›"))
		return fmt.Sprint("$", len(values))
	})
	if len(values) > 0 {
		line += " -- $ " + strings.Join(values, " | ")
	}
	return line
}
