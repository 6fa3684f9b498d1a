package duck

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// promQLMacro converts the arguments of promql(), which DuckDB does not do for table functions. A step that is a number
// becomes seconds by way of a string. PostgreSQL's dialect has its own.
const promQLMacro = `CREATE MACRO IF NOT EXISTS promql
	(query) AS TABLE (FROM promql_instant(query::VARCHAR, now()::TIMESTAMP)),
	(query, "time") AS TABLE (FROM promql_instant(query::VARCHAR, "time"::TIMESTAMP)),
	(query, "from", "to", step) AS TABLE
		(FROM promql_range(query::VARCHAR, "from"::TIMESTAMP, "to"::TIMESTAMP, step::VARCHAR::INTERVAL))`

// definePromQL defines promql(), if the statement calls it. A call with parameters cannot be evaluated for the format
// Schema, which then describes the statement as if all results were empty.
func (ts *tableSet) definePromQL() error {
	found := tree.TableCalls(ts.stmt.Root, "promql")
	if len(found) == 0 {
		return nil
	}
	ts.labels = referencedNames(ts.stmt.Root)
	hasParameter := func(call *tree.Node) bool { return call.Contains(tree.IsParameter) }
	if ts.start.Format == statement.Schema && slices.ContainsFunc(found, hasParameter) {
		ts.results[statement.PromQL{}] = &table{kind: kindPromQL, columns: columnsOf(nil)} // it is never read
	}
	return ts.db.create(promQLMacro)
}

// bindPromQL evaluates a query and caches the result. The columns are known only from the result.
func (ts *tableSet) bindPromQL(arguments []mapping.Value) (*table, error) {
	if empty := ts.results[statement.PromQL{}]; empty != nil { // see definePromQL
		return empty, nil
	}
	query, err := promQLOf(arguments)
	if err != nil || ts.results[query] != nil {
		return ts.results[query], err
	}
	response, err := ts.link.do(wire.Request{PromQL: &query, BytesMax: ts.link.heldBytesLeft.Load()})
	if err != nil {
		return nil, err
	}
	ts.link.hold(response.Series)
	for _, warning := range response.Warnings {
		ts.notices.warn(warning)
	}
	labels := map[string]bool{}
	for _, s := range response.Series {
		for pair := range slices.Chunk(s.Tags, 2) {
			labels[pair[0]] = true
		}
	}
	if len(labels) > statement.TagsMax {
		return nil, statement.ErrTooWide
	}
	t := heldTable(ts.columnsFor("promql()", slices.Sorted(maps.Keys(labels)), ts.labels), response.Series)
	t.kind = kindPromQL
	ts.results[query] = t
	ts.steps = append(ts.steps, promQLStep(query, t.rows))
	return t, nil
}

// missingColumn finds the name in DuckDB's errors about a column that no table has.
var missingColumn = regexp.MustCompile(
	`^(?:Referenced column "(.+?)" not found|.* have a column named "(.+?)"|Column "(.+?)" does not exist on)`)

// widenEmptyResults gives PromQL results without series the columns that the statement expects of them. They have no
// labels, and a statement that works must not fail when its query finds nothing. It returns the error that remains.
func (ts *tableSet) widenEmptyResults() (err error) {
	for range statement.TagsMax {
		_, err = ts.describe(ts.stmt.SQL())
		if err == nil {
			return nil
		}
		found := missingColumn.FindStringSubmatch(fault.From(err).Message())
		if found == nil {
			break
		}
		name, widened := strings.Join(found[1:], ""), false
		for _, t := range ts.results {
			if t.rows == 0 &&
				!slices.ContainsFunc(t.columns, func(c column) bool { return tree.SameName(c.name, name) }) {
				t.columns, widened = append(t.columns, tagColumn(name)), true
				clear(ts.described)
			}
		}
		if !widened {
			break
		}
	}
	return err
}

// promQLOf checks the arguments of promql(): the query, one time or two, and with two a step.
func promQLOf(arguments []mapping.Value) (query statement.PromQL, err error) {
	invalid := func(problem string) (statement.PromQL, error) {
		return statement.PromQL{}, tree.Invalid("promql(query, from, to, step): " + problem)
	}
	if slices.ContainsFunc(arguments, mapping.IsNullValue) {
		return invalid("an argument is NULL")
	}
	var times []metric.Timestamp
	for _, argument := range arguments[1:min(3, len(arguments))] {
		value := mapping.GetTimestamp(argument)
		at, err := metric.NewTimestamp(mapping.TimestampMembers(&value))
		if err != nil {
			return invalid("a time is outside the years 1 to 9999")
		}
		times = append(times, at)
	}
	query = statement.PromQL{Text: mapping.GetVarchar(arguments[0]), From: times[0], To: times[len(times)-1]}
	if len(times) == 1 {
		return query, nil
	}
	interval := mapping.GetInterval(arguments[3])
	months, days, micros := mapping.IntervalMembers(&interval)
	step := float64(days)*tree.Day + float64(micros)
	switch {
	case query.From > query.To:
		return invalid("from is after to")
	case months != 0 || step < tree.Millisecond || step > stepDaysMax*tree.Day:
		return invalid("step must be from 1 millisecond to 36,500 days; months and years have no fixed length")
	}
	query.Step = time.Duration(step) * time.Microsecond
	return query, nil
}

// stepDaysMax keeps a step within the range of time.Duration.
const stepDaysMax = 36_500

// evaluateCalls evaluates the calls of promql() and aggregate(), by having DuckDB bind them.
func (ts *tableSet) evaluateCalls() error {
	if ts.stmt.Root.Contains(isRemoteCall) {
		_ = ts.widenEmptyResults() // running the statement reports the error
	}
	return ts.link.failure()
}
