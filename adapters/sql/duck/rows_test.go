package duck_test

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/format/sqlrows"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// typedResult has the values of all rows as strings.
type typedResult struct {
	statement.Description
	values []string
}

func (r *typedResult) Describe(d statement.Description) error {
	r.Description = d
	return nil
}

func (r *typedResult) Row(values []sqlrows.Value) error {
	for i, v := range values {
		var value any = string(v)
		switch kind := r.Columns[i].Type; {
		case v == nil:
			value = "NULL"
		case kind == statement.Float32, kind == statement.Float64:
			value = v.Float()
		case kind == statement.Interval:
			value = fmt.Sprint(v.Interval())
		case sqlrows.Width(kind) > 0:
			value = v.Int()
		}
		r.values = append(r.values, fmt.Sprint(value))
	}
	return nil
}

func runTyped(t *testing.T, s *source, text string, format statement.Format, p ...statement.Parameter) *typedResult {
	t.Helper()
	encoded, err := run(t, s, text, format, p...)
	result := &typedResult{}
	d := sqlrows.NewDecoder(result)
	_, errDecode := d.Write([]byte(encoded))
	if err := errors.Join(err, errDecode, d.Close()); err != nil {
		t.Errorf("%s\n%v", text, err)
	}
	return result
}

func TestTypedRows(t *testing.T) {
	var items []string
	want := &typedResult{}
	f := func(expression string, kind statement.Type, value string) {
		items = append(items, expression+" AS c")
		want.Columns = append(want.Columns, statement.Column{Name: "c", Type: kind})
		want.values = append(want.values, value)
	}
	f("time", statement.Timestamp, "2000000")
	f("time::TIMESTAMP_NS", statement.Timestamp, "2000000")
	f("now()", statement.Timestamp, "86400000000")
	f("time AT TIME ZONE 'Europe/Rome'", statement.LocalTimestamp, "3602000000")
	f("time::DATE - 1", statement.Date, "-1")
	f("time::TIME", statement.Time, "2000000")
	f("INTERVAL '1 month 2 days 3 us'", statement.Interval, "1 2 3")
	f("value", statement.Float64, "6")
	f("0.5::FLOAT", statement.Float32, "0.5")
	f("value > 1", statement.Boolean, "1")
	f("-1::TINYINT", statement.Int16, "-1")
	f("NULL::INTEGER", statement.Int32, "NULL")
	f("NULL", statement.Text, "NULL")
	f("4000000000::UINTEGER", statement.Int64, "4000000000")
	f("1.50", statement.Decimal, "1.50")
	f("7::HUGEINT", statement.Decimal, "7")
	f("zone", statement.Text, "NULL")
	f("''", statement.Text, "")
	f("repeat(host, 12)", statement.Text, "bbbbbbbbbbbb")
	f("repeat(host, 13)", statement.Text, "bbbbbbbbbbbbb")
	f("'101'::BIT", statement.Text, "101")
	f(`'\x00'::BLOB`, statement.Bytes, "\x00")
	f("{'a': [host]}", statement.JSONText, `{"a":["b"]}`)
	got := runTyped(t, newSource(), "SELECT "+strings.Join(items, ", ")+" FROM cpu WHERE value = 6;", statement.Rows)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want\n%v", got, want)
	}

	const descending = "SELECT if(range % 7 > 0, range, NULL) FROM range(5000) ORDER BY -range"
	got = runTyped(t, newSource(), descending, statement.Rows)
	var values []string
	for n := 4999; n >= 0; n-- {
		values = append(values, strconv.Itoa(n))
		if n%7 == 0 {
			values[len(values)-1] = "NULL"
		}
	}
	if !slices.Equal(got.values, values) {
		t.Errorf("%.100s, want 5000 descending rows", fmt.Sprint(got.values))
	}
}

// TestDescriptionMatchesResult describes statements, and runs them with values of the described types.
func TestDescriptionMatchesResult(t *testing.T) {
	f := func(text, want string, values ...string) []statement.Type {
		t.Helper()
		s := newSource()
		described := runTyped(t, s, text, statement.Schema)
		if s.pages+len(s.aggregates)+len(s.queries)+len(described.values) > 0 ||
			len(described.Parameters) != len(values) {
			t.Errorf("%s\n%+v after %+v, want %d parameters and no reads", text, described, s, len(values))
			return nil
		}
		var parameters []statement.Parameter
		for i, kind := range described.Parameters {
			parameters = append(parameters, statement.Parameter{Type: kind, Text: values[i]})
		}
		got := runTyped(t, s, text, statement.Rows, parameters...)
		if !reflect.DeepEqual(got.Description, described.Description) ||
			!strings.HasPrefix(fmt.Sprint(got.values), want) {
			t.Errorf("%s\n%+v, want %+v and %s", text, got, described.Description, want)
		}
		return described.Parameters
	}
	got := f("SELECT sum(value) FROM cpu WHERE host = $2 AND time > $1 AND value < $3 LIMIT $4", "[5]",
		"1970-01-01 01:00:00+01", "a", "9", "1")
	want := []statement.Type{statement.Timestamp, statement.Text, statement.Float64, statement.Int64}
	if !slices.Equal(got, want) {
		t.Errorf("parameters %v, want %v", got, want)
	}
	const quotes = "it's \\' \"$1\" -- \n\u00a0é"
	f("SELECT $1, $1 || '$1'", "["+quotes+" "+quotes+"$1]", quotes)
	f("SELECT time_bucket($1, time), max(value * $2) FROM cpu GROUP BY 1", "[0 -3]", "1 hour", "-3")
	f("SELECT date_trunc($1, time), count(*) FROM cpu GROUP BY date_trunc($1, time)", "[0 5]", "day")
	f("SELECT DISTINCT date_trunc('hour', time AT TIME ZONE $1) FROM cpu", "[3600000000]", "Europe/Rome")
	f("SELECT host, max(value) FROM promql($1, $2) GROUP BY 1", "[a 30]", "mem", "1970-01-01")
	f("WITH w AS (SELECT ?::INT AS n) SELECT n FROM w WHERE n IN (SELECT ?::INT)", "[2]", "2", "2")
	f("SELECT table_name FROM information_schema.tables WHERE table_name LIKE $1", "[mem]", "m%")
	f("EXPLAIN ANALYZE SELECT count(*) FROM cpu WHERE host = $1", "[scan ", "a")
	f("SELECT max(value / $1 + $2), count(*) - $3 FROM cpu", "[4 3]", "2", "1", "2")
	f("SELECT count(*) FROM cpu WHERE time > now() - $1::INTERVAL AND value * $2 > $3", "[1]", "2 days", "2", "9")
	f("SELECT round(avg(value), $1), quantile_disc(value, $2::DOUBLE) FROM cpu", "[3.2 3]", "1", "0.5")
	f("SHOW TABLES", "[cpu http.time mem]")
	f("DESCRIBE mem", "[time TIMESTAMP")
}

func TestParametersArePushedDown(t *testing.T) {
	s := newSource()
	runTyped(t, s, "SELECT time_bucket($1, time), count(*) FROM cpu WHERE time BETWEEN $2 AND $3 AND host IN ($4) "+
		"AND $5 IS NULL GROUP BY 1", statement.Rows,
		statement.Parameter{Type: statement.Interval, Text: "1 minute"},
		statement.Parameter{Type: statement.Timestamp, Text: "1970-01-01 01:00:01+01"},
		statement.Parameter{Text: "1970-01-01 00:00:02"},
		statement.Parameter{Type: statement.Text, Text: "a"},
		statement.Parameter{Type: statement.Text, Null: true})
	want := []wire.Aggregate{
		{
			Select: wire.Select{
				Metric: "cpu",
				From:   1e6,
				To:     2e6,
				Tags:   []wire.Match{{Key: "host", Values: []string{"a"}}},
			},
			GroupBy:  []string{"host"},
			Window:   60e6,
			Measures: []wire.Measure{wire.Count},
		},
	}
	if !reflect.DeepEqual(s.aggregates, want) {
		t.Errorf("%+v, want %+v", s.aggregates, want)
	}
}

func TestErrorsWithParametersHavePositions(t *testing.T) {
	for text, want := range map[string]int{"SELECT $1, hst FROM cpu": 12, "SELECT $1, $2": 0} {
		_, err := run(t, newSource(), text, statement.Rows, statement.Parameter{Text: "a long value"})
		if fault.KindOf(err) != fault.Invalid || tree.PositionOf(fault.From(err)) != want {
			t.Errorf("%s\n%v, want an error at %d", text, err, want)
		}
	}
}
