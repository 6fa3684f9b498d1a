package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"iter"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const modulePrefix = "github.com/raftmetrics/raftmetrics/"

// finder finds the tests that use one of its markers, such as "testing.Short".
type finder struct {
	markers []string
	// marking says of each package under tests whether its code uses a marker. Any use of such a package counts.
	marking map[string]bool
}

func newFinder(markers []string) *finder {
	// The markers name the functions of these two packages that count.
	marking := map[string]bool{"tests/support/tier": false, "tests/support/testseed": false}
	return &finder{markers: markers, marking: marking}
}

// source is what a package declares. Methods are known by their own names, without their types.
type source struct {
	uses   map[string][]string // the identifiers in each function or variable
	marked map[string]bool     // the functions and variables that use a marker
	tests  []string
	quick  []string // the tests that tier.SlowSuite does not skip
}

// testsIn returns the tests of a package that use a marker. A marker in TestMain applies to all but the quick ones.
func (f *finder) testsIn(directory string) ([]string, error) {
	s, err := f.read(directory, true)
	if err != nil {
		return nil, err
	}
	for hasGrown := true; hasGrown; {
		hasGrown = false
		for name, uses := range s.uses {
			if !s.marked[name] && slices.ContainsFunc(uses, func(used string) bool { return s.marked[used] }) {
				s.marked[name] = true
				hasGrown = true
			}
		}
	}
	if slices.Contains(s.uses["TestMain"], "Short") { // It shortens the quick tests too.
		s.quick = nil
	}
	return slices.DeleteFunc(s.tests, func(name string) bool {
		isMarkedByMain := s.marked["TestMain"] && !slices.Contains(s.quick, name)
		return !s.marked[name] && !isMarkedByMain
	}), nil
}

func (f *finder) read(directory string, withTests bool) (*source, error) {
	paths, err := filepath.Glob(filepath.Join(directory, "*.go"))
	if err != nil {
		return nil, err
	}
	s := &source{uses: map[string][]string{}, marked: map[string]bool{}}
	for _, name := range paths {
		isTestFile := strings.HasSuffix(name, "_test.go")
		if isTestFile && !withTests {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		marking, err := f.markingImports(file)
		if err != nil {
			return nil, err
		}
		for name, node := range declarationsOf(file) {
			s.add(name, node, slices.Concat(f.markers, marking))
			if isTestFile && isTest(name, node) {
				s.tests = append(s.tests, name)
			}
		}
	}
	return s, nil
}

// markingImports returns the names of the imported packages whose code uses a marker.
func (f *finder) markingImports(file *ast.File) (names []string, err error) {
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // The parser has checked it.
		directory := strings.TrimPrefix(imported, modulePrefix)
		if !strings.HasPrefix(directory, "tests/") {
			continue
		}
		if _, isKnown := f.marking[directory]; !isKnown {
			s, err := f.read(directory, false)
			if err != nil {
				return nil, err
			}
			f.marking[directory] = len(s.marked) > 0
		}
		if !f.marking[directory] {
			continue
		}
		if spec.Name != nil {
			names = append(names, spec.Name.Name)
		} else {
			names = append(names, path.Base(directory))
		}
	}
	return names, nil
}

// add notes what a declaration uses. A marker is a function with its package, or a whole package.
func (s *source) add(name string, declaration ast.Node, markers []string) {
	ast.Inspect(declaration, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.Ident:
			s.uses[name] = append(s.uses[name], node.Name)
		case *ast.BasicLit:
			if name == "TestMain" {
				s.quick = append(s.quick, strings.Trim(node.Value, `"`))
			}
		case *ast.SelectorExpr:
			if from, ok := node.X.(*ast.Ident); ok &&
				(slices.Contains(markers, from.Name) || slices.Contains(markers, from.Name+"."+node.Sel.Name)) {
				s.marked[name] = true
			}
		}
		return true
	})
}

// declarationsOf yields a file's functions, methods, variables and constants with their names.
func declarationsOf(file *ast.File) iter.Seq2[string, ast.Node] {
	return func(yield func(string, ast.Node) bool) {
		for _, declaration := range file.Decls {
			switch declaration := declaration.(type) {
			case *ast.FuncDecl:
				if !yield(declaration.Name.Name, declaration) {
					return
				}
			case *ast.GenDecl:
				for _, spec := range declaration.Specs {
					value, ok := spec.(*ast.ValueSpec)
					for i := 0; ok && i < len(value.Names); i++ {
						if !yield(value.Names[i].Name, value) {
							return
						}
					}
				}
			}
		}
	}
}

// isTest reports whether -run selects a declaration: a test, the seed corpus of a fuzz function, or an example.
func isTest(name string, declaration ast.Node) bool {
	function, ok := declaration.(*ast.FuncDecl)
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return ok && function.Recv == nil && name != "TestMain" &&
		slices.ContainsFunc([]string{"Test", "Fuzz", "Example"}, hasPrefix)
}
