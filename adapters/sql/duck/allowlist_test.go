package duck

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func openForTest(t *testing.T) *instance {
	t.Helper()
	d, err := Open(Options{MemoryBytesMax: 128 << 20, Threads: 1, Output: "/dev/null"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d.instance
}

// lines formats each row of a query on DuckDB's catalog as a line.
func (i *instance) lines(t *testing.T, line, from string) []string {
	t.Helper()
	text, _, err := i.query("SELECT string_agg(DISTINCT " + line + ", chr(10)) FROM " + from)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(text, "\n")
}

const isTable = "function_type IN ('table', 'table_macro')"

// TestEveryFunctionIsReviewed compares functions.txt with the catalog of the embedded DuckDB.
func TestEveryFunctionIsReviewed(t *testing.T) {
	i := openForTest(t)
	// DuckDB also accepts the first two as values, but not in its catalog. A statement defines the last if it needs it.
	outside := []string{"unnest", "unlist", "local_time"}
	known := map[listEntry]bool{}
	for kind, names := range map[string][]string{
		kindTable: i.lines(t, "function_name", "duckdb_functions() WHERE "+isTable),
		kindValue: append(i.lines(t, "function_name",
			"duckdb_functions() WHERE function_type <> 'pragma' AND function_name NOT LIKE '% %' AND NOT "+isTable),
			outside...),
		kindView: i.lines(t, "view_name", "duckdb_views() WHERE internal"),
	} {
		for _, name := range names {
			name = strings.ToLower(name)
			known[listEntry{kind, name}] = true
			if _, is := policy()[listEntry{kind, name}]; !is {
				t.Errorf(
					"DuckDB has %s, which functions.txt does not have among its %s: find out what it does, "+
						"and add it to a group", name, kind,
				)
			}
		}
	}
	for l := range policy() {
		if !known[l] {
			t.Errorf("functions.txt has %s among its %s, which DuckDB does not have: remove it", l.name, l.kind)
		}
	}
}

// TestAllowedMacrosCallAllowedFunctions inspects the definitions of DuckDB's built-in macros.
func TestAllowedMacrosCallAllowedFunctions(t *testing.T) {
	i := openForTest(t)
	line := func(name, definition string) string {
		return name + " || ' ' || replace(" + definition + ", chr(10), ' ')"
	}
	for kind, macros := range map[string][]string{
		kindValue: i.lines(t, line("function_name", "'SELECT ' || macro_definition"),
			"duckdb_functions() WHERE function_type = 'macro'"),
		kindTable: i.lines(t, line("function_name", "macro_definition"),
			"duckdb_functions() WHERE function_type = 'table_macro'"),
		kindView: i.lines(t, line("view_name", "substr(sql, position(' AS ' IN sql) + 4)"),
			"duckdb_views() WHERE internal"),
	} {
		for _, macro := range macros {
			name, definition, _ := strings.Cut(macro, " ")
			if policy()[listEntry{kind, name}] != "" || tree.IsHistogram(name) {
				// tree.NameTables checks the table that histogram reads
				continue
			}
			parsed, err := i.trees.Parse(definition)
			if err == nil {
				err = i.rejectCalls(parsed)
			}
			if err != nil {
				t.Errorf("%s, one of the %s: %v", name, kind, err)
			}
		}
	}
}

// TestRejectedFunctions hides functions in every part of a statement.
func TestRejectedFunctions(t *testing.T) {
	i := openForTest(t)
	if err := i.exec("CREATE MACRO sevenfold(x) AS 7 * x"); err != nil { // simulates a function of a new DuckDB version
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"SELECT * FROM arrow_scan(NULL, NULL, NULL)":                                   "arrow_scan",
		"SELECT * FROM read_csv('x.csv')":                                              "read_csv",
		"SELECT * FROM main.Read_Text('x')":                                            "read_text",
		"SELECT * FROM query('SELECT 1')":                                              "query",
		"FROM query_table('cpu')":                                                      "query_table",
		"FROM json_execute_serialized_sql('{}')":                                       "json_execute_serialized_sql",
		"FROM enable_logging()":                                                        "enable_logging",
		"SELECT current_setting('threads')":                                            "current_setting",
		"SELECT ('threads').current_setting()":                                         "current_setting",
		`SELECT "CURRENT_SETTING"('threads')`:                                          "current_setting",
		"SELECT system.main.current_setting('threads')":                                "current_setting",
		"SELECT 1 ORDER BY write_log('x')":                                             "write_log",
		"SELECT 1 WHERE EXISTS (FROM glob('*'))":                                       "glob",
		"SELECT 1 LIMIT (SELECT count(*) FROM glob('*'))":                              "glob",
		"WITH a AS (SELECT write_log('x')) SELECT 1":                                   "write_log",
		"WITH RECURSIVE r AS (SELECT 1 UNION ALL SELECT write_log('x') FROM r) FROM r": "write_log",
		"SELECT count(*) FILTER (write_log('x') IS NULL)":                              "write_log",
		"SELECT string_agg('a', 'b' ORDER BY write_log('x'))":                          "write_log",
		"SELECT sum(1) OVER (PARTITION BY write_log('x') ORDER BY 1)":                  "write_log",
		"SELECT sum(1) OVER w WINDOW w AS (ORDER BY write_log('x'))":                   "write_log",
		"SELECT list_transform([1], x -> write_log('x'))":                              "write_log",
		"SELECT [write_log('x') FOR x IN [1]]":                                         "write_log",
		"SELECT COLUMNS(c -> write_log(c) IS NULL) FROM range(1)":                      "write_log",
		"SELECT * REPLACE (write_log('x') AS range) FROM range(1)":                     "write_log",
		"SELECT 1 GROUP BY write_log('x')":                                             "write_log",
		"SELECT 1 HAVING write_log('x') IS NULL":                                       "write_log",
		"SELECT 1 QUALIFY write_log('x') IS NULL":                                      "write_log",
		"SELECT 1 UNION ALL SELECT write_log('x')":                                     "write_log",
		"VALUES (write_log('x'))":                                                      "write_log",
		"FROM range(1) a JOIN range(1) b ON write_log('x') IS NULL":                    "write_log",
		"SELECT DISTINCT ON (write_log('x')) 1":                                        "write_log",
		"FROM (PIVOT range(2) ON range IN (1) USING first(write_log('x')))":            "write_log",
		"SELECT CASE WHEN write_log('x') IS NULL THEN {a: try(write_log('x'))} END":    "write_log",
		"FROM (SUMMARIZE SELECT write_log('x'))":                                       "write_log",
		"FROM range(length(write_log('x')))":                                           "write_log",
		"SELECT sevenfold(6)":                                                          "sevenfold",
		"SELECT finalize(sum(1) EXPORT_STATE)":                                         "finalize",
		"SELECT sum(1) EXPORT_STATE":                                                   "sum",
	} {
		parsed, err := i.trees.Parse(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		err = i.rejectCalls(parsed)
		if fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), "may not use the function "+want+":") {
			t.Errorf("%s: %v, want %s to be rejected", text, err, want)
		}
	}
}

// TestNoPragmas covers all of DuckDB's pragmas, which are statements of their own.
func TestNoPragmas(t *testing.T) {
	i := openForTest(t)
	for _, name := range i.lines(t, "function_name", "duckdb_functions() WHERE function_type = 'pragma'") {
		for _, text := range []string{"PRAGMA " + name, "CALL " + name + "()"} {
			if _, err := i.trees.Parse(text); err == nil {
				t.Errorf("%s is accepted as a SELECT", text)
			}
		}
	}
}

// TestOtherTables covers names that DuckDB would resolve as files.
func TestOtherTables(t *testing.T) {
	i := openForTest(t)
	metrics := map[string][]column{"cpu": nil}
	for text, want := range map[string]string{
		"FROM cpu, main.cpu, information_schema.tables":                             "",
		"WITH a AS (FROM cpu), b AS (FROM a) FROM A, b":                             "",
		"WITH RECURSIVE r AS (FROM cpu UNION ALL FROM r) FROM r, (SELECT * FROM r)": "",
		"FROM histogram(cpu, value)":                                                "",
		"FROM histogram_values(col_name := value, source := cpu)":                   "",
		"WITH cpu AS (FROM cpu) FROM cpu":                                           "",
		"FROM 'x.csv'":                                                              "x.csv",
		"FROM cpu, (SELECT (SELECT 1 FROM 'x.csv'))":                                "x.csv",
		`WITH "x.csv" AS (FROM "x.csv") FROM cpu`:                                   "x.csv",
		`FROM "x.csv", (WITH "x.csv" AS (SELECT 1) FROM "x.csv")`:                   "x.csv",
		"FROM pg_settings":                                                          "pg_settings",
		"FROM histogram(mem, value)":                                                "mem",
		"FROM histogram('x.csv', value)":                                            "needs the name of a table",
		"FROM histogram(col_name := value, source := 'x.csv')":                      "needs the name of a table",
		`FROM (FROM histogram("x.csv", value))`:                                     "needs the name of a table",
	} {
		parsed, err := i.trees.Parse(text)
		if err == nil {
			err = i.rejectCalls(parsed)
		}
		if unknown := unknownTables(parsed, metrics, nil); err == nil && len(unknown) > 0 {
			err = noMetric(unknown[0].TableName(), 0)
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// TestFunctionsAreClassified compares what the pushdown knows of functions with the catalog of DuckDB.
func TestFunctionsAreClassified(t *testing.T) {
	i := openForTest(t)
	named := func(condition string) map[string]bool {
		return tree.SetOf(strings.Join(i.lines(t, "function_name", "duckdb_functions() WHERE "+condition), " "))
	}
	if diff := cmp.Diff(named("function_type IN ('aggregate', 'window')"), tree.AggregateFunctions); diff != "" {
		t.Errorf("aggregateFunctions (-want +got):\n%s", diff)
	}
	want, macros := named("stability = 'VOLATILE'"), map[string][]*tree.Node{}
	const line = "function_name || ' ' || replace(macro_definition, chr(10), ' ')"
	for _, macro := range i.lines(t, line, "duckdb_functions() WHERE function_type = 'macro'") {
		name, definition, _ := strings.Cut(macro, " ")
		parsed, err := i.trees.Parse("SELECT " + definition)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		macros[name] = append(macros[name], parsed)
	}
	for before := 0; before < len(want); { // macros call macros
		before = len(want)
		for name, definitions := range macros {
			for _, parsed := range definitions {
				hides := func(c call) bool { return want[c.name] || tree.AggregateFunctions[c.name] }
				if slices.ContainsFunc(calls(parsed, kindValue), hides) {
					want[name] = true
				}
			}
		}
	}
	if diff := cmp.Diff(want, tree.Opaque); diff != "" {
		t.Errorf("opaque (-want +got):\n%s", diff)
	}
}

// TestMacrosOfClocksAreKnown looks for built-in macros that would read DuckDB's own clock.
func TestMacrosOfClocksAreKnown(t *testing.T) {
	pattern := tree.QuoteString(`(?i)\b(` + strings.Join(slices.Collect(maps.Keys(clocks)), "|") + `)\b`)
	from := "duckdb_functions() WHERE regexp_matches(concat(function_name, ' ', macro_definition), " + pattern + ")"
	for _, name := range openForTest(t).lines(t, "function_name", from) {
		if !mayReadClock.MatchString(name) {
			t.Errorf("%q reads the clock; add it to mayReadClock", name)
		}
	}
}

func TestSettingsAreLocked(t *testing.T) {
	i := openForTest(t)
	const want = "128.0 MiB||false|false"
	got, _, err := i.query(`SELECT concat_ws('|', current_setting('memory_limit'), current_setting('temp_directory'),
		current_setting('autoload_known_extensions'), current_setting('enable_external_access'))`)
	if got != want || err != nil || i.exec("SET memory_limit = '1GB'") == nil {
		t.Errorf("%s, %v, want %s without a way to change it", got, err, want)
	}
}
