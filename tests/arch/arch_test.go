// Package arch checks the rules that keep the layers apart and the repository self-contained.
package arch

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
)

const modulePath = "github.com/raftmetrics/raftmetrics"

// goPackage is what `go list -json` reports about a package.
type goPackage struct {
	Dir          string
	ImportPath   string
	Name         string
	Standard     bool
	GoFiles      []string
	CgoFiles     []string
	TestGoFiles  []string
	XTestGoFiles []string
	Imports      []string
	ImportMap    map[string]string

	IgnoredGoFiles []string // of other platforms
}

// rel returns the package's path inside the module, "." for its root.
func (p goPackage) rel() string {
	return relative(p.ImportPath)
}

func relative(importPath string) string {
	if importPath == modulePath {
		return "."
	}
	return strings.TrimPrefix(importPath, modulePath+"/")
}

func inModule(importPath string) bool {
	return importPath == modulePath || strings.HasPrefix(importPath, modulePath+"/")
}

// goList runs the go command once for all tests, since it takes a second to load the module's dependencies.
var goList = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.CommandContext(context.Background(), "go", "list",
		"-json=Dir,ImportPath,Name,Standard,GoFiles,CgoFiles,TestGoFiles,XTestGoFiles,IgnoredGoFiles,Imports", "./...")
	cmd.Dir = filepath.Join("..", "..")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, &stderr)
	}
	return out, nil
})

// listPackages returns every package of the module, as listed by the go command.
func listPackages(t *testing.T) []goPackage {
	t.Helper()
	out, err := goList()
	if err != nil {
		t.Fatal(err)
	}
	var packages []goPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
		var p goPackage
		if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("decode go list: %v", err)
		}
		packages = append(packages, p)
	}
	if len(packages) < 5 {
		t.Fatalf("go list named %d packages, want the whole module", len(packages))
	}
	return packages
}

func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// isStandard recognizes the standard library by its first path element, which has no dot.
func isStandard(importPath string) bool {
	first, _, _ := strings.Cut(importPath, "/")
	return !strings.Contains(first, ".")
}

func under(rel string, folders ...string) bool {
	for _, f := range folders {
		if rel == f || strings.HasPrefix(rel, f+"/") {
			return true
		}
	}
	return false
}

// adapterFamily is the first folder below adapters: siblings inside it may share.
func adapterFamily(rel string) string {
	parts := strings.SplitN(rel, "/", 3)
	if len(parts) < 2 {
		return ""
	}
	return parts[1]
}

// sharedAdapters may be imported by every adapter: tokens, wire and file formats, the PromQL engine, Prometheus'
// configuration file, the calls of DuckDB's C API, the compression of samples, the hiding of secrets, and the functions
// that change files.
var sharedAdapters = []string{
	"adapters/access", "adapters/format", "adapters/promql", "adapters/promconfig", "adapters/storage/duckdb/engine",
	"adapters/storage/chunk", "adapters/secrets", "adapters/admit", lockedFS,
}

// plugins has the kinds of service discovery with large dependencies.
const plugins = "adapters/promconfig/plugins"

// impureForDomain lists the standard library packages with side effects. The domain has no clock and no I/O.
var impureForDomain = []string{
	"os", "io/fs", "net", "syscall", "database", "log", "crypto/rand", "math/rand", "context", "sync",
}

// forbidden explains why package from may not import to; empty when it may. ok is false when no rule
// covers from.
func forbidden(from, to string) (reason string, ok bool) {
	rel := relative(to)
	inside := inModule(to)
	external := !inside && !isStandard(to)
	if inside && under(rel, "tests") && !under(from, "tests") {
		return "production code stays free of test code", true
	}
	if inside && rel == plugins {
		if from != "." {
			return "only main links the plugins, which take long to compile", true
		}
		return "", true
	}
	if rel == "domain/aggregate" && under(from, "domain/calendar", "adapters/access") {
		return "times and windows need only domain/calendar", true
	}
	switch {
	case under(from, "domain"):
		switch {
		case external, inside && !under(rel, "domain"):
			return "domain imports only the standard library and domain", true
		case !inside && under(to, impureForDomain...):
			return "domain has no clock, no I/O and no concurrency", true
		}
	case under(from, "ports"):
		if external || inside && !under(rel, "domain", "ports") {
			return "ports import only domain and ports", true
		}
	case under(from, "application"):
		if external || inside && !under(rel, "domain", "ports", "application") {
			return "application imports only domain and ports", true
		}
	case under(from, "adapters"):
		switch {
		case inside && under(rel, "application"):
			return "adapters reach the application through ports/inbound", true
		case inside && under(rel, "bootstrap"):
			return "wiring points inward", true
		case inside && under(rel, sharedAdapters...):
		case inside && under(rel, "adapters") && adapterFamily(rel) != adapterFamily(from):
			return "an adapter imports only its own family and the shared adapters", true
		}
	case from == ".":
		if inside && rel != "bootstrap" {
			return "main only calls bootstrap", true
		}
	case under(from, "docs"):
		if inside || external {
			return "the manual's programs import only the standard library", true
		}
	case under(from, "bootstrap", "tests"):
	default:
		return "", false
	}
	return "", true
}

func TestDependencyRule(t *testing.T) {
	for _, p := range listPackages(t) {
		if _, ok := forbidden(p.rel(), "fmt"); !ok {
			t.Errorf("%s: no dependency rule covers this package; add one or move it", p.rel())
			continue
		}
		for _, imported := range p.Imports {
			if reason, _ := forbidden(p.rel(), imported); reason != "" {
				t.Errorf("%s imports %s: %s", p.rel(), imported, reason)
			}
		}
	}
}

// TestRuleRejects checks that each rule rejects a violation.
func TestRuleRejects(t *testing.T) {
	m := func(rel string) string { return path.Join(modulePath, rel) }
	for _, c := range []struct {
		from, to string
		rejected bool
	}{
		{"domain/metric", "strings", false},
		{"domain/metric", m("domain/fault"), false},
		{"domain/metric", "os", true},
		{"domain/metric", "github.com/rs/zerolog", true},
		{"domain/metric", m("ports/outbound"), true},
		{"ports/outbound", m("domain/fault"), false},
		{"ports/outbound", m("application/apply"), true},
		{"application/apply", m("application/command"), false},
		{"application/apply", m("adapters/storage/memory"), true},
		{"application/apply", "go.etcd.io/raft/v3", true},
		{"adapters/storage/duckdb", m("adapters/storage/memtable"), false},
		{"adapters/storage/duckdb", m("adapters/raft/raftlog"), true},
		{"adapters/rpc", m("adapters/rpc/link"), false},
		{"adapters/rpc/stream", m("adapters/raft/multiraft"), true},
		{"adapters/scrape", m("adapters/format/appender"), false},
		{"adapters/scrape", m("adapters/promql"), false},
		{"adapters/postgres", m("adapters/access"), false},
		{"adapters/postgres", m("adapters/httpapi/routes"), true},
		{"adapters/httpapi", m("application/ingest"), true},
		{"adapters/httpapi", m("bootstrap"), true},
		{"adapters/httpapi", m("tests/mocks/inboundmock"), true},
		{"bootstrap", m("application/apply"), false},
		{"bootstrap", m("tests/contract"), true},
		{".", m("bootstrap"), false},
		{".", m("adapters/cli"), true},
		{".", m(plugins), false},
		{"bootstrap", m(plugins), true},
	} {
		reason, ok := forbidden(c.from, c.to)
		if !ok || (reason != "") != c.rejected {
			t.Errorf("%s imports %s: reason=%q covered=%v, want rejected=%v", c.from, c.to, reason, ok, c.rejected)
		}
	}
	if _, ok := forbidden("util", "fmt"); ok {
		t.Error("a package without a rule passed")
	}
}

func TestPackageComments(t *testing.T) {
	for _, p := range listPackages(t) {
		want := "Package " + p.Name + " "
		if p.Name == "main" {
			want = "Command " + path.Base(p.ImportPath) + " "
		}
		if !hasPackageComment(t, p, want) {
			t.Errorf("%s: no file opens with a comment that begins %q", p.rel(), want)
		}
	}
}

func hasPackageComment(t *testing.T, p goPackage, want string) bool {
	t.Helper()
	var files []string
	files = append(append(files, p.GoFiles...), p.CgoFiles...)
	files = append(append(files, p.TestGoFiles...), p.XTestGoFiles...)
	for _, name := range files {
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil,
			parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		if f.Doc != nil && strings.HasPrefix(f.Doc.Text(), want) {
			return true
		}
	}
	return false
}

// TestEveryMockIsUsed keeps the lists of the generate directives short: they name only ports that a test mocks.
func TestEveryMockIsUsed(t *testing.T) {
	used := map[string]bool{}
	uses := regexp.MustCompile(`\b((?:in|out)boundmock)\.New(Mock\w+)\(`)
	for _, name := range trackedFiles(t) {
		if !strings.HasSuffix(name, "_test.go") {
			continue
		}
		content, err := os.ReadFile(filepath.Join(root(t), name))
		if err != nil && !os.IsNotExist(err) { // deleted, not yet committed
			t.Fatal(err)
		}
		for _, match := range uses.FindAllSubmatch(content, -1) {
			used[string(match[1])+"."+string(match[2])] = true
		}
	}
	constructor := regexp.MustCompile(`(?m)^func New(Mock\w+)\(`)
	for _, side := range []string{"inbound", "outbound"} {
		content, err := os.ReadFile(filepath.Join(root(t), "tests", "mocks", side+"mock", side+"mock.go"))
		if err != nil {
			t.Fatal(err)
		}
		mocks := constructor.FindAllSubmatch(content, -1)
		if len(mocks) == 0 {
			t.Errorf("no mocks of ports/%s found", side)
		}
		for _, mock := range mocks {
			if !used[side+"mock."+string(mock[1])] {
				t.Errorf(
					"no test uses %s; remove its port from the generate directive in ports/%s/doc.go and run "+
						"make generate", mock[1], side,
				)
			}
		}
	}
}
