package config

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var rewriteDocument = flag.Bool("rewrite", false, "write the generated part of docs/configuration.md")

// TestConfigurationIsDocumented compares the tables in docs/configuration.md with the options and limits.
func TestConfigurationIsDocumented(t *testing.T) {
	path := filepath.Join("..", "..", "docs", "configuration.md")
	document, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	const mark = "-rewrite` -->\n"
	written, tables, found := strings.Cut(string(document), mark)
	if !found {
		t.Fatalf("%s has no line that ends with %q", path, mark)
	}
	if want := "\n" + optionTable() + "\n" + limitTable(); tables != want {
		if *rewriteDocument {
			err = os.WriteFile(path, []byte(written+mark+want), 0o600)
		} else {
			t.Errorf("%s is out of date: go test ./bootstrap/config -run TestConfigurationIsDocumented -rewrite", path)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

func optionTable() string {
	table := []string{"| Option | Default | Meaning |", "|---|---|---|"}
	names := regexp.MustCompile(`\b[A-Z]+(_[A-Z]+)+\b`)
	for _, o := range Options() {
		// Defaults that depend on the machine are at the end of the help.
		meaning, standard, _ := strings.Cut(o.Help, "; default: ")
		if o.Default != "" {
			standard = "`" + o.Default + "`"
		}
		meaning = names.ReplaceAllString(strings.ReplaceAll(meaning, "*", `\*`), "`$0`")
		table = append(table, "| `"+o.Name+"` | "+names.ReplaceAllString(standard, "`$0`")+" | "+meaning+" |")
	}
	return strings.Join(table, "\n") + "\n"
}

func limitTable() string {
	table := []string{"## Limits", "", "| Limit | Value | Response beyond it |", "|---|---|---|"}
	for _, l := range Limits() {
		table = append(table, "| "+l.Name+" | "+l.Max+" | "+l.Error+" |")
	}
	return strings.Join(table, "\n") + "\n"
}
