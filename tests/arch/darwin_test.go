package arch

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestCodeTypeChecksForMacOS checks all packages with their tests, which make test compiles, as a build for
// darwin/arm64 selects their files. The go command cannot do that on Linux, since cgo would need a C compiler for
// macOS. So C code and the link are not checked.
func TestCodeTypeChecksForMacOS(t *testing.T) {
	if testing.Short() {
		t.Skip("parses a thousand packages")
	}
	args := []string{"list", "-deps", "-test", "-json=Dir,ImportPath,GoFiles,CgoFiles,ImportMap", "./..."}
	list := exec.CommandContext(t.Context(), "go", args...)
	list.Dir = root(t)
	list.Env = append(os.Environ(), "GOOS=darwin", "GOARCH=arm64", "CGO_ENABLED=1")
	var stderr bytes.Buffer
	list.Stderr = &stderr
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &stderr)
	}
	files, checked := token.NewFileSet(), map[string]*types.Package{"unsafe": types.Unsafe}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); { // dependencies come first
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		if checked[p.ImportPath] == nil && !strings.HasSuffix(p.ImportPath, ".test") { // a generated main
			checked[p.ImportPath] = typeCheck(t, files, p, checked)
		}
	}
	if checked[modulePath] == nil || checked["syscall"].Scope().Lookup("Kqueue") == nil {
		t.Fatal("the program was not checked against the system calls of macOS")
	}
	if checked[modulePath+"/tests/cluster ["+modulePath+"/tests/cluster.test]"] == nil {
		t.Fatal("the tests were not checked")
	}
}

// fromC matches the errors about types and constants that C declares, which go/types does not know.
var fromC = regexp.MustCompile(`invalid type|duplicate key unknown`)

// typeCheck reports the errors of a package of this module. Of other packages it only reads the declarations.
func typeCheck(t *testing.T, files *token.FileSet, p goPackage, checked map[string]*types.Package) *types.Package {
	t.Helper()
	var parsed []*ast.File
	for _, name := range slices.Concat(p.GoFiles, p.CgoFiles) {
		file, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		parsed = append(parsed, file)
	}
	config := types.Config{
		Importer:         importer{checked, p.ImportMap},
		Sizes:            types.SizesFor("gc", "arm64"),
		FakeImportC:      true,
		IgnoreFuncBodies: !inModule(p.ImportPath),
		Error: func(err error) {
			if inModule(p.ImportPath) && !fromC.MatchString(err.Error()) {
				t.Error(err)
			}
		},
	}
	path, _, _ := strings.Cut(p.ImportPath, " ")        // without the test that it is compiled for
	result, _ := config.Check(path, files, parsed, nil) // Error has seen each error.
	return result
}

// importer returns packages that are already checked.
type importer struct {
	checked  map[string]*types.Package
	vendored map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	if actual, ok := i.vendored[path]; ok {
		path = actual
	}
	if p := i.checked[path]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("go list did not name %s", path)
}
