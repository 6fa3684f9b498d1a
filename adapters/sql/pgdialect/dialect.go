// Package pgdialect gives a statement in PostgreSQL's dialect its meaning in DuckDB. It rewrites the tree, and creates
// the macros of library/*.sql that the statement needs. Package duck calls its passes; DESIGN.md has the reasons.
package pgdialect

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Host is the DuckDB instance that runs the statement, with the caller's metrics.
type Host interface {
	// Exec runs SQL whose effect ends with the statement's connection.
	Exec(sql string) error
	// Create runs SQL that adds to the catalog.
	Create(sql string) error
	// Change runs SQL whose effect lasts until undo runs, after the statement.
	Change(sql, undo string) error
	// Query returns the string in the last column of the first row, if there is one.
	Query(sql string) (text string, some bool, err error)
	// Check returns the binder's error for SQL, without running it.
	Check(sql string) error

	// Plan returns the bound plan of the statement. The expressions that matter are not folded into constants.
	Plan(matters func(*tree.Node) bool) (*tree.Plan, error)
	// PlanChanged is Plan for a changed copy of the statement.
	PlanChanged(change func(probe *tree.Node), matters func(*tree.Node) bool) (*tree.Plan, error)

	// HasMetric reports whether a metric has exactly this name.
	HasMetric(name string) (bool, error)
	// MetricColumns returns the columns of a metric as the statement sees them, or nil if there is none.
	MetricColumns(name string) ([]tree.Column, error)
	// ListMetrics returns the name of a table function that has the table_name of each metric.
	ListMetrics() (function string, err error)
	// ListColumns is ListMetrics for the columns of some metrics, or of all if names is nil.
	ListColumns(names []string) (function string, err error)
}

// Dialect is the state of one statement.
type Dialect struct {
	// IgnoresCase makes quoted names that differ in case the same. See ErrInexactNames.
	IgnoresCase bool
	// Respells says that references were replaced because they are not, and the statement may be invalid for that.
	Respells bool
	// ParameterCount is that of the client's statement. The translation may drop some.
	ParameterCount int
	// Macros has those of the library that exist.
	Macros map[string]bool

	host    Host
	stmt    *tree.Statement
	start   wire.Start
	arrays  *Arrays
	zone    string
	metrics string // the result of ListMetrics, once the library needs it

	writtenSQL  string          // after translateSyntax
	writtenTree *tree.Node      // before its translation
	withNames   map[string]bool // which hide catalog tables
	witnesses   int             // how many JoinWitnesses has to add
}

// New returns the dialect for the statement of arrays.
func New(host Host, arrays *Arrays) *Dialect {
	d := &Dialect{host: host, stmt: arrays.stmt, start: arrays.start, arrays: arrays, Macros: map[string]bool{}}
	d.zone = cmp.Or(d.start.Session.Settings[pgsql.TimeZone], tree.ZoneUTC)
	d.stmt.Numeric, d.stmt.Define = typeNumeric, d.DefineMacros
	return d
}

// Zone returns the time zone of the session.
func (d *Dialect) Zone() string { return d.zone }

// Parse opens the statement, after the changes that must precede DuckDB's parser.
func (d *Dialect) Parse(text string) error {
	tokens := tokenList(slices.Collect(pgsql.Tokens(text)))
	if hint := tokens.unsupported(); hint != "" {
		return fault.New(fault.Unsupported, tree.CodeInvalid, hint)
	}
	if err := d.applySettings(); err != nil {
		return err
	}
	sql, positions := translateSyntax(text, withoutCatalogSyntax(tokens))
	if err := d.stmt.OpenTranslated(text, sql, positions); err != nil {
		return err
	}
	parsed := d.stmt.Root
	readOverlaps(d.stmt)
	d.writtenSQL, d.writtenTree = sql, parsed.Clone()
	d.ParameterCount, d.withNames = tree.CountParameters(parsed), tree.WithNames(parsed)
	dropDatabaseNames(parsed)
	return nil
}

// applySettings applies those of the dialect and of the session.
func (d *Dialect) applySettings() error {
	err := cmp.Or(
		d.host.Change("SET default_null_order = 'nulls_last_on_asc_first_on_desc'", "RESET default_null_order"),
		d.host.Create("CREATE TYPE "+typeNumeric+" AS DOUBLE"))
	if err != nil || d.zone == tree.ZoneUTC {
		return err
	}
	return cmp.Or(d.host.Exec("SET SESSION TimeZone = "+tree.QuoteString(d.zone)), d.defineMacro("local_time"))
}

// translation has the steps that need no types. They change the tree, and leave its SQL to Finish.
type translation struct{ *Dialect }

// Translate translates names, and the expressions that do not depend on types.
func (d *Dialect) Translate() error {
	t := &translation{d}
	for _, step := range []func(*tree.Node) error{
		t.foldTableNames, t.resolveSpellings, t.foldEmpty, resolveImplicitNames, t.markWholeRows, t.expressions,
	} {
		if err := step(d.stmt.Root); err != nil {
			return err
		}
	}
	return nil
}

// Finish creates the macros and catalog tables that the translated tree needs, and makes it the statement. Its calls
// must have been checked, since this evaluates conditions.
func (d *Dialect) Finish() error {
	if err := d.DefineMacros(d.stmt.Root); err != nil {
		return err
	}
	if err := (&translation{d}).catalog(d.stmt.Root); err != nil {
		return err
	}
	d.stmt.Changed = d.stmt.Changed || !tree.Equal(d.stmt.Root, d.writtenTree)
	return d.stmt.Settle()
}

// callOf returns the replacement that calls a macro.
func callOf(macro string, arguments ...*tree.Node) (string, []*tree.Node) {
	return tree.QuoteName(macro) + "(" + tree.Numbered("$", arguments) + ")", arguments
}
