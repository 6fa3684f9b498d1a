package duck

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// localTime defines a macro that converts a UTC time to the local time of a zone.
const localTime = "CREATE MACRO IF NOT EXISTS local_time(moment, zone) AS " +
	"CAST(moment AS TIMESTAMP) AT TIME ZONE 'UTC' AT TIME ZONE zone"

// defineLocalTime defines the macro if a statement names it or another zone, for which later steps call it.
func (r *run) defineLocalTime(parsed node) error {
	if !parsed.contains(func(n node) bool { return convertsZone(n) || n.text(keyFunctionName) == "date_trunc/3" }) {
		return nil
	}
	return r.db.create(localTime)
}

// atTimeZone is the function to which DuckDB parses AT TIME ZONE. Its first argument is the zone.
const atTimeZone = "timezone"

const (
	messageAtTimeZone = "AT TIME ZONE would read a UTC time as a local one in this statement, and so shift it the " +
		"wrong way; write local_time(time, 'zone')"
	warningMixedTimes = "a column is computed from both UTC and local times, and is written without Z; convert all " +
		"of them with local_time(time, 'zone')"
	messageLocalBound = "a local time is compared with a time that has an offset or Z, and so would be read as UTC; " +
		"compare the column time with it, or omit the offset"
)

func isAtTimeZone(n node) bool { return strings.EqualFold(n.text(keyFunctionName), atTimeZone) }

func convertsZone(n node) bool {
	return isAtTimeZone(n) || strings.EqualFold(n.text(keyFunctionName), "local_time") ||
		sameName(lastName(n), columnLocalStart)
}

// comparesLocalWithOffset reports whether n compares a local time with a string that has a UTC offset, or Z.
func comparesLocalWithOffset(n node) bool {
	if class := n.text(keyClass); class != "COMPARISON" && class != "BETWEEN" {
		return false
	}
	local, offset := false, false
	for _, name := range []string{keyLeft, keyRight, keyInput, keyLower, keyUpper} {
		operand := n.child(name)
		if operand.text(keyClass) == "CAST" {
			operand = operand.child(keyChild)
		}
		conversions := operand.find(convertsZone) // a second one leads back to an instant
		local = local || (len(conversions) == 1 && leavesUTC(conversions[0]))
		text := operand.child(keyValue).text(keyValue)
		offset = offset || offsetEnd.MatchString(text) || zoned.MatchString(text)
	}
	return local && offset
}

// leavesUTC reports whether a conversion gives the local time of another zone than UTC. AT TIME ZONE gives an instant
// instead if its operand has no zone, as a literal, a date or a TIMESTAMP.
func leavesUTC(conversion node) bool {
	zone, moment := conversion.item(keyChildren, 1), conversion.item(keyChildren, 0)
	if isAtTimeZone(conversion) {
		zone, moment = moment, zone
		isInstant := func(n node) bool {
			return sameName(lastName(n), columnTime) || sameName(lastName(n), "window_end") ||
				n.text(keyFunctionName) == "now"
		}
		if !moment.contains(isInstant) || hasCast(moment, "DATE") {
			return false
		}
	}
	return stringOf(zone) == "" || !isUTC(stringOf(zone))
}

// rewriteAtTimeZone makes AT TIME ZONE convert the time of a sample to the zone. DuckDB would convert it from the zone,
// because the column is a TIMESTAMP. It returns the tree of the statement to run, and sets its SQL and lineage.
func (r *run) rewriteAtTimeZone(original node) node {
	parsed := original.clone()
	conversions := r.lineage.marked(parsed, isAtTimeZone)
	if len(conversions) == 0 {
		return original
	}
	parsed, err := r.adoptLocalTimes(parsed, conversions)
	if err != nil {
		r.reject(messageAtTimeZone)
		return original
	}
	r.trace(parsed)
	return parsed
}

// adoptLocalTimes replaces conversions by local_time, and returns the tree of the new SQL with the client's positions.
func (r *run) adoptLocalTimes(parsed node, conversions []node) (node, error) {
	if err := r.keepNames(parsed, isAtTimeZone); err != nil {
		return nil, err
	}
	for _, call := range conversions {
		call[keyFunctionName] = "local_time"
		slices.Reverse(call.list(keyChildren))
	}
	rendered, err := r.renderer.statement(parsed)
	if err != nil {
		return nil, err
	}
	want, errOriginal := r.describe(r.sql)
	got, err := r.describe(rendered.sql)
	if err := errors.Join(errOriginal, err); err != nil {
		return nil, err
	}
	r.setSQL(rendered, got, want)
	return r.parseAgain()
}

// holdsLocalTimes reports whether a column of the result has local times, and warns if it also has others.
func (r *run) holdsLocalTimes(column int, kind mapping.Type) bool {
	from := originAt(r.lineage.result, column)
	if r.dialect == statement.PostgreSQL {
		// In UTC, clients rely on a timestamptz unless they have asked for local times.
		return isZoneless(kind) && (r.zone != zoneUTC || from.isLocal())
	}
	local := from.isLocal() && (kind == mapping.TypeTimestamp || kind == mapping.TypeTimestampTZ)
	if local && from&fromUTC != 0 {
		r.warn(warningMixedTimes)
	}
	return local
}

// formatColumns returns a select list over the result that formats what COPY would write in another way, or "" if there
// is nothing. COPY has one format for all timestamps, which ends in Z.
func (r *run) formatColumns(format statement.Format) (string, error) {
	if !slices.ContainsFunc(r.lineage.result, origin.hasLocal) {
		return "", nil
	}
	columns, err := r.describe(r.sql)
	if err != nil {
		return "", r.withClientPosition(err, "")
	}
	items, changed := make([]string, len(columns)), false
	for i, c := range columns {
		value := fmt.Sprint("#", i+1)
		switch {
		case r.holdsLocalTimes(i, c.kind):
			value = "strftime(" + value + ", " + quoteString(strings.TrimSuffix(timestamps, "Z")) + ")"
			changed = true
		case format == statement.JSON && originAt(r.lineage.result, i).hasLocal() && mayHoldTimes(c.kind):
			value = "system.to_json(" + value + ")" // which writes times without a zone
			changed = true
		}
		items[i] = value + " AS " + quoteName(c.name)
	}
	if !changed {
		return "", nil
	}
	return strings.Join(items, ", "), nil
}

// mayHoldTimes reports whether COPY applies its format of timestamps to a type, or to its parts.
func mayHoldTimes(kind mapping.Type) bool {
	switch kind {
	case mapping.TypeList, mapping.TypeArray, mapping.TypeStruct, mapping.TypeMap, mapping.TypeUnion:
		return true
	default:
		return isZoneless(kind)
	}
}
