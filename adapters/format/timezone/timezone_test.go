package timezone

import (
	"database/sql"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	_ "github.com/duckdb/duckdb-go/v2"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

var (
	rewrite   = flag.Bool("rewrite", false, "generate zones.txt from DuckDB")
	zoneFiles = flag.String("zoneinfo", "/usr/share/zoneinfo",
		"folders of zone files, as a list like PATH, from which -rewrite takes the abbreviations")
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// column returns the result of a statement with one column.
func column[T any](t *testing.T, db *sql.DB, statement string) (values []T) {
	t.Helper()
	rows, err := db.QueryContext(t.Context(), statement)
	must(t, err)
	defer func() { must(t, rows.Close()) }()
	for rows.Next() {
		var value T
		must(t, rows.Scan(&value))
		values = append(values, value)
	}
	must(t, rows.Err())
	return values
}

// offsetSQL returns the SQL for a zone's offset at a Unix time.
func offsetSQL(zone, at string) string {
	return fmt.Sprintf("(epoch(timezone('%s', to_timestamp(%s)))::BIGINT - %[2]s)", zone, at)
}

// namesInDuckDB returns DuckDB's zones, without those that only ICU has. Among these, BST is in Bangladesh.
func namesInDuckDB(t *testing.T, db *sql.DB) (names []string) {
	t.Helper()
	inGo := namesInGo(t)
	for _, name := range column[string](t, db, "SELECT name FROM pg_timezone_names() ORDER BY name") {
		if inGo[name] || (strings.Contains(name, "/") && !strings.HasPrefix(name, "SystemV/")) {
			names = append(names, name)
		}
	}
	return names
}

// namesInGo returns the zones of Go 1.26, which earlier releases accepted. The list is that of lib/time/zoneinfo.zip,
// a file that some packages of Go omit.
func namesInGo(t *testing.T) map[string]bool {
	t.Helper()
	list, err := os.ReadFile("testdata/go-names.txt")
	must(t, err)
	names := map[string]bool{}
	for name := range strings.FieldsSeq(string(list)) {
		names[name] = true
	}
	return names
}

func yearStart(year int) int64 { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC).Unix() }

// boundaries returns the times in some years at which a location may change.
func boundaries(location *time.Location, from, to int) (times []int64) {
	for at := time.Unix(yearStart(from), 0).In(location); ; {
		_, end := at.ZoneBounds()
		if end.IsZero() || end.Year() >= to {
			return times
		}
		if !end.After(at) { // see calendar.NewZone
			end = at.Add(24 * time.Hour)
		}
		at, times = end, append(times, end.Unix())
	}
}

// TestZonesEqualDuckDB compares each zone around its transitions, and at times between which DuckDB could have others.
func TestZonesEqualDuckDB(t *testing.T) {
	tier.Slow(t)
	db, err := sql.Open("duckdb", "?threads=1")
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	names := namesInDuckDB(t, db)
	if *rewrite {
		generate(t, db, names)
		return
	}
	if len(names) != len(definitions()) || len(names) < 500 {
		t.Errorf("DuckDB has %d zones, and zones.txt %d; run this test with -rewrite", len(names), len(definitions()))
	}
	const day = 24 * 3600
	for _, name := range names {
		location, err := Load(name)
		must(t, err)
		var times []int64
		for _, at := range append(boundaries(location, 1800, 2040), boundaries(location, 2399, 2401)...) {
			times = append(times, at-1, at)
		}
		for at := yearStart(1900); at < yearStart(2100); at += 170 * day {
			times = append(times, at)
		}
		for at := yearStart(2020); at < yearStart(2035); at += 20 * day {
			times = append(times, at)
		}
		list := strings.ReplaceAll(fmt.Sprint(times), " ", ",")
		offsets := column[int](t, db, "SELECT "+offsetSQL(name, "s")+" FROM unnest('"+list+"'::BIGINT[]) times(s)")
		for i, at := range times {
			local := time.Unix(at, 0).In(location)
			if _, offset := local.Zone(); offset != offsets[i] {
				t.Errorf("%s at %v: DuckDB has the offset %d; run this test with -rewrite", name, local, offsets[i])
				break
			}
		}
	}
}

func TestNamesKeepWorking(t *testing.T) {
	for name := range namesInGo(t) {
		if location, err := Load(name); err != nil || location.String() != name {
			t.Errorf("%s: %v, %v", name, location, err)
		}
	}
	for _, name := range []string{"BST", "IST", "Europe/Nowhere", "#", "SystemV/EST5"} {
		if _, err := Load(name); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

// TestAbbreviations matters to imports, whose times may have them.
func TestAbbreviations(t *testing.T) {
	f := func(name, date, want string) {
		t.Helper()
		location, err := Load(name)
		must(t, err)
		at, err := time.Parse(time.DateOnly, date)
		must(t, err)
		if got := at.In(location).Format("MST -07:00"); got != want {
			t.Errorf("%s on %s: %s, want %s", name, date, got, want)
		}
	}
	f("Europe/Rome", "1985-01-01", "CET +01:00")
	f("posix/Europe/Rome", "2026-07-01", "CEST +02:00")
	f("Europe/Dublin", "2026-07-01", "IST +01:00")
	f("Australia/Sydney", "2026-01-01", "AEDT +11:00")
	f("America/Winnipeg", "2026-01-01", "CST -06:00")
	f("America/Winnipeg", "2027-01-01", "EST -05:00")
	f("America/Havana", "2026-12-01", "CDT -04:00")
	f("MET", "2026-07-01", "MEST +02:00")
	f("America/Vancouver", "2026-07-01", "PDT -07:00")
	f("America/Vancouver", "2026-12-02", "MST -07:00")
	f("America/Edmonton", "2027-07-01", "CST -06:00")
}
