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
	"testing"
)

// lockedFS has the functions that change no data directory but the locked one.
const lockedFS = "adapters/datadir/lockedfs"

// changingByPath matches the functions that create, change or remove a file by its path.
var changingByPath = regexp.MustCompile(`^(os\.(Create|OpenFile|OpenRoot|WriteFile|CopyFS)|(syscall|unix)\.Open|` +
	`(os|syscall|unix)\.(Remove|Unlink|Rmdir|Rename|Truncate|Mkdir|Link|Symlink|Chmod|Chown|Chtimes))`)

// TestFilesAreChangedThroughLockedFS exempts only clients and the process of an SQL statement, which lock nothing.
func TestFilesAreChangedThroughLockedFS(t *testing.T) {
	for _, p := range listPackages(t) {
		if under(p.rel(), "tests", lockedFS, "adapters/cli", "adapters/sql/duck") {
			continue
		}
		for _, name := range slices.DeleteFunc(slices.Concat(p.GoFiles, p.CgoFiles, p.IgnoredGoFiles), isTestFile) {
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			for node := range ast.Preorder(file) {
				if s, is := node.(*ast.SelectorExpr); is && changingByPath.MatchString(types.ExprString(s)) {
					t.Errorf("%s uses %s; use %s instead", path.Join(p.rel(), name), types.ExprString(s), lockedFS)
				}
			}
		}
	}
}
