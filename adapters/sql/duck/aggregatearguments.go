package duck

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// aggregateParameters converts the argument of aggregateTable to parameters of GET /aggregate. The node checks them.
func (r *run) aggregateParameters(row mapping.Value) (url.Values, error) {
	parameters, hasZoneless := url.Values{}, false
	for i := range mapping.StructTypeChildCount(mapping.GetValueType(row)) / 2 {
		name, value := mapping.GetStructChild(row, 2*i), mapping.GetStructChild(row, 2*i+1)
		err := r.addParameter(parameters, mapping.GetVarchar(name), value)
		hasZoneless = hasZoneless || isZoneless(typeOfValue(value))
		mapping.DestroyValue(&name)
		mapping.DestroyValue(&value)
		if err != nil {
			return nil, err
		}
	}
	if r.zone != zoneUTC && !parameters.Has("timezone") {
		parameters.Set("timezone", r.zone)
	}
	if hasZoneless && !r.instants && cmp.Or(parameters.Get("timezone"), zoneUTC) != zoneUTC {
		return nil, errAmbiguousTimestamp
	}
	return parameters, nil
}

// errAmbiguousTimestamp is for DuckDB's dialect, in which both UTC and local times are a TIMESTAMP.
var errAmbiguousTimestamp = fault.New(fault.Invalid, CodeInvalid, "aggregate(): beside timezone, a TIMESTAMP could be "+
	"a local time or UTC; cast it with ::TEXT for local time, ::DATE for a whole local day, or ::TIMESTAMPTZ for UTC")

// standIns replace the values of these parameters in a statement that is only described, where $1 has an arbitrary
// value. Besides them, only columnParameters matter there.
var standIns = map[string]string{"metric": "any", "window": "1h"}

// addParameter adds an argument of aggregate().
func (r *run) addParameter(to url.Values, argument string, value mapping.Value) error {
	name := parameterName(argument)
	if r.format == statement.Schema && !columnParameters[name] {
		if text, matters := standIns[name]; matters {
			to.Add(name, text)
		}
		return nil
	}
	texts := textsOf(value)
	switch {
	case name == "fill" && mapping.IsNullValue(value):
		to.Add(name, "null")
	case len(texts) == 0: // Without the parameter, a filter for no customer would select all of them.
		return fault.Field(argument, "is NULL, has a NULL, or is an empty list", "a value, or no such argument")
	case columnParameters[name]:
		to.Add(name, strings.Join(texts, ","))
	default:
		to[name] = append(to[name], texts...)
	}
	return nil
}

// unquotedParameter matches a call with one of the API's names that SQL takes only in quotes.
var unquotedParameter = regexp.MustCompile(
	`(?is)\baggregate\s*\(.*,\s*(from|to|window|where|limit|(tag|not|match)\.[\w.]+)\s*:?=`)

// argumentHint returns what to add to the syntax error of a statement, if anything.
func argumentHint(text string) string {
	if !unquotedParameter.MatchString(text) {
		return ""
	}
	return wire.ArgumentHint
}

// parameterName returns the API's name for an argument. Only the key of a tag is case-sensitive.
func parameterName(argument string) string {
	if prefix, key, isTag := strings.Cut(argument, "."); isTag {
		return foldCase(prefix) + "." + key
	}
	for parameter, name := range wire.ArgumentNames {
		if sameName(argument, name) {
			return parameter
		}
	}
	return foldCase(argument)
}

// textsOf returns a value, or the elements of a list, as the API spells them. It returns none if there is a NULL.
func textsOf(value mapping.Value) (texts []string) {
	if mapping.IsNullValue(value) {
		return nil
	}
	if typeOfValue(value) != mapping.TypeList {
		return []string{textOf(value)}
	}
	for i := range mapping.GetListSize(value) {
		element := mapping.GetListChild(value, i)
		some := textsOf(element)
		mapping.DestroyValue(&element)
		if some == nil {
			return nil
		}
		texts = append(texts, some...)
	}
	return texts
}

func typeOfValue(value mapping.Value) mapping.Type {
	return mapping.GetTypeId(mapping.GetValueType(value)) // the value owns its type
}

// textOf returns a single value as the API spells it.
func textOf(value mapping.Value) string {
	switch typeOfValue(value) {
	case mapping.TypeTimestampTZ:
		at := mapping.GetTimestampTZ(value)
		return time.UnixMicro(mapping.TimestampMembers(&at)).UTC().Format(time.RFC3339Nano)
	case mapping.TypeDouble: // DuckDB would write 200.0
		return strconv.FormatFloat(mapping.GetDouble(value), 'f', -1, 64)
	case mapping.TypeInterval:
		return cmp.Or(durationText(mapping.GetInterval(value)), mapping.GetVarchar(value))
	default:
		return mapping.GetVarchar(value)
	}
}

// durationText returns an interval in the units of the API, or "" if they cannot express it.
func durationText(interval mapping.Interval) string {
	months, days, micros := mapping.IntervalMembers(&interval)
	millis := int64(days)*(day/millisecond) + micros/millisecond
	switch {
	case micros%millisecond != 0, months < 0 && millis != 0: // the API's sign applies to all parts
		return ""
	case months == 0:
		return fmt.Sprintf("%dms", millis)
	case millis == 0:
		return fmt.Sprintf("%dmo", months)
	default:
		return fmt.Sprintf("%dmo%dms", months, millis)
	}
}
