package postgres

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"
)

// table is a result without the names and types of its columns, which are DuckDB's on the port.
type table [][]any

// jsonValue is a decoded JSON value or array. The port sends arrays as JSON, and JSON as text.
type jsonValue struct{ value any }

// span is an interval in which a day has 24 hours.
type span struct{ months, micros int64 }

var types = pgtype.NewMap()

// meaning returns a value without its spelling: 1.50 is 1.5, and a time in UTC needs no offset.
func meaning(text []byte, oid uint32) any {
	if text == nil {
		return nil
	}
	switch oid {
	case pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.OIDOID, pgtype.Float4OID, pgtype.Float8OID,
		pgtype.NumericOID:
		return numberOrString(string(text))
	case pgtype.TimestamptzOID:
		return strings.TrimSuffix(string(text), "+00")
	case pgtype.IntervalOID:
		var i pgtype.Interval
		if i.Scan(string(text)) == nil {
			return span{months: int64(i.Months), micros: int64(i.Days)*86400e6 + i.Microseconds}
		}
	case pgtype.JSONOID, pgtype.JSONBOID:
		var decoded jsonValue
		if json.Unmarshal(text, &decoded.value) == nil {
			return decoded
		}
	}
	var elements []*string
	if t, known := types.TypeForOID(oid); known && types.Scan(pgtype.TextArrayOID, 0, text, &elements) == nil {
		if codec, isArray := t.Codec.(*pgtype.ArrayCodec); isArray {
			return arrayMeaning(elements, codec.ElementType.OID)
		}
	}
	return string(text)
}

func arrayMeaning(elements []*string, oid uint32) jsonValue {
	values := make([]any, len(elements))
	for i, element := range elements {
		switch {
		case element == nil:
		case oid == pgtype.BoolOID:
			values[i] = *element == "t"
		case oid == pgtype.TimestamptzOID:
			values[i] = *element
		default:
			values[i] = meaning([]byte(*element), oid)
		}
	}
	return jsonValue{values}
}

func numberOrString(text string) any {
	if number, err := strconv.ParseFloat(text, 64); err == nil && !math.IsNaN(number) {
		return number
	}
	return text
}

func csvTable(records [][]string) table {
	rows := make(table, len(records))
	for i, record := range records {
		for _, field := range record {
			rows[i] = append(rows[i], numberOrString(field))
		}
	}
	return rows
}

// same allows for another order of additions, but not for a cent or a second.
func same(got, want any) bool {
	switch want := want.(type) {
	case float64:
		got, is := got.(float64)
		return is && (got == want || math.Abs(got-want) <= 1e-10+1e-13*math.Abs(want))
	case span:
		got, is := got.(span)
		return is && got.months == want.months && max(got.micros-want.micros, want.micros-got.micros) <= 1
	case jsonValue:
		if text, is := got.(string); is {
			got = meaning([]byte(text), pgtype.JSONOID)
		}
		got, is := got.(jsonValue)
		return is && same(got.value, want.value)
	case []any:
		got, is := got.([]any)
		return is && slices.EqualFunc(got, want, same)
	case map[string]any:
		got, is := got.(map[string]any)
		return is && maps.EqualFunc(got, want, same)
	}
	return got == want
}

// orderedFor sorts the rows of a statement that leaves their order open.
func (t table) orderedFor(sql string) table {
	if !strings.Contains(strings.ToUpper(sql), "ORDER BY") {
		slices.SortFunc(t, func(a, b []any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	}
	return t
}

// difference describes the first row that differs, or returns "".
func (t table) difference(want table) string {
	for i := range min(len(t), len(want)) {
		if !same(t[i], want[i]) {
			return fmt.Sprintf("row %d is %.400s,\n    want %.400s", i+1, fmt.Sprint(t[i]), fmt.Sprint(want[i]))
		}
	}
	if len(t) != len(want) {
		return fmt.Sprintf("%d rows, want %d", len(t), len(want))
	}
	return ""
}
