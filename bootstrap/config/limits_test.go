package config

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// unlisted are the error codes that have the kind of a limit but belong to no fixed limit on writes or queries, with
// the reason.
var unlisted = map[string]string{
	"rule_slow":               "the interval of the rule's group",
	"record_too_large":        "the stored state of a notification, which no client writes",
	"delta_not_replaced":      "a mistake in a correction",
	"native_histograms":       "a mistake in a query",
	"delta_series":            "a mistake in a query",
	"rule_labels":             "a mistake in a rule",
	"rule_anchored":           "a rule that cannot be backfilled",
	"rule_expression":         "a mistake in a rule",
	"overflow":                "a sum that no number can hold",
	"idempotency_key_applied": "events that a known key does not store again",
	"idempotency_key_reused":  "another body under the same key",
	"idempotency_window_full": "what other clients left behind",
	"session_window_full":     "what other nodes left behind",
	"token_requests":          "a token's line in TOKENS_FILE",
	"token_samples":           "a token's line in TOKENS_FILE",
	"timestamp_expired":       "the retention of the cluster",
	"timestamp_archived":      "the archive of the cluster",
	"timestamp_in_future":     "the option FUTURE_MAX",
	"stale":                   "the freshness that the query names",
	"timeout":                 "administration, which names its own time",
	"too_many_nodes":          "administration",
	"flush_limit":             "administration",
	"past_running":            "administration",
	"backup_running":          "administration",
	"disk_full":               "the disk",
	"memtable_full":           "the option MEMTABLE_MEMORY_LIMIT",
	"query_memory":            "the option DUCKDB_MEMORY_LIMIT",
	"snapshots_kept":          "nodes among themselves",
	"rule_results":            "the field limit of a group of rules",
	"execution":               "a PromQL query that makes no sense, such as two equal series",
}

// TestEveryLimitIsListed searches the source for errors of limits: --help lists their codes.
func TestEveryLimitIsListed(t *testing.T) {
	listed := map[string]bool{}
	for _, l := range Limits() {
		_, code, _ := strings.Cut(l.Error, " ")
		listed[code] = true
	}
	found := 0
	for _, folder := range []string{
		"domain", "application", "adapters/httpapi", "adapters/format", "adapters/promql", "adapters/storage",
	} {
		err := filepath.WalkDir(filepath.Join("..", "..", folder), func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				code, is := guardCode(n)
				if !is {
					return true
				}
				found++
				if _, excused := unlisted[code]; !excused && !listed[code] {
					t.Errorf("%s: --help does not list the limit whose code is %s", name, code)
				}
				return true
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found < 15 {
		t.Errorf("found %d guards, want all of them", found)
	}
}

// guardCode returns the code of a call that creates an error of a kind that limits have.
func guardCode(n ast.Node) (code string, is bool) {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return "", false
	}
	if made, ok := call.Fun.(*ast.SelectorExpr); !ok || !isFault(made, "New", "Newf", "Wrap") {
		return "", false
	}
	for i, arg := range call.Args[:min(3, len(call.Args))] {
		if kind, ok := arg.(*ast.SelectorExpr); ok && isFault(kind, "TooLarge", "Unprocessable", "Exhausted",
			"Timeout") {
			if text, ok := call.Args[i+1].(*ast.BasicLit); ok {
				code, err := strconv.Unquote(text.Value)
				return code, err == nil
			}
		}
	}
	return "", false
}

func isFault(s *ast.SelectorExpr, names ...string) bool {
	pkg, ok := s.X.(*ast.Ident)
	return ok && pkg.Name == "fault" && slices.Contains(names, s.Sel.Name)
}
