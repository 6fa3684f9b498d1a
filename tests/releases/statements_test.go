package releases

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/ipc"
)

// httpMark begins a statement for POST /sql.
const httpMark = "sql> "

// TestStatements compares the values, types and aliases of SQL statements with those of the last release, in
// testdata/sql. With -record it writes a recording instead.
func TestStatements(t *testing.T) {
	if *record != "" {
		recordStatements(t, *record)
		return
	}
	recorded, s := load(t, "sql/"+lastRelease(t)+".txt"), startWithTables(t)
	replayed := slices.Clone(recorded)
	for i := range replayed {
		replayed[i].response = s.result(t, replayed[i].request)
		maskGeneratedNames(recorded[i].response)
		maskGeneratedNames(replayed[i].response)
	}
	compareAll(t, recorded, replayed, allowedResults)
}

var (
	// namedColumn matches a column of a result: its name, and its type in Arrow or in PostgreSQL.
	namedColumn = regexp.MustCompile(`(?s)^(.*?) (\w+|decimal\(.*\)|(?:time\w*\[|\w+<).*)$`)
	// stableName matches an alias, and the one generated name that the manual shows.
	stableName = regexp.MustCompile(`^([\pL_][\pL\d_ .]*|count_star\(\))$`)
)

func isGenerated(name string) bool {
	return !stableName.MatchString(name) || name == "true" || name == "false"
}

// maskGeneratedNames replaces the names that DuckDB gives to expressions, on which programs must not rely.
func maskGeneratedNames(a response) {
	body, _ := a.body.(map[string]any)
	columns, _ := body["columns"].([]any)
	for i, column := range columns {
		if parts := namedColumn.FindStringSubmatch(fmt.Sprint(column)); parts != nil && isGenerated(parts[1]) {
			columns[i] = "? " + parts[2]
		}
	}
	rows, _ := body["rows"].([]any)
	for i, row := range rows {
		if text, isJSON := row.(string); isJSON {
			rows[i] = maskKeys(text)
		}
	}
}

// maskKeys is maskGeneratedNames for a row in JSON. It returns other text as it is.
func maskKeys(row string) string {
	decoder := json.NewDecoder(strings.NewReader(row))
	if first, _ := decoder.Token(); first != json.Delim('{') {
		return row
	}
	var members []string
	for decoder.More() {
		var value json.RawMessage
		key, err := decoder.Token()
		if err != nil || decoder.Decode(&value) != nil {
			return row
		}
		if isGenerated(fmt.Sprint(key)) {
			key = "?"
		}
		members = append(members, fmt.Sprintf("%s:%s", key, value))
	}
	return strings.Join(members, ",")
}

func recordStatements(t *testing.T, release string) {
	t.Helper()
	statements, err := os.ReadFile("testdata/sql/statements.sql")
	must(t, err)
	s := startWithTables(t)
	var blocks []string
	for line := range strings.Lines(string(statements)) {
		if strings.HasPrefix(line, "--") {
			continue
		}
		for _, mark := range []string{httpMark, postgresMark} {
			e := exchange{request: mark + strings.TrimSpace(line)}
			e.response = s.result(t, e.request)
			e.response.body = merged(e.response.body, s.result(t, e.request).body)
			blocks = append(blocks, e.String())
		}
	}
	must(t, os.WriteFile("testdata/sql/"+release+".txt", []byte(strings.Join(blocks, "\n")), 0o600))
}

// tables are the metrics that the statements read.
var tables = []struct {
	metrics, series string
	first           string
	step            time.Duration
	samples         int
}{
	{"cpu mem", "host=web-1,zone=a host=web-10,zone=a host=db-1", "2025-10-25T00:00:00Z", time.Hour, 72},
	{"cpu_usage", "host=web-1 host=web-2", "2025-11-27T10:30:00Z", 45 * time.Minute, 3},
	{
		"watts house_kwh seats line_on used_gb celsius meter_kwh kwh price_cents bytes_total call_ms tokens price " +
			"quantity order_eur",
		"device=a,customer=a,line=a,disk=a,room=a,meter=a,port=a,symbol=a,status=failed", "2025-02-28T19:00:00Z",
		7 * time.Hour, 16,
	},
}

func startWithTables(t *testing.T) *server {
	t.Helper()
	var lines []string
	for _, table := range tables {
		first, err := time.Parse(time.RFC3339, table.first)
		must(t, err)
		for metric := range strings.FieldsSeq(table.metrics) {
			for k, tags := range strings.Fields(table.series) {
				for i := range table.samples {
					at := first.Add(time.Duration(i) * table.step).Unix()
					lines = append(lines, fmt.Sprintf("%s,%s value=%d.1 %d", metric, tags, (i*7+k)%73, at))
				}
			}
		}
	}
	s := start(t)
	written, err := s.exec(t.Context(), "POST /write?precision=s\n"+strings.Join(lines, "\n"))
	if err != nil || written.status != http.StatusNoContent {
		t.Fatalf("write: %+v, %v", written, err)
	}
	return s
}

// result returns what programs can rely on in the response to a statement. Rows without an order are sorted.
func (s *server) result(t *testing.T, request string) (a response) {
	t.Helper()
	var err error
	if statement, is := strings.CutPrefix(request, httpMark); is {
		a, err = s.resultOverHTTP(t.Context(), statement)
	} else {
		a, err = s.exec(t.Context(), request)
	}
	if err != nil {
		t.Fatalf("%s: %v", request, err)
	}
	if a.rejected() {
		return response{status: a.status}
	}
	body, _ := a.body.(map[string]any)
	if rows, _ := body["rows"].([]any); !strings.Contains(request, "ORDER BY") {
		slices.SortFunc(rows, func(a, b any) int { return strings.Compare(encode(a), encode(b)) })
	}
	return a
}

// nullableField matches what only some versions of Arrow's library write in the type of a struct.
var nullableField = regexp.MustCompile(`([^,]) nullable`)

// resultOverHTTP returns the columns with their types in Arrow, the rows as the lines of the JSON, and the warnings.
func (s *server) resultOverHTTP(ctx context.Context, statement string) (a response, err error) {
	columns, rows, warnings := []any{}, []any{}, 0
	a.status, err = s.post(ctx, "json", statement, func(r *http.Response) error {
		text, err := io.ReadAll(r.Body)
		for line := range strings.Lines(string(text)) {
			if line = strings.Trim(line, "[],\t\n"); line != "" {
				rows = append(rows, line)
			}
		}
		warnings = len(r.Header.Values("X-RaftMetrics-Warning"))
		return err
	})
	if err != nil || a.status != http.StatusOK {
		return a, err
	}
	a.status, err = s.post(ctx, "arrow", statement, func(r *http.Response) error {
		reader, err := ipc.NewReader(r.Body)
		if err != nil {
			return err
		}
		defer reader.Release()
		for _, field := range reader.Schema().Fields() {
			columns = append(columns, field.Name+" "+nullableField.ReplaceAllString(field.Type.String(), "$1"))
		}
		_, err = io.Copy(io.Discard, r.Body)
		return err
	})
	a.body = map[string]any{"columns": columns, "rows": rows, "warnings": strconv.Itoa(warnings)}
	return a, err
}

// post sends a statement, and passes a successful response to read.
func (s *server) post(ctx context.Context, format, statement string, read func(*http.Response) error) (int, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url+"/sql?format="+format,
		strings.NewReader(statement))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Authorization", "Bearer "+s.token)
	resp, err := s.client.Do(req)
	if err != nil {
		return 0, err
	}
	if resp.StatusCode == http.StatusOK {
		err = read(resp)
	}
	return resp.StatusCode, errors.Join(err, resp.Body.Close())
}
