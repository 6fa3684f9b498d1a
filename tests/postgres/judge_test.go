package postgres

import (
	"encoding/csv"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/pgserver"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

var corpus = flag.String("corpus", "testdata/corpus/*.sql", "the files whose statements TestCorpus compares")

// TestCorpus reads one statement from each line. Commands such as SET may precede it, and " -- $ a | b" gives it
// parameters.
func TestCorpus(t *testing.T) {
	files, err := filepath.Glob(*corpus)
	if len(files) == 0 {
		t.Fatalf("no files match %s: %v", *corpus, err)
	}
	j := newJudge(t)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		for line := range strings.Lines(string(text)) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "--") {
				j.compare(line)
			}
		}
	}
}

func TestGenerated(t *testing.T) {
	seed, generated := testseed.Get(t), testseed.Cases(t, 150)
	j := newJudge(t)
	compare := func(root string, count int) {
		dice := rand.New(rand.NewPCG(seed, 0))
		for seen := map[string]bool{}; len(seen) < count; {
			if line := generate(dice, root); !seen[line] {
				seen[line] = true
				j.compare(line)
			}
		}
	}
	naming := generated / 4
	compare("{statement}", generated-naming)
	compare("{naming}", naming)
}

// judge has the same rows in a node and in PostgreSQL.
type judge struct {
	t              *testing.T
	server         server
	port, postgres *pgconn.PgConn

	verdicts                    map[string]int
	statements, forms, overHTTP int
}

func newJudge(t *testing.T) *judge {
	t.Helper()
	postgres, err := pgconn.Connect(t.Context(), pgserver.Start(t, "jit=off").URL)
	must(t, err)
	s := start(t)
	j := &judge{t: t, server: s, port: s.connect(t, node.Token).PgConn(), postgres: postgres}
	j.verdicts = map[string]int{}
	for _, m := range sampleMetrics() {
		s.write(t, len(m.samples), m.line)
		must(t, postgres.Exec(t.Context(), m.createTable()).Close())
	}
	t.Cleanup(func() {
		_ = postgres.Conn().Close()
		t.Logf("%d statements: %d equal, %d rejected, %d different, %d invalid in PostgreSQL", j.statements,
			j.verdicts["equal"], j.verdicts["rejected"], j.verdicts["different"], j.verdicts["invalid"])
		t.Logf("%d further forms on the port and %d over HTTP; %v of the node's CPU time", j.forms, j.overHTTP,
			s.cpu().Round(time.Second))
	})
	return j
}

func (j *judge) compare(line string) {
	j.statements++
	verdict, why := j.verdict(parseCase(line))
	j.verdicts[verdict]++
	if why != "" {
		j.t.Errorf("%s: %s\n%s", verdict, line, why)
	}
}

// splitsConversion matches a mark between two AT TIME ZONE in a row. Over HTTP they are documented as one conversion, so
// moving half of it makes another statement.
var splitsConversion = regexp.MustCompile(`AT TIME ZONE '[^']*'\)» AT TIME ZONE`)

// groupsByTitle matches a title in GROUP BY that is the name of a column over HTTP, where case does not count.
var groupsByTitle = regexp.MustCompile(`GROUP BY (ROLLUP \()?"(Time|Value|VALUE|Host|Store|Currency)"`)

var (
	localTimeBeforeParameter = regexp.MustCompile(`AT TIME ZONE '\w+/\w+'[^«»]*» < \$\d`)
	endsWithOffset           = regexp.MustCompile(`:\d\d(Z|[+-][\d:]+)$`)
)

// isDocumentedRejection reports whether the node has rejected the comparison of a local time with a parameter that has
// an offset. PostgreSQL ignores that offset in silence.
func isDocumentedRejection(c testCase, err error) bool {
	if err == nil || !strings.Contains(err.Error(), "a local time is compared with a time that has an offset") {
		return false
	}
	return localTimeBeforeParameter.MatchString(c.sql) && slices.ContainsFunc(c.parameters, endsWithOffset.Match)
}

func (j *judge) verdict(c testCase) (verdict, why string) {
	forms := c.forms()
	want, err := j.run(j.postgres, c, forms[0])
	if err != nil {
		return "invalid", err.Error()
	}
	valid := []string{forms[0]}
	for _, form := range forms[1:] { // moving an expression by its text can change the meaning
		if same, err := j.run(j.postgres, c, form); err == nil && same.difference(want) == "" {
			valid = append(valid, form)
			j.forms++
		}
	}
	for i, form := range valid {
		as := strings.Repeat("\nas "+form, min(i, 1))
		got, err := j.run(j.port, c, form)
		if isDocumentedRejection(c, err) {
			return "rejected", ""
		}
		if err != nil {
			return "rejected", err.Error() + as
		}
		if why := got.difference(want); why != "" {
			return "different", why + as
		}
	}
	if splitsConversion.MatchString(c.sql) {
		valid = valid[:min(len(valid), 2)]
	}
	if len(valid) > 1 && c.parameters == nil && !groupsByTitle.MatchString(c.sql) {
		if why := j.differenceOverHTTP(valid); why != "" {
			return "different", why
		}
	}
	return "equal", ""
}

// run returns the result of one form of a case.
func (j *judge) run(conn *pgconn.PgConn, c testCase, sql string) (table, error) {
	if err := conn.Exec(j.t.Context(), "ROLLBACK; RESET ALL; COMMIT;"+c.commands).Close(); err != nil {
		return nil, err
	}
	result := conn.ExecParams(j.t.Context(), sql, c.parameters, nil, nil, nil).Read()
	rows := make(table, len(result.Rows))
	for i, row := range result.Rows {
		for column, text := range row {
			rows[i] = append(rows[i], meaning(text, result.FieldDescriptions[column].DataTypeOID))
		}
	}
	return rows.orderedFor(sql), result.Err
}

var dialectError = regexp.MustCompile(`invalid_statement|metric_not_found`)

// differenceOverHTTP compares forms with the first, unless DuckDB's dialect rejects that.
func (j *judge) differenceOverHTTP(forms []string) string {
	var want table
	for i, form := range forms {
		response, err := j.server.http.Do(j.t.Context(), http.MethodPost, "/sql?format=csv", form,
			"Content-Type", "text/plain")
		must(j.t, err)
		if i == 0 && response.Status != http.StatusOK && dialectError.MatchString(response.Body) {
			return ""
		}
		records, err := csv.NewReader(strings.NewReader(response.Body)).ReadAll()
		if response.Status != http.StatusOK || err != nil {
			return fmt.Sprintf("over HTTP: %.300s %v\nas %s", response.Body, err, form)
		}
		got := csvTable(records[1:]).orderedFor(form)
		if i == 0 {
			want = got
		}
		j.overHTTP++
		if why := got.difference(want); why != "" {
			return "over HTTP: " + why + "\nas " + form
		}
	}
	return ""
}

func TestCatalogHasAllColumns(t *testing.T) {
	j := newJudge(t)
	catalog, err := os.ReadFile("../../adapters/sql/pgdialect/library/catalog.sql")
	must(t, err)
	for _, found := range regexp.MustCompile(`CREATE (?:VIEW|TABLE) ([\w.]+)`).FindAllSubmatch(catalog, -1) {
		columns := func(conn *pgconn.PgConn) (names []string) {
			described, err := conn.Prepare(t.Context(), "", "SELECT * FROM "+string(found[1]), nil)
			must(t, err)
			for _, field := range described.Fields {
				names = append(names, field.Name)
			}
			slices.Sort(names)
			return names
		}
		got, want := columns(j.port), columns(j.postgres)
		if !slices.Equal(got, want) && strings.HasPrefix(j.postgres.ParameterStatus("server_version"), "15.") {
			t.Errorf("%s has the columns %v, want %v", found[1], got, want)
		}
	}
}
