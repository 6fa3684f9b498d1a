package httpapi

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// routeRow matches the rows of docs/prometheus.md about routes, and codeSpan each route in their first cell.
	routeRow = regexp.MustCompile("(?m)^\\| (`/[^|]*) \\| (Works|Differs|Absent) \\|")
	codeSpan = regexp.MustCompile("`([^`]+)`")
	// registration matches a route in Prometheus' source, with its method.
	registration = regexp.MustCompile(`\b(?:r|router)\.(Get|Post|Put|Del)\("([^"]+)"`)
)

// prometheusRoutes returns the methods of each route of the API, and of management, in the source of the Prometheus
// that go.mod requires.
func prometheusRoutes(t *testing.T) map[string][]string {
	t.Helper()
	dir, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}",
		"github.com/prometheus/prometheus").Output()
	if err != nil {
		t.Fatal(err)
	}
	methods := map[string][]string{}
	for file, prefix := range map[string]string{"web/api/v1/api.go": "/api/v1", "web/web.go": ""} {
		source, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(dir)), file))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range registration.FindAllStringSubmatch(string(source), -1) {
			method, path := strings.ToUpper(m[1]), prefix+strings.ReplaceAll(m[2], ":name", "{name}")
			isPage := path == "/" || path == "/graph" || strings.Contains(path, "*")
			if !isPage && method+path != "GET/-/reload" { // that one only responds with 405
				methods[path] = append(methods[path], strings.Replace(method, "DEL", "DELETE", 1))
			}
		}
	}
	if len(methods) < 40 {
		t.Fatalf("found %d routes in Prometheus' source, want all", len(methods))
	}
	return methods
}

// TestCompatibilityTable compares the table in docs/prometheus.md with Prometheus' routes and with the route table.
func TestCompatibilityTable(t *testing.T) {
	page, err := os.ReadFile("../../docs/prometheus.md")
	if err != nil {
		t.Fatal(err)
	}
	ours, theirs := newRig(t, nil).routes, prometheusRoutes(t)
	for _, row := range routeRow.FindAllStringSubmatch(string(page), -1) {
		for _, span := range codeSpan.FindAllStringSubmatch(row[1], -1) {
			path, support := span[1], row[2]
			methods, known := theirs[path]
			delete(theirs, path)
			route, served := ours[path]
			switch {
			case !known:
				t.Errorf("%s is listed twice, or is not a route of Prometheus", path)
			case served == (support == "Absent"):
				t.Errorf("%s is listed as %q, but served=%v", path, support, served)
			case served && slices.ContainsFunc(methods, func(m string) bool { return route.Methods[m].Handler == nil }):
				t.Errorf("%s has the methods %v, and %v in Prometheus", path, sortedKeys(route.Methods), methods)
			}
		}
	}
	if len(theirs) > 0 {
		t.Errorf("the table lacks %v", slices.Sorted(maps.Keys(theirs)))
	}
}
