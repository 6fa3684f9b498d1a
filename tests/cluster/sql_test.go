package cluster

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// sqlSample is a sample in seconds since its metric's begin.
type sqlSample struct {
	at    int64
	value float64
}

// sqlMetric has the samples of each host, by time.
type sqlMetric map[string][]sqlSample

const (
	sqlBegin   = 1_767_225_600 // 2026-01-01T00:00:00Z
	sqlMinutes = 240
)

// TestSQL sends each query to another node of a cluster, and compares the result with one computed from the export.
func TestSQL(t *testing.T) {
	t.Parallel()
	f := form(t, 2)
	writeForSQL(t, f.Nodes[0])
	cpu, mem, jobs := export(t, f.Nodes[1], "cpu"), export(t, f.Nodes[2], "mem"), export(t, f.Nodes[0], "jobs")
	for i, q := range sqlQueries {
		want := q.want(cpu, mem, jobs)
		got := querySQL(t, f.Nodes[i%len(f.Nodes)], q.sql)
		if len(want) == 0 || !slices.EqualFunc(got, want, sameRow) {
			t.Errorf("%s:\n%s\n%v, want\n%v", q.name, q.sql, got, want)
		}
	}
	a, err := f.Nodes[1].Client.Do(t.Context(), http.MethodGet, "/samples?metric=cpu&format=parquet", "")
	if mark := "PAR1"; err != nil || a.Status != http.StatusOK || !strings.HasPrefix(a.Body, mark) ||
		!strings.HasSuffix(a.Body, mark) {
		t.Errorf("export as Parquet: %d %.100q %v, want a file", a.Status, a.Body, err)
	}
	endGreedy(t, f.Nodes[1])
}

// endGreedy checks that a statement that exceeds its limits is aborted without affecting others.
func endGreedy(t *testing.T, n *fleet.Node) {
	t.Helper()
	for _, text := range []string{
		"SELECT count(*) FROM range(1000000000) a, range(1000000000) b WHERE a.range * b.range = 7",
		"SELECT length(repeat('a', 4000000000))",
		"SELECT list(x.value ORDER BY y.value) FROM cpu x, cpu y, cpu z",
	} {
		a, err := n.Client.Do(t.Context(), http.MethodPost, "/sql?timeout=5s", text, "Content-Type", "application/sql")
		if err != nil || a.Status != http.StatusUnprocessableEntity && a.Status != http.StatusGatewayTimeout {
			t.Errorf("%s\n%d %s %v, want it ended by its memory or its deadline", text, a.Status, a.Body, err)
		}
	}
	if rows := querySQL(t, n, "SELECT count(*) > 0 FROM cpu"); len(rows) != 1 || rows[0][0] != "true" {
		t.Errorf("%v after greedy statements, want true", rows)
	}
}

// writeForSQL writes whole numbers for three hosts: cpu nearly every minute, mem every minute, jobs now and then.
func writeForSQL(t *testing.T, n *fleet.Node) {
	t.Helper()
	var lines strings.Builder
	random := uint32(1)
	next := func(below uint32) uint32 {
		random = random*1664525 + 1013904223
		return random >> 8 % below
	}
	line := func(name, host string, at, value uint32) {
		fmt.Fprintf(&lines, "{\"metric_name\":%q,\"value\":%d,\"timestamp\":%q,\"tags\":{\"host\":%q}}\n",
			name, value, time.Unix(sqlBegin+int64(at), 0).UTC().Format(time.RFC3339), host)
	}
	for _, host := range []string{"a", "b", "c"} {
		for minute := range uint32(sqlMinutes) {
			if next(10) > 0 {
				line("cpu", host, minute*60, next(100))
			}
			line("mem", host, minute*60, next(1000))
			if next(20) == 0 {
				line("jobs", host, minute*60+next(60), next(5))
			}
		}
	}
	a, err := n.Client.Do(t.Context(), http.MethodPost, "/metrics", lines.String(), "Content-Type",
		"application/x-ndjson")
	if err != nil || a.Status != http.StatusCreated {
		t.Fatalf("write: %d %s %v", a.Status, a.Body, err)
	}
}

// export returns what GET /samples has of a metric.
func export(t *testing.T, n *fleet.Node, name string) sqlMetric {
	t.Helper()
	a, err := n.Client.Do(t.Context(), http.MethodGet, "/samples?metric="+name, "")
	if err != nil || a.Status != http.StatusOK {
		t.Fatalf("export: %d %s %v", a.Status, a.Body, err)
	}
	m := sqlMetric{}
	for decoder := json.NewDecoder(strings.NewReader(a.Body)); ; {
		var s struct {
			Value     float64
			Timestamp time.Time
			Tags      struct{ Host string }
		}
		if err := decoder.Decode(&s); err == io.EOF {
			return m
		} else if err != nil {
			t.Fatal(err)
		}
		m[s.Tags.Host] = append(m[s.Tags.Host], sqlSample{s.Timestamp.Unix() - sqlBegin, s.Value})
	}
}

// querySQL returns the rows of a result.
func querySQL(t *testing.T, n *fleet.Node, text string) [][]string {
	t.Helper()
	a, err := n.Client.Do(t.Context(), http.MethodPost, "/sql?format=csv", text, "Content-Type", "application/sql")
	if err != nil || a.Status != http.StatusOK {
		t.Fatalf("%s\n%d %s %v", text, a.Status, a.Body, err)
	}
	rows, err := csv.NewReader(strings.NewReader(a.Body)).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	return rows[1:]
}

// sameRow reports whether a row has these values, numbers but for rounding.
func sameRow(got []string, want []any) bool {
	return slices.EqualFunc(got, want, func(text string, value any) bool {
		if text == fmt.Sprint(value) {
			return true
		}
		number, err := strconv.ParseFloat(text, 64)
		wanted, errWanted := strconv.ParseFloat(fmt.Sprint(value), 64)
		return err == nil && errWanted == nil && math.Abs(number-wanted) <= 1e-9*math.Abs(wanted)
	})
}
