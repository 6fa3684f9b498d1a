package duck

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
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

//go:embed postgres/*.sql
var postgresFiles embed.FS

// The files whose overloads apply only outside UTC, and only to calls that DuckDB rejects.
const (
	fileZoned   = "zoned.sql"
	fileMissing = "missing.sql"
)

// definition is the SQL that follows the name of a macro.
type definition struct{ sql, file string }

// definitions are PostgreSQL's functions and catalog. ../DESIGN.md explains the names of macros.
type definitions struct {
	macros     map[string]definition
	overloaded map[string][]string // the files that have overloads, by function/arguments
	tables     map[string]string   // their queries
	empty      map[string]bool     // the tables without rows
}

var library = sync.OnceValue(func() definitions {
	d := definitions{map[string]definition{}, map[string][]string{}, map[string]string{}, map[string]bool{}}
	create := regexp.MustCompile(`^(\w+) ("[^"]+"|[\w.]+)`)
	files, _ := postgresFiles.ReadDir("postgres") // embedded files cannot fail
	for _, file := range files {
		text, _ := postgresFiles.ReadFile("postgres/" + file.Name())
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

func isMacro(name string) bool { return library().macros[name].sql != "" }

// defineMacros creates the macros that a statement names. Some, such as current_user, are written like columns.
func (r *run) defineMacros(parsed node) (err error) {
	parsed.walk(func(n node) {
		if err == nil {
			err = r.defineMacro(strings.ToLower(n.text(keyFunctionName) + lastName(n)))
		}
	})
	return err
}

// defineMacro creates a macro if the library has it. It then takes precedence over DuckDB's function of that name.
func (r *run) defineMacro(name string) error {
	if r.dialect != statement.PostgreSQL || !isMacro(name) || r.macros[name] {
		return nil
	}
	r.macros[name] = true
	sql, err := r.expand(library().macros[name].sql)
	if err != nil {
		return err
	}
	return r.db.create("CREATE OR REPLACE MACRO " + quoteName(name) + sql)
}

// dependency matches the calls and the placeholders in the library's SQL.
var dependency = regexp.MustCompile(`\$[a-z]+|[\w.]+\(|"[^"']+"\(`)

// expand creates the macros that SQL of the library calls, and fills in its placeholders.
func (r *run) expand(sql string) (_ string, err error) {
	sql = dependency.ReplaceAllStringFunc(sql, func(found string) string {
		switch {
		case err != nil:
		case found[0] == '$':
			found, err = r.placeholder(found)
		default:
			err = r.defineMacro(strings.Trim(found, `"(`))
		}
		return found
	})
	return sql, err
}

func (r *run) placeholder(name string) (sql string, err error) {
	switch name {
	case "$zone":
		return quoteString(r.zone), nil
	case "$session":
		return strconv.FormatUint(uint64(r.session.ID), 10), nil
	case "$settings":
		return "[" + joined(slices.Sorted(maps.Keys(r.session.Settings)), func(name string) string {
			return "[" + quoteString(name) + ", " + quoteString(r.session.Settings[name]) + "]"
		}) + "]", nil
	case "$types":
		return "[" + joined(slices.Concat(pgsql.Types[1:], slices.Collect(maps.Keys(pgsql.Aliases))),
			func(t pgsql.Type) string {
				return fmt.Sprintf("(%d, '%s', '%s', %d, '%c', %d)",
					t.OID, t.Name, t.SQLName, t.Bytes, t.Category, t.Array)
			}) + "]", nil
	case "$keywords":
		sql, _, err = r.db.query("SELECT string_agg(keyword_name, '|') FROM duckdb_keywords() " +
			"WHERE keyword_category IN ('reserved', 'type_function')")
		return quoteString(sql), err
	default: // $metrics
		if r.metrics == "" {
			r.metrics, err = r.catalogMetrics()
		}
		return r.metrics, err
	}
}

// joined returns a comma-separated list.
func joined[T any](items []T, format func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = format(item)
	}
	return strings.Join(texts, ", ")
}
