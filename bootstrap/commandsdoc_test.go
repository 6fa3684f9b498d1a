package bootstrap

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// TestCommandsAreDocumented compares the tables in docs/commands.md with --help.
func TestCommandsAreDocumented(t *testing.T) {
	content, err := os.ReadFile(filepath.Join("..", "docs", "commands.md"))
	if err != nil {
		t.Fatal(err)
	}
	documented := map[string][]string{} // the options of each command line
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|(.*?) \\|").
		FindAllStringSubmatch(string(content), -1) {
		documented[strings.ReplaceAll(row[1], `\|`, "|")] = regexp.MustCompile(`--[a-z-]+`).FindAllString(row[2], -1)
	}
	got := map[string]bool{}
	var visit func(parents []string, commands []*cobra.Command)
	visit = func(parents []string, commands []*cobra.Command) {
		for _, c := range commands {
			path := append(slices.Clone(parents), c.Name())
			if c.Runnable() {
				line := strings.Join(append(slices.Clone(parents), c.Use), " ")
				got[line] = true
				checkOptions(t, path, line, documented)
			}
			visit(path, c.Commands())
		}
	}
	visit(nil, clientCommands(os.Getenv, nil))
	for line := range maps.Keys(documented) {
		if !got[line] {
			t.Errorf("docs/commands.md has %q, which is no command", line)
		}
	}
}

// common are options that the document explains once, or leaves to --help.
var common = []string{
	"--help", "--server", "--token", "--ca", "--output", "--config-file", "--port", "--bind-addr", "--auth-token",
	"--metric-spread", "--client-cert", "--client-key",
	"--replication-factor", "--duckdb-memory-limit", "--memtable-memory-limit", "--duckdb-threads", "--node-id",
}

func checkOptions(t *testing.T, path []string, line string, documented map[string][]string) {
	t.Helper()
	options, found := documented[line]
	if !found {
		t.Errorf("docs/commands.md has no command %q", line)
		return
	}
	var help, errs bytes.Buffer
	if code := Run(t.Context(), append(path, "--help"), func(string) string {
		return ""
	}, nil, &help, &errs); code != 0 {
		t.Fatalf("%s --help: %d %s", line, code, errs.String())
	}
	_, flags, _ := strings.Cut(help.String(), "\nFlags:\n")
	var offered []string
	for _, flag := range regexp.MustCompile(`(?m)^ +(?:-\w, )?(--[a-z-]+)`).FindAllStringSubmatch(flags, -1) {
		offered = append(offered, flag[1])
		if !slices.Contains(options, flag[1]) && !slices.Contains(common, flag[1]) {
			t.Errorf("docs/commands.md lacks %s of %q", flag[1], line)
		}
	}
	for _, option := range options {
		if !slices.Contains(offered, option) {
			t.Errorf("docs/commands.md has %s for %q, which --help lacks", option, line)
		}
	}
}
