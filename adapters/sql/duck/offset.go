package duck

/*
#include <stdbool.h>
#include <stdint.h>

// DuckDB's functions for casts, which its Go binding does not have. All handles are pointers.
void *duckdb_create_cast_function(void);
void duckdb_destroy_cast_function(void **cast);
void duckdb_cast_function_set_source_type(void *cast, void *type);
void duckdb_cast_function_set_target_type(void *cast, void *type);
void duckdb_cast_function_set_function(void *cast, void *function);
void duckdb_cast_function_set_row_error(void *info, const char *error, uint64_t row, void *output);
int duckdb_register_cast_function(void *connection, void *cast);

bool raftmetrics_cast_time(void *, uint64_t, void *, void *);
*/
import "C"

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unsafe"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// timeTypes are the types to which DuckDB casts a string while ignoring its UTC offset, with the format to name in
// errors.
var timeTypes = map[mapping.Type]struct{ name, format string }{
	mapping.TypeTimestamp:   {"timestamp", timestampFormat},
	mapping.TypeTimestampS:  {"timestamp", timestampFormat},
	mapping.TypeTimestampMS: {"timestamp", timestampFormat},
	mapping.TypeTimestampNS: {"timestamp", timestampFormat},
	mapping.TypeDate:        {"date", "(YYYY-MM-DD)"},
	mapping.TypeTime:        {"time", "(HH:MM:SS[.US][±HH[:MM]])"},
}

const timestampFormat = "(YYYY-MM-DD HH:MM:SS[.US][±HH[:MM[:SS]]]); with the name of a zone write TIMESTAMPTZ '…'"

// registerTimeCasts replaces DuckDB's casts from strings to timeTypes. An offset is thus honoured wherever a string
// becomes a time, and a string that remains a string is unchanged.
func (i *instance) registerTimeCasts() error {
	from := mapping.CreateLogicalType(mapping.TypeVarchar)
	defer mapping.DestroyLogicalType(&from)
	for kind := range timeTypes {
		cast, to := C.duckdb_create_cast_function(), mapping.CreateLogicalType(kind)
		C.duckdb_cast_function_set_source_type(cast, from.Ptr)
		C.duckdb_cast_function_set_target_type(cast, to.Ptr)
		C.duckdb_cast_function_set_function(cast, C.raftmetrics_cast_time)
		state := C.duckdb_register_cast_function(i.conn.Ptr, cast)
		C.duckdb_destroy_cast_function(&cast)
		mapping.DestroyLogicalType(&to)
		if state != C.int(mapping.StateSuccess) {
			return errors.New("register a cast")
		}
	}
	return nil
}

// raftmetrics_cast_time is the cast of a vector of strings, each of which has 16 bytes.
//
//export raftmetrics_cast_time
func raftmetrics_cast_time(info unsafe.Pointer, count C.uint64_t, input, output unsafe.Pointer) C.bool {
	from, to := mapping.Vector{Ptr: input}, mapping.Vector{Ptr: output}
	logical := mapping.VectorGetColumnType(to)
	defer mapping.DestroyLogicalType(&logical)
	kind, valid, numbers := mapping.GetTypeId(logical), mapping.VectorGetValidity(from), mapping.VectorGetData(to)
	// The rows of a series have the same string at the same address, so it is parsed once.
	var previous [2]uint64
	var number int64
	var err error
	parsed, success := false, true
	inputs := unsafe.Slice((*[2]uint64)(mapping.VectorGetData(from)), count)
	for row := range inputs {
		if valid != nil && !mapping.ValidityRowIsValid(valid, mapping.IdxT(row)) {
			setNull(to, row)
			continue
		}
		if !parsed || inputs[row] != previous {
			number, err = parseTime(mapping.StringTData((*mapping.StringT)(unsafe.Pointer(&inputs[row]))), kind)
			parsed, previous = true, inputs[row]
		}
		switch {
		case err != nil:
			message := append([]byte(err.Error()), 0)
			C.duckdb_cast_function_set_row_error(info, (*C.char)(unsafe.Pointer(&message[0])), C.uint64_t(row), output)
			success = false
		case kind == mapping.TypeDate:
			unsafe.Slice((*int32)(numbers), count)[row] = int32(number)
		default:
			unsafe.Slice((*int64)(numbers), count)[row] = number
		}
	}
	return C.bool(success)
}

// parseTime converts a string to DuckDB's representation of a value of kind, in UTC.
func parseTime(text string, kind mapping.Type) (int64, error) {
	canonical := tree.CanonicalTime(text)
	if kind == mapping.TypeDate && tree.ItemAt(tree.Zoned.FindStringSubmatch(text), 2) == "" {
		canonical = text // an offset without a time of day changes no date
	}
	written, valid := defaultCast(canonical, kind)
	if name := zoneName.FindStringSubmatch(
		canonical,
	); !valid ||
		(name != nil && !tree.SameName(name[1], tree.ZoneUTC) && kind != mapping.TypeDate) {
		return 0, invalidTime(text, kind)
	}
	if !tree.OffsetEnd.MatchString(canonical) {
		return written, nil
	}
	local, isTimestamp := defaultCast(canonical, mapping.TypeTimestamp)
	if !isTimestamp { // only a time of day
		canonical = "1970-01-01 " + strings.TrimSpace(canonical)
		local, _ = defaultCast(canonical, mapping.TypeTimestamp)
	}
	utc, valid := defaultCast(canonical, mapping.TypeTimestampTZ)
	offset := local - utc
	switch {
	case !valid:
		return 0, invalidTime(text, kind)
	case kind == mapping.TypeTimestampS:
		return written - offset/tree.Second, nil
	case kind == mapping.TypeTimestampMS:
		return written - offset/tree.Millisecond, nil
	case kind == mapping.TypeTimestampNS:
		return written - offset*1000, nil
	case kind == mapping.TypeTime && offset != 0:
		return ((written-offset)%tree.Day + tree.Day) % tree.Day, nil
	case kind != mapping.TypeDate:
		return written - offset, nil
	case utc < written*tree.Day || utc >= (written+1)*tree.Day:
		return 0, fmt.Errorf(
			"%q is on another date in UTC; write TIMESTAMPTZ %s for the instant, or DATE '%s' for the date",
			text, tree.QuoteString(canonical), time.UnixMicro(local).UTC().Format(time.DateOnly))
	}
	return written, nil
}

// zoneName matches the name of a zone after a time of day, which DuckDB's casts would ignore.
var zoneName = regexp.MustCompile(`:[\d.]+ ([A-Za-z]\S*)\s*$`)

func invalidTime(text string, kind mapping.Type) error {
	return fmt.Errorf("invalid %s field format: %q, expected format is %s", timeTypes[kind].name, text,
		timeTypes[kind].format)
}

// defaultCast applies DuckDB's built-in cast to a string. It wraps the string in a list, because the functions that
// convert a single value return 0 for an invalid one.
func defaultCast(text string, kind mapping.Type) (number int64, valid bool) {
	logical, value := mapping.CreateLogicalType(kind), mapping.CreateVarcharLength(text, mapping.IdxT(len(text)))
	defer mapping.DestroyLogicalType(&logical)
	defer mapping.DestroyValue(&value)
	list := mapping.CreateListValue(logical, []mapping.Value{value})
	if list.Ptr == nil {
		return 0, false
	}
	defer mapping.DestroyValue(&list)
	cast := mapping.GetListChild(list, 0)
	defer mapping.DestroyValue(&cast)
	switch kind {
	case mapping.TypeTimestampS:
		return mapping.TimestampSMembers(new(mapping.GetTimestampS(cast))), true
	case mapping.TypeTimestampMS:
		return mapping.TimestampMSMembers(new(mapping.GetTimestampMS(cast))), true
	case mapping.TypeTimestampNS:
		return mapping.TimestampNSMembers(new(mapping.GetTimestampNS(cast))), true
	case mapping.TypeTimestampTZ:
		return mapping.TimestampMembers(new(mapping.GetTimestampTZ(cast))), true
	case mapping.TypeDate:
		return int64(mapping.DateMembers(new(mapping.GetDate(cast)))), true
	case mapping.TypeTime:
		return mapping.TimeMembers(new(mapping.GetTime(cast))), true
	default:
		return mapping.TimestampMembers(new(mapping.GetTimestamp(cast))), true
	}
}
