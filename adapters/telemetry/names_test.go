package telemetry

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write testdata/names.txt and docs/reference/metrics.md")

// TestNamesAreStable compares the metrics with testdata/names.txt, which lists the metrics and labels of all releases.
func TestNamesAreStable(t *testing.T) {
	const file = "testdata/names.txt"
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Fields(string(content))
	for _, line := range lines {
		name, labels, _ := strings.Cut(line, ":")
		d, defined := definitions[Metric(name)]
		if !defined {
			t.Errorf("%s is gone: dashboards and alerts use it", name)
			continue
		}
		for label := range strings.FieldsFuncSeq(labels, func(r rune) bool { return r == ',' }) {
			if !slices.Contains(d.labels, label) {
				t.Errorf("%s lacks the label %s: dashboards and alerts use it", name, label)
			}
		}
	}
	if !*rewrite || t.Failed() {
		return
	}
	lines = lines[:0]
	for m, d := range definitions {
		lines = append(lines, string(m)+":"+strings.Join(d.labels, ","))
	}
	slices.Sort(lines)
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}
