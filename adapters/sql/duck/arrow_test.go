package duck_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"github.com/raftmetrics/raftmetrics/adapters/sql/duck"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// arrowRead runs a statement and calls use for each batch of its result. It returns the columns.
func arrowRead(t *testing.T, text string, memoryBytesMax int64, use func(arrow.RecordBatch)) *arrow.Schema {
	t.Helper()
	out := filepath.Join(t.TempDir(), "result")
	db, err := duck.Open(duck.Options{MemoryBytesMax: memoryBytesMax, Threads: 2, Output: out})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.Run(wire.Start{Text: text, Format: statement.Arrow}, newSource()); err != nil {
		t.Fatalf("%s\n%v", text, err)
	}
	file, err := os.Open(out)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }() // read-only
	r, err := ipc.NewReader(file)
	if err != nil {
		t.Fatalf("%s\n%v", text, err)
	}
	defer r.Release()
	for r.Next() {
		use(r.RecordBatch())
	}
	if r.Err() != nil {
		t.Errorf("%s\n%v", text, r.Err())
	}
	return r.Schema()
}

// TestArrowHasEveryType covers a value and NULL of each type that statements can return.
func TestArrowHasEveryType(t *testing.T) {
	columns := []struct{ value, kind, want string }{
		{"true", "bool", "true"},
		{"1::TINYINT", "int8", "1"},
		{"18446744073709551615::UBIGINT", "uint64", "18446744073709551615"},
		{"170141183460469231731::HUGEINT", "decimal(38, 0)", "170141183460469231731"},
		{"-1.50::DECIMAL(9, 2)", "decimal(9, 2)", "-1.5"},
		{"1.5::FLOAT", "float32", "1.5"},
		{"'infinity'::DOUBLE", "float64", "+Inf"},
		{"'é'", "utf8", "é"},
		{`'\xFF'::BLOB`, "binary", "/w=="},
		{"DATE '2026-01-02'", "date32", "2026-01-02"},
		{"TIME '01:02:03.5'", "time64[us]", "01:02:03.500000"},
		{"TIMESTAMP '2026-01-02 03:04:05.000006'", "timestamp[us]", "2026-01-02T03:04:05.000006"},
		{"TIMESTAMPTZ '2026-01-02 03:04:05+01'", "timestamp[us, tz=UTC]", "2026-01-02T02:04:05Z"},
		{"INTERVAL '1 month 2 days'", "month_day_nano_interval", `{"months":1,"days":2,"nanoseconds":0}`},
		{"'6ba7b810-9dad-11d1-80b4-00c04fd430c8'::UUID", "utf8", "6ba7b810-9dad-11d1-80b4-00c04fd430c8"},
		{"'b'::ENUM ('a', 'b')", "dictionary<values=utf8, indices=uint8, ordered=false>", "b"},
		{"[1, 2]", "list<l: int32, nullable>", "[1,2]"},
		{"[1, 2]::INT[2]", "fixed_size_list<: int32, nullable>[2]", "[1,2]"},
		{"{'a': 1, 'b': 'x'}", "struct<a: int32 nullable, b: utf8 nullable>", `{"a":1,"b":"x"}`},
		{"MAP {'k': 1}", "map<utf8, int32, items_nullable>", `[{"key":"k","value":1}]`},
	}
	var with, without []string
	for _, c := range columns {
		with, without = append(with, c.value), append(without, "NULL")
	}
	rows := 0
	schema := arrowRead(t, "SELECT "+strings.Join(with, ", ")+" UNION ALL SELECT "+strings.Join(without, ", "), 128<<20,
		func(b arrow.RecordBatch) {
			for i, c := range columns {
				for row := range int(b.NumRows()) {
					if got, null := b.Column(i).ValueStr(row), rows+row == 1; b.Column(i).IsNull(row) != null ||
						!null && got != c.want {
						t.Errorf("%s is %s, want %s", c.value, got, c.want)
					}
				}
			}
			rows += int(b.NumRows())
		})
	for i, c := range columns {
		if got := schema.Field(i).Type.String(); got != c.kind {
			t.Errorf("%s has type %s, want %s", c.value, got, c.kind)
		}
	}
	if rows != 2 {
		t.Errorf("%d rows, want 2", rows)
	}
}

// TestArrowStreams uses a result that is larger than the memory limit.
func TestArrowStreams(t *testing.T) {
	const rows, memoryBytesMax = 4_000_000, 32 << 20
	found := int64(0)
	schema := arrowRead(t, "SELECT range AS n, -range AS m FROM range(4000000); -- 64 MB",
		memoryBytesMax, func(b arrow.RecordBatch) { found += b.NumRows() })
	if found != rows || schema.Field(1).Name != "m" {
		t.Errorf("%d rows of %v, want %d", found, schema, rows)
	}
	schema = arrowRead(t, "SELECT * FROM cpu WHERE host = 'c'", memoryBytesMax, func(b arrow.RecordBatch) {
		t.Errorf("an empty row: %v", b)
	})
	if schema.NumFields() != 4 {
		t.Errorf("an empty result has the columns %v", schema)
	}
}

func TestArrowErrors(t *testing.T) {
	for text, want := range map[string]string{
		"SELECT 1 AS a, 2 AS a": "two columns of the result have one name",
		"SELECT hst FROM cpu":   `Referenced column "hst" not found`,
		"SELECT (CASE range WHEN 90000 THEN 'x' ELSE '1' END)::INT AS n FROM " +
			"range(100000)": "Could not convert string 'x'",
	} {
		if _, err := run(t, newSource(), text, statement.Arrow); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\n%v, want %s", text, err, want)
		}
	}
}

// TestArrowHasUntypedNulls covers the one type that has no buffers, so that a mistake would shift the next column's.
func TestArrowHasUntypedNulls(t *testing.T) {
	var got []string
	const statement = "SELECT NULL AS a, [NULL] AS b, [] AS c, {'d': NULL} AS d, 7 AS e"
	arrowRead(t, statement, 128<<20, func(b arrow.RecordBatch) {
		for _, column := range b.Columns() {
			got = append(got, column.ValueStr(0))
		}
	})
	if got, want := strings.Join(got, " "), `(null) [null] [] {"d":null} 7`; got != want {
		t.Errorf("the row is %s, want %s", got, want)
	}
}
