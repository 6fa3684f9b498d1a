package commands

import (
	"testing"
)

func TestSQLForSpreadsheets(t *testing.T) {
	f := &fake{t: t, results: map[string]string{}}
	for result, want := range map[string]string{
		"=a,b\n=1+1,-1.5e-07\n+4930,-1+1\n\"@a,b\",\n": "'=a,b\n'=1+1,-1.5e-07\n'+4930,'-1+1\n\"'@a,b\",\n",
		"nullable\n\n\"=a\n\nb\"\n\n\nc\n\n":           "nullable\n\n\"'=a\n\nb\"\n\n\nc\n\n",
	} {
		f.results["POST /sql"] = result
		if code, got, _ := f.run("sql", "FROM m", "-o", "csv", "--spreadsheet"); code != 0 || got != want {
			t.Errorf("%q with exit code %d, want %q", got, code, want)
		}
	}
	f.expect("sql x --spreadsheet", 2, "without -o csv")
}
