package pgdialect

import (
	"embed"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

//go:embed library/*.sql
var libraryFiles embed.FS

// The files whose overloads apply only outside UTC, and only to calls that DuckDB rejects.
const (
	fileZoned   = "zoned.sql"
	fileMissing = "missing.sql"
)

// definition is the SQL that follows the name of a macro.
type definition struct{ sql, file string }

// definitions are PostgreSQL's functions and catalog. DESIGN.md explains the names of macros.
type definitions struct {
	macros     map[string]definition
	overloaded map[string][]string // the files that have overloads, by function/arguments
	tables     map[string]string   // their queries
	empty      map[string]bool     // the tables without rows
}

var library = sync.OnceValue(func() definitions {
	d := definitions{map[string]definition{}, map[string][]string{}, map[string]string{}, map[string]bool{}}
	create := regexp.MustCompile(`^(\w+) ("[^"]+"|[\w.]+)`)
	files, _ := libraryFiles.ReadDir("library") // embedded files cannot fail
	for _, file := range files {
		text, _ := libraryFiles.ReadFile("library/" + file.Name())
		for _, entry := range strings.Split(string(text), "\nCREATE ")[1:] {
			head := create.FindStringSubmatch(entry)
			sql, _, _ := strings.Cut(entry[len(head[0]):]+"\n", ";\n")
			switch name := strings.Trim(head[2], `"`); head[1] {
			case "VIEW":
				d.tables[name] = strings.TrimPrefix(sql, " AS ")
			case "TABLE":
				d.tables[name] = "SELECT unnest(NULL::STRUCT" + sql + ") WHERE false"
				d.empty[name] = true
			default:
				d.macros[name] = definition{sql: sql, file: file.Name()}
				if function, kinds, is := strings.Cut(name, "("); is {
					key := withArity(function, strings.Count(kinds, ",")+1)
					d.overloaded[key] = append(d.overloaded[key], file.Name())
				}
			}
		}
	}
	return d
})

func withArity(function string, arguments int) string {
	return function + "/" + strconv.Itoa(arguments)
}

// IsMacro reports whether the library has a macro.
func IsMacro(name string) bool { return library().macros[name].sql != "" }

// DefineMacros creates the macros that a statement names. Some, such as current_user, are written like columns.
func (d *Dialect) DefineMacros(parsed *tree.Node) (err error) {
	parsed.Walk(func(n *tree.Node) {
		if err == nil {
			err = d.defineMacro(strings.ToLower(n.FunctionName() + n.ColumnName()))
		}
	})
	return err
}

// defineMacro creates a macro if the library has it. It then takes precedence over DuckDB's function of that name.
func (d *Dialect) defineMacro(name string) error {
	if !IsMacro(name) || d.Macros[name] {
		return nil
	}
	d.Macros[name] = true
	sql, err := d.expand(library().macros[name].sql)
	if err != nil {
		return err
	}
	return d.host.Create("CREATE OR REPLACE MACRO " + tree.QuoteName(name) + sql)
}

// dependency matches the calls and the placeholders in the library's SQL.
var dependency = regexp.MustCompile(`\$[a-z]+|[\w.]+\(|"[^"']+"\(`)

// expand creates the macros that SQL of the library calls, and fills in its placeholders.
func (d *Dialect) expand(sql string) (_ string, err error) {
	sql = dependency.ReplaceAllStringFunc(sql, func(found string) string {
		switch {
		case err != nil:
		case found[0] == '$':
			found, err = d.placeholder(found)
		default:
			err = d.defineMacro(strings.Trim(found, `"(`))
		}
		return found
	})
	return sql, err
}

func (d *Dialect) placeholder(name string) (sql string, err error) {
	switch name {
	case "$zone":
		return tree.QuoteString(d.zone), nil
	case "$session":
		return strconv.FormatUint(uint64(d.start.Session.ID), 10), nil
	case "$settings":
		return "[" + tree.Joined(slices.Sorted(maps.Keys(d.start.Session.Settings)), func(name string) string {
			return "[" + tree.QuoteString(name) + ", " + tree.QuoteString(d.start.Session.Settings[name]) + "]"
		}) + "]", nil
	case "$types":
		return "[" + tree.Joined(slices.Concat(pgsql.Types[1:], slices.Collect(maps.Keys(pgsql.Aliases))),
			func(t pgsql.Type) string {
				return fmt.Sprintf("(%d, '%s', '%s', %d, '%c', %d)",
					t.OID, t.Name, t.SQLName, t.Bytes, t.Category, t.Array)
			}) + "]", nil
	case "$keywords":
		sql, _, err = d.host.Query("SELECT string_agg(keyword_name, '|') FROM duckdb_keywords() " +
			"WHERE keyword_category IN ('reserved', 'type_function')")
		return tree.QuoteString(sql), err
	default: // $metrics
		if d.metrics == "" {
			d.metrics, err = d.host.ListMetrics()
		}
		return d.metrics, err
	}
}

// formatMacros implement to_char, and have these parameters.
var formatMacros = map[string]string{"pg_format_time": "t, minutes, f", "pg_format_number": "t, f"}

// FormatStandIns returns the statements that hide formatMacros from a plan, and that restore them. Their nested lambdas
// make a plan cost more than the rest of a small statement. The stand-in fails, so DuckDB cannot fold it into a wrong
// constant. A statement that formats a constant keeps them, since its value may bound a time. So does one with
// TRY, which would fold the failure into NULL.
func (d *Dialect) FormatStandIns() (hide, restore string) {
	needsThem := func(n *tree.Node) bool {
		return (tree.BaseName(n) == "to_char" && !n.Has(tree.KindColumn)) || n.Op() == tree.OpTry
	}
	var create, drop strings.Builder
	for name, parameters := range formatMacros {
		if d.Macros[name] && !d.stmt.Root.Contains(needsThem) {
			create.WriteString(
				"CREATE TEMP MACRO " + name + "(" + parameters + ") AS (chr(1) || t || f)::BOOLEAN::TEXT;",
			)
			drop.WriteString("DROP MACRO temp." + name + ";")
		}
	}
	return create.String(), drop.String()
}
