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

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// aggregateParameters converts the argument of aggregateTable to parameters of GET /aggregate. The node checks them.
func (ts *tableSet) aggregateParameters(row mapping.Value) (url.Values, error) {
	parameters, hasZoneless := url.Values{}, false
	for i := range mapping.StructTypeChildCount(mapping.GetValueType(row)) / 2 {
		name, value := mapping.GetStructChild(row, 2*i), mapping.GetStructChild(row, 2*i+1)
		err := ts.addParameter(parameters, mapping.GetVarchar(name), value)
		hasZoneless = hasZoneless || isZoneless(typeOfValue(value))
		mapping.DestroyValue(&name)
		mapping.DestroyValue(&value)
		if err != nil {
			return nil, err
		}
	}
	if ts.zone != tree.ZoneUTC && !parameters.Has("timezone") {
		parameters.Set("timezone", ts.zone)
	}
	if hasZoneless && !ts.instants && cmp.Or(parameters.Get("timezone"), tree.ZoneUTC) != tree.ZoneUTC {
		return nil, errAmbiguousTimestamp
	}
	return parameters, nil
}

// errAmbiguousTimestamp is for DuckDB's dialect, in which both UTC and local times are a TIMESTAMP.
var errAmbiguousTimestamp = tree.Invalid("aggregate(): beside timezone, a TIMESTAMP could be " +
	"a local time or UTC; cast it with ::TEXT for local time, ::DATE for a whole local day, or ::TIMESTAMPTZ for UTC")

// standIns replace the values of these parameters in a statement that is only described, where $1 has an arbitrary
// value. Besides them, only columnParameters matter there.
var standIns = map[string]string{"metric": "any", "window": "1h"}

// addParameter adds an argument of aggregate().
func (ts *tableSet) addParameter(to url.Values, argument string, value mapping.Value) error {
	name := parameterName(argument)
	if ts.start.Format == statement.Schema && !columnParameters[name] {
		if text, matters := standIns[name]; matters {
			to.Add(name, text)
		}
		return nil
	}
	texts, err := textsOf(argument, value)
	switch {
	case strings.HasPrefix(name, "not.") && isEmptyList(value): // it excludes nothing
	case name == "fill" && mapping.IsNullValue(value):
		to.Add(name, "null")
	case err != nil:
		return err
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
		return tree.FoldCase(prefix) + "." + key
	}
	for parameter, name := range wire.ArgumentNames {
		if tree.SameName(argument, name) {
			return parameter
		}
	}
	return tree.FoldCase(argument)
}

// textsOf returns the value of an argument as the API spells it, or the elements of a list or of a row, such as
// ('a', 'b').
func textsOf(argument string, value mapping.Value) (texts []string, err error) {
	var count mapping.IdxT
	elementAt := mapping.GetListChild
	switch kind := typeOfValue(value); {
	case mapping.IsNullValue(value):
	case kind == mapping.TypeList:
		count = mapping.GetListSize(value)
	case kind == mapping.TypeStruct && mapping.StructTypeChildName(mapping.GetValueType(value), 0) == "":
		count = mapping.StructTypeChildCount(mapping.GetValueType(value))
		elementAt = mapping.GetStructChild
	case kind == mapping.TypeStruct, kind == mapping.TypeMap, kind == mapping.TypeArray:
		return nil, fault.Field(argument, "is a struct, a map, or an array of a fixed size",
			"a value, or a list such as ['a', 'b']")
	default:
		return []string{textOf(value)}, nil
	}
	if count == 0 { // Without the parameter, a filter for no customer would select all of them.
		return nil, fault.Field(argument, "is NULL, has a NULL, or is an empty list", "a value, or no such argument")
	}
	for i := range count {
		element := elementAt(value, i)
		some, err := textsOf(argument, element)
		mapping.DestroyValue(&element)
		if err != nil {
			return nil, err
		}
		texts = append(texts, some...)
	}
	return texts, nil
}

func isEmptyList(value mapping.Value) bool {
	return !mapping.IsNullValue(value) && typeOfValue(value) == mapping.TypeList && mapping.GetListSize(value) == 0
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
	millis := int64(days)*(tree.Day/tree.Millisecond) + micros/tree.Millisecond
	switch {
	case micros%tree.Millisecond != 0, months < 0 && millis != 0: // the API's sign applies to all parts
		return ""
	case months == 0:
		return fmt.Sprintf("%dms", millis)
	case millis == 0:
		return fmt.Sprintf("%dmo", months)
	default:
		return fmt.Sprintf("%dmo%dms", months, millis)
	}
}
