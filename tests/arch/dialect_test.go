package arch

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"
)

// TestExpressionsAreParsedWithTheDialect finds parsers that would not know aggregate().
func TestExpressionsAreParsedWithTheDialect(t *testing.T) {
	for _, p := range listPackages(t) {
		if under(p.rel(), "tests", "adapters/format/dialect") {
			continue
		}
		for _, name := range slices.DeleteFunc(slices.Clone(p.GoFiles), isTestFile) {
			source, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			for line := range bytes.Lines(source) {
				if bytes.Contains(line, []byte("parser.NewParser(")) && !bytes.Contains(line, []byte(").ParseMetric")) {
					t.Errorf("%s calls parser.NewParser; use dialect.NewParser", path.Join(p.rel(), name))
				}
			}
		}
	}
}
