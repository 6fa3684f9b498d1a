package reference

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

const root = "../../"

// source is the parsed production code of some folders.
type source struct {
	files     map[string]*ast.File // by path from the root
	constants map[string]string    // string constants, by package.Name
}

func parseSource(t *testing.T, folders ...string) source {
	t.Helper()
	s := source{files: map[string]*ast.File{}, constants: map[string]string{}}
	for _, folder := range folders {
		err := filepath.WalkDir(root+folder, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			s.files[strings.TrimPrefix(path, root)] = file
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, file := range s.files {
		for n := range ast.Preorder(file) {
			if spec, ok := n.(*ast.ValueSpec); ok {
				for i, value := range spec.Values {
					if text := literal(value); text != "" {
						s.constants[file.Name.Name+"."+spec.Names[i].Name] = text
					}
				}
			}
		}
	}
	return s
}

// text returns the value of a string literal or constant in file, or "" for any other expression.
func (s source) text(file *ast.File, e ast.Expr) string {
	switch e.(type) {
	case *ast.Ident:
		return s.constants[file.Name.Name+"."+nameOf(e)]
	case *ast.SelectorExpr:
		return s.constants[nameOf(e)]
	}
	return literal(e)
}

func literal(e ast.Expr) string {
	if l, ok := e.(*ast.BasicLit); ok && l.Kind == token.STRING {
		return l.Value[1 : len(l.Value)-1]
	}
	return ""
}

// nameOf returns a name such as a or a.b, or "" for any other expression.
func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return nameOf(e.X) + "." + e.Sel.Name
	}
	return ""
}

// fieldsOf returns the keyed elements of a composite literal.
func fieldsOf(l *ast.CompositeLit) map[string]ast.Expr {
	fields := map[string]ast.Expr{}
	for _, e := range l.Elts {
		if pair, ok := e.(*ast.KeyValueExpr); ok {
			fields[nameOf(pair.Key)] = pair.Value
		}
	}
	return fields
}
