package duck

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// emptyMetric is a source whose one metric has any name, and no samples.
type emptyMetric struct{}

func (emptyMetric) Do(wire.Request) (wire.Response, error) {
	return wire.Response{Trailer: wire.Trailer{Tables: []wire.Table{{Exists: true}}, Count: parallelRowsMin}}, nil
}

func TestStatementsLeaveNothing(t *testing.T) {
	d, err := Open(Options{MemoryBytesMax: 128 << 20, Threads: 2, Output: "/dev/null"})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	state := func() map[string]bool {
		found := map[string]bool{}
		for _, line := range d.lines(t, "line", `(SELECT concat(name, '=', value) FROM duckdb_settings()
			UNION ALL SELECT function_name || database_name FROM duckdb_functions()
			UNION ALL SELECT view_name FROM duckdb_views() UNION ALL SELECT type_name FROM duckdb_types()
			UNION ALL SELECT database_name || schema_name FROM duckdb_schemas()) t(line)`) {
			found[line] = true
		}
		return found
	}
	before, first := state(), d.instance
	if err := d.exec("SET TimeZone = 'Asia/Tokyo'"); err != nil {
		t.Fatal(err)
	}
	randoms := map[string]bool{}
	for _, c := range []struct {
		text  string
		fails bool
	}{
		{"SELECT setseed(0.5), now(), current_user, round(1.5::numeric)", false},
		{"SELECT setseed(0.5), sum(value) FROM promql('up')", false},
		{"SELECT sum(value) FROM m", false},
		{"SELECT error('on purpose'), median(value) FROM public.m WHERE time::date > now()", true},
	} {
		start := wire.Start{Text: c.text, Format: statement.Rows, Dialect: statement.PostgreSQL}
		if err := d.Run(start, emptyMetric{}); (err != nil) != c.fails {
			t.Errorf("%s: %v", c.text, err)
		}
		random := d.lines(t, "random()", "range(1)")[0]
		if randoms[random] {
			t.Errorf("%s: the seed was kept", c.text)
		}
		randoms[random] = true
	}
	for line := range state() {
		if !before[line] {
			t.Errorf("%s was left", line)
		}
	}
	if d.instance != first {
		t.Error("the instance was replaced")
	}
}
