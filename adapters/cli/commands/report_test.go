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
		"-o csv --timezone CET --spreadsheet --window-offset 14d":   "\n2025-10-01,123456.78\n",
		"-o csv --timezone CET --spreadsheet --window-offset 6h":    "\n2025-10-01 00:00:00,123456.78\n",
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

func TestCutWindows(t *testing.T) {
	f := &fake{t: t, results: map[string]string{"GET /aggregate": `{"held_share":0.42,
		"windows":[{"start":"2025-10-01T00:00:00Z","aggregations":{"integral":7}},
		{"start":"2025-10-02T00:00:00Z","aggregations":{"integral":3},"partial":true}]}`}}
	const line = "query watts --agg integral --window 1d --fill 0 --hold forever --by room --bottom 2 --since 1mo -o "
	const request = "GET /aggregate?agg=integral&bottom=2&fill=0&from=-1mo&group_by=room&hold=forever&" +
		"metric=watts&window=1d"
	f.results["GET /series"] = `{"tag_keys":["room"]}`
	for form, want := range map[string]string{
		"table": "2025-10-01 00:00:00         7\n      2025-10-02 00:00:00         3  partial\n",
		"csv":   "room,start,integral\n,2025-10-01T00:00:00Z,7\n,2025-10-02T00:00:00Z,3\n",
	} {
		code, out, errs := f.run(strings.Fields(line + form)...)
		if code != 0 || !strings.HasSuffix(out, want) || f.requests[0] != request {
			t.Errorf("%s: exit code %d after %s\n%s%s, want\n%s", form, code, f.requests, out, errs, want)
		}
		if errs != "" {
			t.Errorf("%s: standard error has %q", form, errs)
		}
	}
}
