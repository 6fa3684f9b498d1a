package hostile

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestSQLReachesNothing sends statements that reach for more than values.
func TestSQLReachesNothing(t *testing.T) {
	_, c := start(t)
	file := filepath.Join(t.TempDir(), "secret.csv")
	if err := os.WriteFile(file, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for text, function := range map[string]string{
		"SELECT * FROM arrow_scan(NULL, NULL, NULL)":                              "arrow_scan",
		"SELECT * FROM query('SELECT 1')":                                         "query",
		"SELECT * FROM json_execute_serialized_sql(json_serialize_sql('FROM x'))": "json_execute_serialized_sql",
		"SELECT * FROM enable_logging()":                                          "enable_logging",
		"SELECT * FROM read_text('" + file + "')":                                 "read_text",
	} {
		a := expect(t, c, http.StatusBadRequest, "POST", "/sql", text, "Content-Type", "application/sql")
		if !strings.Contains(a.Body, "may not use the function "+function+":") {
			t.Errorf("%s: %s, want that %s is rejected", text, a.Body, function)
		}
	}
	expect(t, c, http.StatusNotFound, "POST", "/sql", "FROM '"+file+"'", "Content-Type", "application/sql")
	if a := expect(t, c, http.StatusOK, "POST", "/sql", "SELECT 6 * 7 AS answer", "Content-Type",
		"application/sql"); !strings.Contains(a.Body, `{"answer":42}`) {
		t.Errorf("%s, want 42", a.Body)
	}
}
