package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

var repository = map[string]string{
	"tests/support/cases/cases.go": `package cases
		func Run() { rounds() }
		func rounds() { _ = testing.Short() }`,
	"tests/support/plain/plain.go":      `package plain; func Run() {}`,
	"tests/support/plain/plain_test.go": `package plain; func TestOwn() { tier.Slow(t) }`,
	"a/a_test.go": `package a
		import (
			suite "github.com/raftmetrics/raftmetrics/tests/support/cases"
			"github.com/raftmetrics/raftmetrics/tests/support/plain"
		)
		var steps = []func(){(*world).fill}
		func TestQuick() { plain.Run(); _ = tier.IsLong() }
		func TestSkips() { t.Run("part", func() { tier.Slow(t) }) }
		func TestThroughPackage() { suite.Run() }
		func TestThroughTable() { steps[0]() }
		func BenchmarkSeeded() { testseed.Get(b) }`,
	"a/world_test.go": `package a
		func (w *world) fill() { w.draw() }
		func (w *world) draw() { testseed.Get(w.t) }`,
	"b/b_test.go": `package b
		func TestMain() { tier.SlowSuite("TestGuarantee") }
		func TestGuarantee() {}
		func TestAny() {}
		func FuzzAny() {}`,
}

func TestChoosesThroughHelpers(t *testing.T) {
	files := fstest.MapFS{}
	for name, text := range repository {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
	f := func(args, want string) {
		t.Helper()
		arguments, err := choose(strings.Fields(args))
		got := strings.Join(arguments, " ")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("choose %s: %q, want %q", args, got, want)
		}
	}
	f("slow ./a ./b", "-run ^(FuzzAny|TestAny|TestSkips|TestThroughPackage)$ ./a ./b")
	f("random ./a ./b", "-run ^(TestThroughTable)$ ./a")
	f("random ./b", "these directories have no random tests")
}
