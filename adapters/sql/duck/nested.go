package duck

import (
	"fmt"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"
)

// In JSON, a row such as (1, 2) is an object whose members have empty names, and only a column of timestamps has the
// format of the API. DuckDB would write an array, and apply that format inside nested values and to all precisions.

// respelledInJSON are the types of plans for which jsonOf may return SQL.
var respelledInJSON = setOf("LIST ARRAY STRUCT TUPLE MAP UNION TIMESTAMP_S TIMESTAMP_SEC TIMESTAMP_MS TIMESTAMP_NS")

// valueMark stands for the value in the SQL of jsonOf.
const valueMark = "\x01"

// jsonOf returns the SQL that converts a value of a type to JSON, or "" if DuckDB's COPY writes it in the same way.
func jsonOf(kind mapping.LogicalType) string {
	sql, hasTimes := rowsAsObjects(kind, valueMark, 0)
	id := mapping.GetTypeId(kind)
	if sql == "" && hasTimes && id != mapping.TypeTimestamp && id != mapping.TypeTimestampTZ {
		return toJSON(valueMark)
	}
	return sql
}

func toJSON(value string) string { return "system.to_json(" + value + ")" }

// rowsAsObjects returns the SQL that converts a value to JSON, or "" if it contains no row.
func rowsAsObjects(kind mapping.LogicalType, value string, depth int) (sql string, hasTimes bool) {
	hasRows := false
	convert := func(part mapping.LogicalType, of string) string {
		defer mapping.DestroyLogicalType(&part)
		sql, times := rowsAsObjects(part, of, depth+1)
		hasRows, hasTimes = hasRows || sql != "", hasTimes || times
		if sql == "" {
			return toJSON(of)
		}
		return sql
	}
	each := func(list string, part mapping.LogicalType) string {
		element := fmt.Sprint("_element", depth)
		return "list_transform(" + list + ", lambda " + element + ": " + convert(part, element) + ")"
	}
	switch id := mapping.GetTypeId(kind); id {
	case mapping.TypeList:
		sql = toJSON(each(value, mapping.ListTypeChildType(kind)))
	case mapping.TypeArray:
		sql = toJSON(each(value, mapping.ArrayTypeChildType(kind)))
	case mapping.TypeMap:
		convert(mapping.MapTypeKeyType(kind), value) // keys become strings, but may be times
		sql = toJSON(
			"map(map_keys(" + value + "), " + each("map_values("+value+")", mapping.MapTypeValueType(kind)) + ")",
		)
	case mapping.TypeStruct:
		var members []string
		for i := range mapping.StructTypeChildCount(kind) {
			name := mapping.StructTypeChildName(kind, i)
			member := convert(
				mapping.StructTypeChildType(kind, i),
				fmt.Sprintf("struct_extract_at(%s, %d)", value, i+1),
			)
			members = append(members, toJSON(quoteString(name))+" || ':' || coalesce("+member+", 'null')")
			hasRows = hasRows || name == ""
		}
		sql = "if(" + value + " IS NULL, NULL, '{' || " + strings.Join(members, " || ',' || ") + " || '}')::JSON"
	default:
		return "", isZoneless(id) || id == mapping.TypeTimestampTZ || id == mapping.TypeUnion
	}
	if !hasRows {
		return "", hasTimes
	}
	return sql, hasTimes
}

// makesRows are the functions that return rows.
var makesRows = setOf("row list_zip array_zip struct_values")

// nameRowsStructs makes typeof, DESCRIBE and SUMMARIZE call the type of a row STRUCT, and not TUPLE. It reports whether
// that changes the statement beyond wrappers.
func (r *run) nameRowsStructs(parsed node) (changed bool, err error) {
	if len(parsed.find(func(n node) bool { return makesRows[n.text(keyFunctionName)] })) == 0 {
		return false, nil
	}
	const renamed = "replace($1, 'TUPLE(', 'STRUCT(')"
	if top := parsed.top(); top.child(keyFromTable).child(keyQuery) != nil {
		outer, err := r.renderer.template(
			"SELECT * REPLACE (" + strings.Replace(
				renamed,
				"$1",
				"column_type",
				1,
			) + " AS column_type) FROM (SELECT 1)",
		)
		if err != nil {
			return false, err
		}
		outer.top().child(keyFromTable).child(keySubquery)[keyNode] = map[string]any(top)
		parsed[keyStatements] = outer[keyStatements]
		changed = true
	}
	for _, call := range parsed.find(func(n node) bool { return n.text(keyFunctionName) == "typeof" }) {
		wrap(call, renamed)
	}
	return changed, nil
}
