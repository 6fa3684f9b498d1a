package arch

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestDomainNamesNoOptionOrRoute keeps environment variables and HTTP routes out of the domain: adapters name them.
func TestDomainNamesNoOptionOrRoute(t *testing.T) {
	optionOrRoute := regexp.MustCompile(`\b[A-Z]+(_[A-Z]+)+\b|\b(GET|HEAD|PUT|POST|DELETE) /`)
	for _, p := range listPackages(t) {
		if !under(p.rel(), "domain") {
			continue
		}
		for _, name := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			for i, line := range strings.Split(string(source), "\n") {
				line = strings.ReplaceAll(line, `"ALERTS_FOR_STATE"`, "") // That is a metric of Prometheus.
				if found := optionOrRoute.FindString(line); found != "" {
					t.Errorf("%s/%s:%d: the domain names %q; let an adapter do so", p.rel(), name, i+1, found)
				}
			}
		}
	}
}
