package duck

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// parsePostgres returns the tree of a statement in PostgreSQL's dialect, translated except for its overloads, and sets
// r.sql. It rejects the calls that statements may not make.
func (r *run) parsePostgres(text string, start wire.Start) (node, error) {
	tokens := tokenList(slices.Collect(pgsql.Tokens(text)))
	if hint := tokens.unsupported(); hint != "" {
		return nil, fault.New(fault.Unsupported, CodeInvalid, hint)
	}
	if err := r.beginPostgres(start); err != nil {
		return nil, err
	}
	r.sql, r.positions = translateSyntax(text, withoutCatalogSyntax(tokens))
	parsed, err := r.parseAgain()
	if err != nil {
		return nil, r.withClientPosition(err, "")
	}
	isRespelled := r.recordPostgresNames(text, parsed)
	readOverlaps(parsed)
	r.written = written{sql: r.sql, tree: parsed.clone()}
	r.parameterCount = countParameters(parsed)
	dropDatabaseNames(parsed)
	t := &translation{run: r, start: start, withNames: withNames(parsed)}
	for _, step := range []func(node) error{
		t.foldTableNames, t.resolveSpellings, t.foldEmpty, t.resolveImplicitNames, t.markWholeRows, t.expressions,
		r.keepMeaning, t.joinWitnesses, r.db.rejectCalls, r.defineMacros, t.catalog,
	} {
		if err := step(parsed); err != nil {
			return nil, err
		}
	}
	if isRespelled || parsed[mustRender] != nil || !reflect.DeepEqual(parsed, r.written.tree) {
		return r.replace(parsed)
	}
	return r.settleNames(parsed), nil
}

// written is a statement after translateSyntax, and before the translation of its tree.
type written struct {
	sql  string
	tree node
}

// recordPostgresNames is recordNames for a statement that has passed translateSyntax. It reports whether that has
// changed the name of a column. A statement that DuckDB cannot parse as it was written is named after its
// translation.
func (r *run) recordPostgresNames(text string, translated node) (isRespelled bool) {
	r.recordNames(translated)
	if len(r.unnamed) == 0 || slices.Equal(strings.Fields(text), strings.Fields(r.sql)) {
		return false
	}
	original, err := r.db.parse(text)
	if err != nil {
		return false
	}
	locate(original, charactersOf(text))
	for _, item := range unnamedItems(original) {
		other := r.asWritten(item)
		if other != nil && !sameTree(map[string]any(other), map[string]any(item), map[string]string{}) {
			r.unnamed[item.text(position)], isRespelled = item, true
		}
	}
	return isRespelled
}

// beginPostgres applies the settings of the dialect and of the session.
func (r *run) beginPostgres(start wire.Start) error {
	r.session = start.Session
	r.zone = cmp.Or(r.session.Settings[pgsql.TimeZone], zoneUTC)
	r.instants = true
	r.macros = map[string]bool{}
	r.renderer.numeric = typeNumeric
	err := cmp.Or(
		r.db.change("SET default_null_order = 'nulls_last_on_asc_first_on_desc'", "RESET default_null_order"),
		r.db.create("CREATE TYPE "+typeNumeric+" AS DOUBLE"))
	if err != nil || r.zone == zoneUTC {
		return err
	}
	return cmp.Or(r.db.exec("SET SESSION TimeZone = "+quoteString(r.zone)), r.defineMacro("local_time"))
}

// translation is the state of translating a tree from PostgreSQL's dialect.
type translation struct {
	*run
	start     wire.Start
	withNames map[string]bool // which hide catalog tables
	witnesses int             // how many joinWitnesses has to add
}

// wrapper is the key under which an expression has the SQL that must enclose it, as $1.
const wrapper = "wrapper"

// wrap adds a wrapper to an expression, inside those that it has.
func wrap(n node, sql string) {
	n[wrapper] = strings.Replace(cmp.Or(n.text(wrapper), "$1"), "$1", sql, 1)
}

// rewriteEach replaces expressions, innermost first, and then applies their wrappers. replacementOf returns "" for an
// expression that stays, or else SQL in which $n is an argument. Columns keep their names.
func (r *run) rewriteEach(parsed node, replacementOf func(node) (sql string, arguments []node)) error {
	err := r.keepNames(parsed, isRewritten(replacementOf))
	for _, n := range slices.Backward(parsed.find(func(n node) bool { return n[keyClass] != nil })) {
		apply := func(sql string, arguments []node) {
			if sql == "" || err != nil {
				return
			}
			var replacement node
			if replacement, err = r.substitute(sql, arguments); err == nil {
				replacement[position] = n.text(position)
				n.replaceWith(replacement)
			}
		}
		around := n.text(wrapper)
		delete(n, wrapper)
		apply(replacementOf(n))
		apply(around, []node{n})
	}
	return err
}

// isRewritten returns the test for the expressions whose columns rewriteEach names.
func isRewritten(replacementOf func(node) (string, []node)) func(node) bool {
	return func(n node) bool {
		sql, _ := replacementOf(n)
		return sql != "" || (n[wrapper] != nil && !isSeries(n)) // the name of a series includes its unnest
	}
}

// numbered returns a list with format for each of arguments, in which $ becomes $1, $2 and so on.
func numbered(format string, arguments []node) string {
	number := 0
	return joined(arguments, func(node) string {
		number++
		return strings.ReplaceAll(format, "$", "$"+strconv.Itoa(number))
	})
}

// callOf returns the replacement that calls a macro.
func callOf(macro string, arguments ...node) (string, []node) {
	return quoteName(macro) + "(" + numbered("$", arguments) + ")", arguments
}
