package arch

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const consoleRoot = "adapters/httpapi/console/static/"

// consoleLayers are the console's folders from the bottom up. A subfolder belongs to the layer of its parent.
var consoleLayers = []string{
	"base", "promql", "query", "widgets", "chart", "cluster", "metrics", "dashboards", "alerts", "explore", ".",
}

// moduleImport matches imports and re-exports, also those of types in JSDoc.
var moduleImport = regexp.MustCompile(`\b(?:from|import)[ (]["'](\.[^"']*)["']`)

func TestConsoleImportsPointDown(t *testing.T) {
	layerOf := func(module string) int {
		folder, _, _ := strings.Cut(path.Dir(module), "/")
		return slices.Index(consoleLayers, folder)
	}
	imports := 0
	for _, file := range trackedFiles(t) {
		module, isConsole := strings.CutPrefix(file, consoleRoot)
		if !isConsole || path.Ext(module) != ".js" {
			continue
		}
		if layerOf(module) < 0 {
			t.Errorf("%s is in none of the layers %q", module, consoleLayers)
			continue
		}
		for _, match := range moduleImport.FindAllStringSubmatch(read(t, file), -1) {
			imports++
			if target := path.Join(path.Dir(module), match[1]); layerOf(target) > layerOf(module) {
				t.Errorf("%s imports %s from a higher layer", module, target)
			}
		}
	}
	if imports == 0 {
		t.Errorf("found no imports in %s", consoleRoot)
	}
}
