package duck_test

import (
	"cmp"
	"maps"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/sql/duck"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// source serves metrics by name and records the requests. It declines to aggregate, and ignores what a scan selects.
// The result of PromQL is the metric that the query names.
type source struct {
	tables       map[string][]wire.Series
	paged        bool // each series is a page
	now          time.Time
	selects      bool // see weekSource
	beforePage   func()
	beforeSearch func()
	hasPartials  bool // of the newest samples

	dialect statement.Dialect
	zone    string // of the session

	read       []wire.Select // without repetitions
	aggregates []wire.Aggregate
	queries    []statement.PromQL
	open       map[int]int // the next page of each scan
	pages      int
	samples    int      // that scans have selected
	described  []string // metrics whose columns were requested
	warnings   []string
}

func (s *source) Do(request wire.Request) (r wire.Response, err error) {
	switch {
	case request.Warnings != nil:
		s.warnings = request.Warnings
	case request.Metrics:
		r.Names = slices.Sorted(maps.Keys(s.tables))
	case request.Count != nil:
		s.record(*request.Count)
		for _, one := range s.tables[request.Count.Metric] {
			r.Count += 100 * int64(rawdata.LenOf(one.Columns)) // so that a few thousand get several threads
		}
	case request.Aggregate != nil && s.hasPartials:
		r.Series = s.partials(request.Aggregate)
	case request.Aggregate != nil:
		s.aggregates, r.Declined = append(s.aggregates, *request.Aggregate), "too_many_cells"
	case request.Newest != nil && s.selects:
		if s.beforeSearch != nil {
			s.beforeSearch()
		}
		r.Trailer = s.newest(request.Newest)
	case request.Newest != nil:
		r.Declined = "too_many_cells"
	case request.PromQL != nil:
		s.queries, r.Series = append(s.queries, *request.PromQL), s.tables[request.PromQL.Text]
	case request.CloseScan != 0:
		delete(s.open, request.CloseScan)
	case request.Page != nil:
		r.Series, r.More = s.page(*request.Page)
	}
	s.described = append(s.described, request.Columns...)
	for _, name := range request.Columns {
		keys := map[string]bool{}
		for _, one := range s.tables[name] {
			for pair := range slices.Chunk(one.Tags, 2) {
				keys[pair[0]] = true
			}
		}
		r.Tables = append(r.Tables, wire.Table{Exists: s.tables[name] != nil, TagKeys: slices.Sorted(maps.Keys(keys))})
	}
	return r, nil
}

func (s *source) record(read wire.Select) {
	if !slices.ContainsFunc(s.read, func(other wire.Select) bool { return reflect.DeepEqual(read, other) }) {
		s.read = append(s.read, read)
	}
}

func (s *source) page(p wire.Page) (series []wire.Series, more bool) {
	s.record(p.Select)
	s.pages++
	if s.beforePage != nil {
		s.beforePage()
	}
	series = s.tables[p.Select.Metric]
	if s.selects {
		series = s.selected(p.Select)
		s.samples += len(series)
	}
	if !s.paged {
		return series, false
	}
	next := s.open[p.Scan]
	s.open[p.Scan]++
	if next+1 == len(series) {
		delete(s.open, p.Scan)
	}
	return series[next : next+1], next+1 < len(series)
}

func everySecond(values ...float64) []rawdata.Column {
	return []rawdata.Column{rawdata.NewRegularColumn(0, 1e6, values)}
}

func newSource() *source {
	return &source{open: map[int]int{}, now: time.Unix(86400, 0), tables: map[string][]wire.Series{
		"cpu": {
			{Tags: []string{"host", "a", "zone", "x"}, Columns: everySecond(1, 2, 3)},
			{Tags: []string{"host", "b"}, Columns: everySecond(4, metric.StaleMarker, 6)},
		},
		"mem":       {{Tags: []string{"host", "a"}, Columns: everySecond(10, 20, 30)}},
		"http.time": {{Tags: []string{"Time", "x", "value", "y"}, Columns: everySecond(7)}},
	}}
}

// databases has a database for each test, so every test also checks that its statements leave nothing behind.
var databases sync.Map

type database struct {
	*duck.Database
	output string
}

func databaseOf(t *testing.T) database {
	t.Helper()
	found, _ := databases.Load(t)
	if db, is := found.(database); is {
		return db
	}
	out := filepath.Join(t.TempDir(), "result")
	db, err := duck.Open(duck.Options{MemoryBytesMax: 128 << 20, Threads: 2, Output: out})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Close)
	databases.Store(t, database{db, out})
	return database{db, out}
}

func run(t *testing.T, s *source, text string, format statement.Format, p ...statement.Parameter) (string, error) {
	t.Helper()
	db := databaseOf(t)
	out := db.output
	_ = os.Remove(out) // of the statement before, if any
	start := wire.Start{Text: text, Format: format, Now: s.now, Parameters: p, Dialect: s.dialect}
	start.Session.Settings = map[string]string{"TimeZone": cmp.Or(s.zone, "UTC")}
	err := db.Run(start, s)
	result, _ := os.ReadFile(out) // missing after an error
	return string(result), err
}

// TestScansReadPages covers pages of all sizes around that of a vector, and one without finite values.
func TestScansReadPages(t *testing.T) {
	paged := func() *source {
		s := newSource()
		s.paged, s.tables["m"] = true, nil
		for _, n := range []int{1, 2047, 2048, 2049, 5000} {
			ones := slices.Repeat([]float64{1}, n)
			s.tables["m"] = append(s.tables["m"], wire.Series{Tags: []string{"k", "v"}, Columns: everySecond(ones...)},
				wire.Series{Columns: everySecond(math.NaN())})
		}
		return s
	}
	s := paged()
	got, err := run(t, s, "SELECT sum(value * 2) AS twice, count(k) AS n FROM m", statement.CSV)
	if want := "twice,n\n22290.0,11145\n"; got != want || err != nil || s.pages != 10 {
		t.Errorf("%s%v in %d pages, want\n%sin 10", got, err, s.pages, want)
	}
	s = paged()
	if _, err = run(t, s, "FROM m LIMIT 1", statement.CSV); err != nil || s.pages > 3 || len(s.open) > 0 {
		t.Errorf("%v after %d pages with %d scans open, want LIMIT to end the scan", err, s.pages, len(s.open))
	}
	s = newSource()
	const recursive = `WITH RECURSIVE r(n) AS (SELECT 0.0::DOUBLE UNION SELECT n + value FROM r, mem WHERE n < 1000)
		SELECT max(n) AS n FROM r`
	if got, err = run(t, s, recursive, statement.CSV); got != "n\n1020.0\n" || err != nil || s.pages != 1 {
		t.Errorf("%s%v in %d pages, want 1020 from a table that is read once", got, err, s.pages)
	}
}

func TestPromQLIsATable(t *testing.T) {
	const day = 86400_000_000
	for _, c := range []struct {
		text, want string
		query      statement.PromQL
	}{
		{
			"FROM promql('mem', '1970-01-01T02:00:00+02:00', now(), '5m') LIMIT 1",
			"time,value,host\n1970-01-01T00:00:00.000000Z,10.0,a\n",
			statement.PromQL{Text: "mem", To: day, Step: 5 * time.Minute},
		},
		{
			"SELECT sum(p.value) AS v FROM promql('mem', today(), now(), 90) p JOIN cpu USING (time, host)",
			"v\n60.0\n",
			statement.PromQL{Text: "mem", From: day, To: day, Step: 90 * time.Second},
		},
		{
			"SELECT max(value) AS v FROM promql('mem', now() - INTERVAL 1 DAY)", "v\n30.0\n",
			statement.PromQL{Text: "mem"},
		},
		{
			"SELECT job, p.pod FROM promql('nothing') p JOIN mem USING (host)", "job,pod\n",
			statement.PromQL{Text: "nothing", From: day, To: day},
		},
	} {
		s := newSource()
		got, err := run(t, s, c.text, statement.CSV)
		if got != c.want || err != nil || !slices.Equal(s.queries, []statement.PromQL{c.query}) {
			t.Errorf("%s\n%s%v after %+v, want\n%safter %+v", c.text, got, err, s.queries, c.want, c.query)
		}
	}
}

// TestOffsetsApplyEverywhere covers strings that become second 1 of 1970, and some that remain strings.
func TestOffsetsApplyEverywhere(t *testing.T) {
	const at, utc = "'1970-01-01T02:00:01+02:00'", "TIMESTAMP '1970-01-01 00:00:01'"
	conditions := []string{
		"date_trunc('second', time) = " + at, "t = " + at, "t IN (" + at + ")",
		"t = greatest(" + at + ", t - INTERVAL 1 DAY)",
		"t = (SELECT max(time) FROM mem GROUP BY time HAVING max(time) = " + at + ")",
		"local_time(t, 'Asia/Tokyo') = local_time(" + at + ", 'Asia/Tokyo')",
		"t = coalesce(NULL::TIMESTAMP, " + at + ")",
		"t = $$1970-01-01T02:00:01+02:00$$", "t = '1970-01-01 2:00:01+02'", "t = '1969/12/31 23:30:01-0030'",
		"t = '1970-01-01 02:00:01 +02'", "t = ('1970-01-01 02:00:01' || '+02:00')::TIMESTAMP",
		"t = " + at + "::TIMESTAMP_S", "t = " + at + "::TIMESTAMP_MS", "t = " + at + "::TIMESTAMP_NS",
		"t = TIMESTAMPTZ " + at,
		"t::TIME = '02:00:01+02'", "t::TIME = " + at, "t = ([" + at + "]::TIMESTAMP[])[1]",
		"date_diff('second', " + at + ", t) = 0",
		"t = " + utc + " AND t::DATE = " + at, "t = strptime(" + at + ", '%Y-%m-%dT%H:%M:%S%z')",
		"t = " + utc + " AND " + at + " LIKE '%+02:00' AND TRY_CAST(host AS TIMESTAMP) IS NULL",
	}
	var selects []string
	for _, condition := range conditions {
		selects = append(selects, "(SELECT sum(value) FROM (SELECT *, time AS t FROM mem) WHERE "+condition+")")
	}
	got, err := run(t, newSource(), "SELECT unnest(["+strings.Join(selects, ", ")+"]) AS v", statement.CSV)
	if err != nil {
		t.Fatal(err)
	}
	for i, value := range strings.Split(got, "\n")[1 : len(conditions)+1] {
		if value != "20.0" {
			t.Errorf("%s: %q, want the sample with the value 20", conditions[i], value)
		}
	}
}
