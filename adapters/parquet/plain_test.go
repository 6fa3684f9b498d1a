package parquet

import (
	"database/sql"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	_ "github.com/duckdb/duckdb-go/v2"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// publish writes the store's objects to a directory, and after an outdated index the current one.
func publish(t *testing.T, f *fixture, outdated []archive.Version) (root string) {
	t.Helper()
	for name, versions := range map[string][]archive.Version{"0001-0009": outdated, "0001-0010": f.view.Versions} {
		index := archive.Index{State: archive.State{Versions: versions}}
		f.store.objects["index/"+name+".json"] = must(index.Encode())
	}
	root = t.TempDir()
	for name, content := range f.store.objects {
		check(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700))
		check(t, os.WriteFile(filepath.Join(root, name), content, 0o600))
	}
	return root
}

// TestDocumentedSQL runs the statements of docs/archive.md in a DuckDB that knows nothing of this package.
func TestDocumentedSQL(t *testing.T) {
	t.Parallel()
	f := newFixture(t, Options{})
	f.limits.series = 2
	for day := someDay; day < someDay+2; day++ {
		marked := regular(`cpu_usage{host="b \"é\""}`, day, 100)
		marks := append(metric.AppendPayload(nil, []byte("x")), metric.StaleMarker, math.Inf(1))
		copy(marked.Columns[0].Values(), marks)
		f.write(t, day, sourceOf(regular(`cpu_usage{host="a"}`, day, 100), marked,
			regular(`cpu_usage{host="c"}`, day, 100), regular(`other{host="a"}`, day, 100)))
	}
	outdated := slices.Clone(f.view.Versions)
	deleted := must(metric.NewMatchers([]metric.Tag{{Key: "host", Value: "c"}}))
	var err error
	f.view.Versions[1], _, err = f.Rewrite(t.Context(), "", outdated[1], "second",
		archive.Hidden{Tombstones: []archive.Tombstone{{Metric: named("cpu_usage"), Matchers: deleted}}})
	check(t, err)

	_, section, _ := strings.Cut(string(must(os.ReadFile("../../docs/archive.md"))), "\n## Reading the files\n")
	blocks := regexp.MustCompile("(?s)```sql\n(.*?)```").FindAllStringSubmatch(section, 3)
	db := must(sql.Open("duckdb", "?autoinstall_known_extensions=false&autoload_known_extensions=false"))
	defer func() { check(t, db.Close()) }()
	db.SetMaxOpenConns(1) // variables belong to a connection
	must(db.ExecContext(t.Context(), strings.Replace(blocks[0][1], "/srv/archive", publish(t, f, outdated), 1)))
	for _, block := range blocks[1:3] {
		want := []string{"a 200 9900 49.5", `b "é" 192 9888 51.5`, "c 100 4950 49.5"}
		if got := queryRows(t, db, block[1]); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", block[1], got, want)
		}
	}
	got := queryRows(t, db, "SELECT time::VARCHAR, count(*), count(value), count(mark) FROM samples "+
		"WHERE day = '2024-10-05' AND mark = 9218868437227405314 GROUP BY ALL")
	if want := []string{"2024-10-05 00:28:48+00 1 0 1"}; !slices.Equal(got, want) {
		t.Errorf("stale markers: got %q, want %q", got, want)
	}
}

// queryRows returns rows of a string and three numbers.
func queryRows(t *testing.T, db *sql.DB, statement string) (all []string) {
	t.Helper()
	result, err := db.QueryContext(t.Context(), statement)
	check(t, err)
	defer func() { _ = result.Close() }()
	for result.Next() {
		var text string
		var a, b, c float64
		check(t, result.Scan(&text, &a, &b, &c))
		all = append(all, fmt.Sprint(text, " ", a, b, c))
	}
	check(t, result.Err())
	return all
}
