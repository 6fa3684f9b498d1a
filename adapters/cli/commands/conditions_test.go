package commands

import "testing"

func TestConditions(t *testing.T) {
	f := &fake{t: t, results: map[string]string{}}
	f.results["GET /aggregate"] = `{"aggregations":{"count":1},"warnings":["no series of m has the tag hots"]}`
	f.expect("query m --agg count -o csv --tag a=1 --tag a=2 --tag b!=3 --tag c=~4 --tag value=5", 0, "count\n1",
		"GET /aggregate?agg=count&match.c=4&metric=m&not.b=3&tag.a=1&tag.a=2&tag.value=5")
	f.expect("query m --agg count -o csv --tag a!~1 --where >2 --where valued=3", 0, "count\n1",
		"GET /aggregate?agg=count&metric=m&where=a%21~1&where=value%3E2&where=valued%3D3")
	if _, _, errs := f.run("query", "m", "--agg", "count", "-o", "csv"); errs != "no series of m has the tag hots\n" {
		t.Errorf("the notes are %q, want the warning of the server", errs)
	}
	f.expect("query m --tag status>=500", 2, "status=~5..")
	f.expect("query m --agg count,share --where >1 --tag value<5", 2, "the part goes into --where")
	for _, tag := range []string{"env!=prod", "env=~.*", "env!~prod", "value>5", "env==prod"} {
		f.expect("rm m --yes --tag "+tag, 2, "expected key=value")
		f.expect("rm --yes --tag "+tag, 2, "expected key=value")
	}
}
