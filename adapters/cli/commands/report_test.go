package commands

import (
	"net/http"
	"strings"
	"testing"
)

func TestMonthlyReport(t *testing.T) {
	f := &fake{t: t, results: map[string]string{"GET /aggregate": `{"windows":[
		{"start":"2025-09-30T22:00:00Z","aggregations":{"sum":123456.78}},
		{"start":"2025-10-31T23:00:00Z","aggregations":{"sum":0.05}}]}`}}
	for flags, want := range map[string]string{
		"-o csv --timezone Europe/Berlin":   "2025-10-01T00:00:00+02:00,123456.78\n2025-11-01T00:00:00+01:00,0.05\n",
		"-o table --timezone Europe/Berlin": "2025-10-01 00:00:00  123456.78\n",
		"-o csv":                            "start,sum\n2025-09-30T22:00:00Z,123456.78\n",

		"-o csv --time-zone Europe/Berlin --spreadsheet":            "\n2025-10-01,123456.78\n2025-11-01,0.05\n",
		"-o csv --timezone Europe/Berlin --spreadsheet --window 1d": "\n2025-10-01,123456.78\n",
		"-o csv --timezone Europe/Berlin --spreadsheet --window 6h": "\n2025-10-01 00:00:00,123456.78\n",
	} {
		code, out, errs := f.run(strings.Fields("query eur --agg sum --window 1mo " + flags)...)
		if code != 0 || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d\n%s%s, want\n%s", flags, code, out, errs, want)
		}
	}
	f.expect("query eur --spreadsheet", 2, "--spreadsheet: is given without -o csv")
}

func TestSQLTablesAreVerbatim(t *testing.T) {
	f := &fake{
		t: t, results: map[string]string{"POST /sql": "id,eur\n007,1234567890123456789.10\n"},
		header: http.Header{"X-Raftmetrics-Warning": {"mixed times"}},
	}
	_, out, errs := f.run("sql", "FROM eur", "-o", "table")
	if !strings.HasSuffix(out, "007  1234567890123456789.10\n") || errs != "mixed times\n" {
		t.Errorf("%s%s, want all digits and the warning", out, errs)
	}
}
