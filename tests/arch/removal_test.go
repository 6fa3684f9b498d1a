package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// removalsDocument has the evidence for every removal.
const removalsDocument = "application/DESIGN.md"

// removing matches the functions and flags that remove, replace or shorten a file, an object or a log.
var removing = regexp.MustCompile(`^(os|lockedfs|syscall|unix)\.(Remove|Unlink|Rmdir|Rename|(T|Ft)runcate|O_TRUNC|` +
	`Create$|WriteFile|Fallocate)|\.(RemoveAll|Rename|RemoveObjects?|DeleteRange)$`)

// removalsIn returns the functions of a file that remove something. It goes by names, and rather reports too many.
func removalsIn(file *ast.File) (functions []string) {
	for _, declaration := range file.Decls {
		name := "var"
		if function, is := declaration.(*ast.FuncDecl); is {
			name = function.Name.Name
		}
		for node := range ast.Preorder(declaration) {
			if isRemoval(node) {
				functions = append(functions, name)
				break
			}
		}
	}
	return functions
}

func isRemoval(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.SelectorExpr:
		return removing.MatchString(types.ExprString(n))
	case *ast.CallExpr:
		text := types.ExprString(n)
		return removingCall.MatchString(text) && !passesRequest.MatchString(text)
	}
	return false
}

var (
	// removingCall matches calls whose names alone are too common, and those of ports.
	removingCall = regexp.MustCompile(`^[\w.()]*\.((Delete|Remove\w*|Destroy|Quarantine)\((ctx,|context\.)|` +
		`(Retire|Discard)\(\)|\w*Quarantined?\(\w)|^[\w.]*\b(f|file|fs|FS|root)\.(Truncate|Remove)\(`)
	// passesRequest matches the calls that pass on a request of a client.
	passesRequest = regexp.MustCompile(`\.(Delete\(ctx, (req|d)\)|Remove(Node|File|Group|Dashboard|Separation)\()`)
)

// TestEveryRemovalIsListed fails when code removes something in a place that the document does not name as
// `package.function`.
func TestEveryRemovalIsListed(t *testing.T) {
	document := read(t, removalsDocument)
	for _, p := range listPackages(t) {
		if under(p.rel(), "tests", lockedFS) { // The callers of lockedfs are listed.
			continue
		}
		for _, name := range slices.DeleteFunc(slices.Concat(p.GoFiles, p.CgoFiles, p.IgnoredGoFiles), isTestFile) {
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			for _, function := range removalsIn(file) {
				if place := "`" + p.Name + "." + function + "`"; !strings.Contains(document, place) {
					t.Errorf("%s in %s removes something; give its evidence in %s",
						place, path.Join(p.rel(), name), removalsDocument)
				}
			}
		}
	}
}

func isTestFile(name string) bool { return strings.HasSuffix(name, "_test.go") }

// TestListedRemovalsExist keeps the functions and tests that the document names current.
func TestListedRemovalsExist(t *testing.T) {
	declaration := regexp.MustCompile(`\nfunc (?:\([^)]*\) )?(\w+)`)
	declared := map[string]bool{}
	for _, p := range listPackages(t) {
		for _, name := range slices.Concat(p.GoFiles, p.CgoFiles, p.IgnoredGoFiles, p.TestGoFiles, p.XTestGoFiles) {
			for _, found := range declaration.FindAllStringSubmatch(read(t, path.Join(p.rel(), name)), -1) {
				declared[found[1]] = true
				declared[p.Name+"."+found[1]] = true
			}
		}
	}
	named := regexp.MustCompile("`(Test\\w+|[a-z]+\\.\\w+)`")
	for _, found := range named.FindAllStringSubmatch(read(t, removalsDocument), -1) {
		if !declared[found[1]] {
			t.Errorf("%s names %s, which does not exist", removalsDocument, found[1])
		}
	}
}

func TestRemovalsAreRecognized(t *testing.T) {
	f := func(statement string, want bool) {
		t.Helper()
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+statement+"}", 0)
		if err != nil || (removalsIn(file) != nil) != want {
			t.Errorf("%s: %v, want a removal: %v", statement, err, want)
		}
	}
	f("os.RemoveAll(path)", true)
	f("retry(os.Remove)", true)
	f("lockedfs.Remove(path)", true)
	f("os.OpenFile(path, os.O_TRUNC, 0)", true)
	f("file.Truncate(0)", true)
	f("s.store.Delete(ctx, name)", true)
	f("keeper.Destroy(ctx, id)", true)
	f("now.Truncate(time.Second)", false)
	f("slices.Delete(list, 0, 1)", false)
}
