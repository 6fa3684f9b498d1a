package reference

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/tests/support/docpage"
)

var rewrite = flag.Bool("rewrite", false, "write the generated parts of docs/reference")

// checkEntries checks that a page has exactly one entry for each key of generated, and updates its generated text. The
// first group of pattern is an entry's key, and the second is the written part, which follows the generated one.
func checkEntries(t *testing.T, name string, pattern *regexp.Regexp, generated map[string]string) {
	t.Helper()
	page := docpage.Open(t, root+"docs/reference/"+name)
	page.Text = pattern.ReplaceAllStringFunc(page.Text, func(entry string) string {
		match := pattern.FindStringSubmatch(entry)
		key, written := match[1], match[2]
		text := generated[key]
		if text == "" {
			t.Fatalf("%s: %s does not exist, or has two entries", name, key)
		}
		if written == "" {
			t.Fatalf("%s: %s has no remedy, or not the form of the other entries", name, key)
		}
		delete(generated, key)
		return text + written
	})
	for key := range generated {
		t.Errorf("docs/reference/%s lacks an entry for %s", name, key)
	}
	page.Check(*rewrite)
}

func TestHealthReference(t *testing.T) {
	s := parseSource(t, "application", "bootstrap")
	severities := map[string]string{}
	for _, file := range s.files {
		for n := range ast.Preorder(file) {
			code, severity := problemOf(n)
			if text := s.text(file, code); text != "" {
				severities[text] = "### " + text + "\n\n**" + severity + ".** "
			}
		}
	}
	entry := regexp.MustCompile(`(?m)^### (.+)(?:\n\n\*\*\w+\.\*\* ((?:[^#\n].*\n+)+?\*\*Remedy\.\*\* ))?`)
	checkEntries(t, "health.md", entry, severities)
}

// problemOf recognizes a health.Check, an inbound.Problem and a call of Reporter.Raise.
func problemOf(n ast.Node) (code ast.Expr, severity string) {
	switch n := n.(type) {
	case *ast.CallExpr:
		if strings.HasSuffix(nameOf(n.Fun), ".Raise") && len(n.Args) == 2 {
			return n.Args[0], "Warning"
		}
	case *ast.CompositeLit:
		switch fields := fieldsOf(n); {
		case nameOf(fields["Rejects"]) == "true":
			return fields["Code"], "Critical"
		case nameOf(fields["Informational"]) == "true":
			return fields["Code"], "Informational"
		case fields["Find"] != nil, fields["Since"] != nil:
			return fields["Code"], "Warning"
		}
	}
	return nil, ""
}

func TestAlertReference(t *testing.T) {
	content, err := os.ReadFile(root + "deploy/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert, For          string
				Labels, Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(content, &file); err != nil {
		t.Fatal(err)
	}
	variable := regexp.MustCompile(`\{\{ \$(?:labels\.)?(\w+).*?\}\}`)
	entries := map[string]string{}
	for _, group := range file.Groups {
		for _, r := range group.Rules {
			want := "docs/reference/alerts.md#" + strings.ToLower(r.Alert)
			if got := r.Annotations["runbook"]; got != want {
				t.Errorf("%s has the runbook %q, want %q", r.Alert, got, want)
			}
			summary := variable.ReplaceAllString(r.Annotations["summary"], "`<$1>`")
			entries[r.Alert] = fmt.Sprintf("| <a id=%q></a>%s | %s | %s | %s |",
				strings.ToLower(r.Alert), r.Alert, r.Labels["severity"], cmp.Or(r.For, "0m"), summary)
		}
	}
	row := regexp.MustCompile(`(?m)^\| (?:<a .*</a>)?(RaftMetrics\w+)(?:.*\|( [^|\s][^|\n]* \|)$)?`)
	checkEntries(t, "alerts.md", row, entries)
}

func TestErrorReference(t *testing.T) {
	statuses := errorStatuses(t)
	page := docpage.Open(t, root+"docs/reference/errors.md")
	row := regexp.MustCompile("(?m)^\\| `(\\w+)` \\|[^|]*\\|")
	page.Text = row.ReplaceAllStringFunc(page.Text, func(cells string) string {
		code := row.FindStringSubmatch(cells)[1]
		if statuses[code] == nil {
			t.Fatalf("errors.md: %s does not exist, or has two rows", code)
		}
		list := strings.Join(slices.Sorted(maps.Keys(statuses[code])), ", ")
		delete(statuses, code)
		return "| `" + code + "` | " + list + " |"
	})
	page.Check(*rewrite)

	// A new code changes this file, so that its author decides whether it needs a row.
	unlisted := docpage.Open(t, "testdata/unlisted-errors.txt")
	var lines strings.Builder
	for _, code := range slices.Sorted(maps.Keys(statuses)) {
		fmt.Fprintln(&lines, code, strings.Join(slices.Sorted(maps.Keys(statuses[code])), " "))
	}
	unlisted.Text = lines.String()
	unlisted.Check(*rewrite)
}

// errorStatuses returns the set of HTTP statuses of each error code that the server creates.
func errorStatuses(t *testing.T) map[string]map[string]bool {
	t.Helper()
	s := parseSource(t, "domain", "ports", "application", "adapters")
	kinds := map[string]fault.Kind{}
	for n := range ast.Preorder(s.files["domain/fault/fault.go"]) {
		if spec, ok := n.(*ast.ValueSpec); ok && (spec.Values == nil || nameOf(spec.Type) == "Kind") {
			next := fault.Kind(len(kinds)) // iota
			kinds["fault."+spec.Names[0].Name] = next
		}
	}
	statuses := map[string]map[string]bool{}
	for path, file := range s.files {
		if strings.HasPrefix(path, "adapters/cli/") {
			continue
		}
		for n := range ast.Preorder(file) {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				continue
			}
			// The constructors of fault and their wrappers take a kind, then a code, then a message.
			for i := range len(call.Args) - 2 {
				kind, isKind := kinds[nameOf(call.Args[i])]
				code := s.text(file, call.Args[i+1])
				if !isKind || code == "" {
					continue
				}
				if statuses[code] == nil {
					statuses[code] = map[string]bool{}
				}
				statuses[code][strconv.Itoa(response.StatusOf(fault.New(kind, code, "")))] = true
			}
		}
	}
	return statuses
}
