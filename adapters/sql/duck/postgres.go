package duck

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// parsePostgres returns the tree of a statement in PostgreSQL's dialect, translated except for its divisions, and sets
// r.sql. It rejects the calls that statements may not make.
func (r *run) parsePostgres(text string, start wire.Start) (node, error) {
	tokens := tokenList(slices.Collect(pgsql.Tokens(text)))
	for i := range tokens {
		if tokens.has(i, "SIMILAR", "TO") { // DuckDB would read its pattern as a regular expression
			return nil, fault.New(fault.Unsupported, CodeInvalid, "SIMILAR TO is not supported; use LIKE or ~")
		}
	}
	if err := r.db.defineIdentity(tokens); err != nil {
		return nil, err
	}
	if err := r.db.exec("SET default_null_order = 'nulls_last_on_asc_first_on_desc'"); err != nil {
		return nil, err
	}
	if err := r.db.exec("CREATE TYPE " + typeNumeric + " AS DOUBLE"); err != nil {
		return nil, err
	}
	r.renderer.numeric = typeNumeric
	r.sql, r.positions = translateSyntax(text, withoutCatalogSyntax(tokens))
	parsed, err := r.parseAgain()
	if err != nil {
		return nil, r.withClientPosition(err, "")
	}
	original := parsed.clone()
	t := &translation{run: r, start: start, withNames: withNames(parsed)}
	if err := t.foldEmpty(parsed); err != nil {
		return nil, err
	}
	if err := t.expressions(parsed); err != nil {
		return nil, err
	}
	if len(parsed.find(unnestsString)) > 0 {
		return nil, fault.New(fault.Unsupported, CodeInvalid,
			"an array cannot be a parameter or a string; write IN ($1, $2) or ARRAY['a', 'b']")
	}
	if err := r.db.rejectCalls(parsed); err != nil {
		return nil, err
	}
	if err := t.catalog(parsed); err != nil {
		return nil, err
	}
	unlocated := func(n node) bool { // a literal such as timestamp '…' gets an offset once it is written as a cast
		return castsTo(n, "TIMESTAMP", "DOUBLE", "FLOAT") && stringOf(n.child("child")) != "" &&
			n.number("query_location") < 0
	}
	if reflect.DeepEqual(parsed, original) && len(parsed.find(unlocated)) == 0 {
		return parsed, nil
	}
	return r.replace(parsed)
}

// translateBound makes the translations that depend on the values of parameters.
func (r *run) translateBound(parsed node) (node, error) {
	if err := rejectAmbiguousZones(parsed); err != nil {
		return nil, err
	}
	parsed, err := r.divideIntegers(parsed)
	if err != nil {
		return nil, err
	}
	return r.roundTies(parsed)
}

// translation is the state of translating a tree from PostgreSQL's dialect.
type translation struct {
	*run
	start     wire.Start
	withNames map[string]bool // which hide catalog tables
	metrics   string          // the result of catalogMetrics, once it is needed
}

// postgresOwner is the name of the user, and postgresDatabase that of the database, whatever the client has sent.
const (
	postgresOwner    = "'raftmetrics'"
	postgresDatabase = "'memory'"
)

// defineIdentity defines those functions for the user and the schema that a statement names. They are macros because
// they may be written without brackets, and DuckDB then gives precedence to a column.
func (i *instance) defineIdentity(tokens tokenList) error {
	for name, value := range map[string]string{
		"current_schema": "'public'", "current_user": postgresOwner, "session_user": postgresOwner,
		"current_role": postgresOwner, "user": postgresOwner,
	} {
		if !slices.ContainsFunc(tokens, func(t pgsql.Token) bool { return t.Is(name) }) {
			continue
		}
		if err := i.exec("CREATE MACRO " + quoteName(name) + "() AS " + value); err != nil {
			return err
		}
	}
	return nil
}

// postgresFunctions are the expressions that replace calls and operators. $n is an argument.
var postgresFunctions = map[string]string{
	"~*":  "regexp_matches($1, $2, 'is')",
	"!~*": "NOT regexp_matches($1, $2, 'is')",

	"array_lower":         "CASE WHEN len($1) > 0 THEN 1 END",
	"array_upper":         "nullif(len($1), 0)",
	"current_schemas":     "CASE WHEN $1 THEN ['pg_catalog', 'public'] ELSE ['public'] END",
	"current_setting":     "coalesce(" + postgresSetting + ", error('unrecognized configuration parameter ' || $1))",
	"format_type":         postgresTypeName,
	"parse_ident":         `list_transform(regexp_extract_all($1, '"[^"]*"|[^."]+'), lambda _p: trim(_p, '"'))`,
	"pg_database_size":    "NULL::BIGINT",
	"pg_encoding_to_char": "'UTF8'",
	"pg_get_expr":         "NULL::TEXT",
	"pg_get_userbyid":     postgresOwner,
	"pg_size_pretty":      "format_bytes($1)",
	"pg_table_size":       "NULL::BIGINT",
	"quote_ident": `CASE WHEN regexp_full_match($1, '[a-z_][a-z0-9_]*') AND NOT list_contains(
		(SELECT list(keyword_name) FROM duckdb_keywords() WHERE keyword_category IN ('reserved', 'type_function')), $1)
		THEN $1 ELSE '"' || replace($1, '"', '""') || '"' END`,
	"sign":    "sign($1)::DOUBLE",
	"version": "'PostgreSQL " + pgsql.Version + " (RaftMetrics)'",
}

// postgresLikes replace the LIKE operators, in which a backslash escapes the next character.
var postgresLikes = map[string]string{
	"~~": "like_escape", "!~~": "not_like_escape", "~~*": "ilike_escape", "!~~*": "not_ilike_escape",
}

// replacementOf returns the SQL that replaces an expression, and its arguments, or "" if it stays.
func (t *translation) replacementOf(n node) (sql string, arguments []node) {
	switch userType := n.child("cast_type").child("type_info").text("name"); {
	case userType == "regclass" && stringOf(n.child("child")) != "":
		return tableOID(`trim(regexp_replace($1, '^"?public"?\.', ''), '"')`), []node{n.child("child")}
	case userType == "regclass":
		return "(SELECT _n FROM pg_class _c(_o, _n) WHERE _o = $1)", []node{n.child("child")}
	case userType == "regtype" && stringOf(n.child("child")) == "":
		return postgresTypeName, []node{n.child("child")}
	case n[aggregatedCast] != nil:
		return "coalesce($1, NULL)", []node{n}
	case n.text("class") != "FUNCTION" || !isPlainCall(n):
		return "", nil
	}
	return t.replacementOfCall(n)
}

func (t *translation) replacementOfCall(n node) (sql string, arguments []node) {
	name, arguments := strings.ToLower(n.text("function_name")), nodes(n.list("children"))
	switch {
	case isSeries(n):
		return typedSeries(arguments), arguments
	case roundsNumeric(n):
		return decimalRound, arguments
	case name == "current_setting" && len(arguments) > 1: // missing_ok
		return postgresSetting, arguments
	case name == "regexp_full_match" && t.isTilde(n):
		return "regexp_matches($1, $2, 's')", arguments
	case postgresLikes[name] != "" && len(arguments) == 2 &&
		(arguments[1].text("class") != "CONSTANT" || strings.Contains(stringOf(arguments[1]), `\`)):
		return postgresLikes[name] + `($1, $2, '\')`, arguments
	case name == "date_part" && len(arguments) == 2 && n[wholeOperand] == nil:
		sql = extraction(stringOf(arguments[0]))
		if sql != "" && isExtract(n) {
			sql = "main." + sql
		}
		return sql, arguments
	case name == "unnest" && len(arguments) == 1 && stringOf(arguments[0]) == emptyArray: // ANY and ALL
		return "unnest([])", nil
	}
	return postgresFunctions[name], arguments
}

// emptyArray is how drivers write an empty list, for which ARRAY[] would need a type.
const emptyArray = "{}"

// plainArray matches the array literals whose elements DuckDB reads as PostgreSQL does.
var plainArray = regexp.MustCompile(`^\{(([\w.-]+|"[\w.-]+")(, ?([\w.-]+|"[\w.-]+"))*)?\}$`)

// wholeOperand is the key that marks the operands of //, which truncates only integers.
const wholeOperand = "whole_operand"

// extraction returns the SQL that replaces the extract of a unit, or "" if it stays.
func extraction(unit string) string {
	switch strings.ToLower(unit) {
	case "", "epoch", "julian", "jd":
		return ""
	case "second", "seconds", "sec", "secs", "s":
		return "date_part('microsecond', $2) / 1e6"
	case "millisecond", "milliseconds", "msec", "msecs", "ms":
		return "date_part('microsecond', $2) / 1e3"
	}
	return "date_part($1, $2)::HUGEINT" // a numeric for clients: it has no decimals, but / keeps the fraction
}

// unnestsString reports whether n reads a string or a parameter as an array, as ANY($1) does.
func unnestsString(n node) bool {
	array := n.item("children", 0)
	return n.text("function_name") == "unnest" && (isParameter(array) || stringOf(array) != "")
}

// isTilde reports whether a call of regexp_full_match was written as the operator ~ or !~. The call in !~ has no
// location of its own.
func (t *translation) isTilde(call node) bool {
	at := call.number("query_location")
	return at < 0 || at >= len(t.sql) || t.sql[at] == '~'
}

// expressions translates the expressions of a statement, innermost first.
func (t *translation) expressions(parsed node) error {
	for _, division := range parsed.find(func(n node) bool { return n.text("function_name") == "//" }) {
		division.each(func(operand node) { operand[wholeOperand] = true })
	}
	parsed.walk(respellLiteral)
	parsed.walk(markAggregatedCasts)
	changes := func(n node) bool {
		sql, _ := t.replacementOf(n)
		return sql != ""
	}
	if err := t.keepNames(parsed, changes); err != nil {
		return err
	}
	for _, item := range parsed.find(func(n node) bool { return n.text("type") == typeTableFunction }) {
		if err := t.tableFunction(item); err != nil {
			return err
		}
	}
	for _, n := range slices.Backward(parsed.find(changes)) {
		replacement, err := t.substitute(t.replacementOf(n))
		if err != nil {
			return err
		}
		replacement[position] = n.text(position)
		n.replaceWith(replacement)
	}
	return t.unnestSeries(parsed)
}

// aggregatedCast is the key that marks a cast that must leave a trace in the plan. The binder drops a cast that keeps
// DuckDB's type, and would then merge max(value::numeric) with max(value).
const aggregatedCast = "aggregated_cast"

func markAggregatedCasts(call node) {
	if !aggregateFunctions[call.text("function_name")] {
		return
	}
	mayKeepType := func(n node) bool { return castsTo(n, typeNumeric, "TIMESTAMP") }
	for _, cast := range call.item("children", 0).find(mayKeepType) {
		cast[aggregatedCast] = true
	}
}

// respellLiteral changes the string in a cast if DuckDB would reject it.
func respellLiteral(n node) {
	switch text, literal := stringOf(n.child("child")), n.child("child").child("value"); {
	case plainArray.MatchString(text) && n.child("cast_type").text("id") == "LIST":
		literal["value"] = "[" + text[1:len(text)-1] + "]"
	case text != "" && castsTo(n, "TIMESTAMPTZ", typeInstant):
		literal["value"] = canonicalTime(text, mapping.TypeTimestampTZ)
	}
}

// tableFunction translates a function in FROM. In PostgreSQL it may be a scalar function, and its alias also names its
// only column.
func (t *translation) tableFunction(item node) error {
	call := item.child("function")
	switch name := call.text("function_name"); {
	case name == "string_to_array", postgresFunctions[name] != "":
		wrapped, err := t.substitute("unnest([$1])", []node{call})
		if err != nil {
			return err
		}
		call.replaceWith(wrapped)
	case name != "generate_series" && name != "unnest":
		return nil
	}
	if item.text("alias") != "" && len(item.list("column_name_alias")) == 0 {
		item["column_name_alias"] = []any{item["alias"]}
	}
	return nil
}
