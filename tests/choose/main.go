// Command choose prints arguments for go test: a -run pattern, and the packages that have such tests.
//
//	choose slow DIRECTORY...     the tests that -short skips or shortens
//	choose random DIRECTORY...   the tests that depend on SEED
//
// It reads the tests' sources, so no list has to be kept up to date. It follows calls by name alone, which can choose a
// test too many, but none too few.
package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// kinds has the functions whose use, directly or through helpers, puts a test into each kind.
var kinds = map[string][]string{
	"slow":   {"testing.Short", "tier.Slow", "tier.SlowSuite", "tier.Long", "tier.LongSuite"},
	"random": {"testseed.Get", "testseed.Range"},
}

func main() {
	arguments, err := choose(os.Args[1:])
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "choose:", err)
		os.Exit(1)
	}
	fmt.Println(strings.Join(arguments, " "))
}

func choose(args []string) (arguments []string, err error) {
	if len(args) < 2 || kinds[args[0]] == nil {
		return nil, errors.New("usage: choose slow|random DIRECTORY...; run it in the repository's root")
	}
	finder := newFinder(kinds[args[0]])
	var names, directories []string
	for _, directory := range args[1:] {
		tests, err := finder.testsIn(directory)
		if err != nil {
			return nil, err
		}
		if len(tests) > 0 {
			names = append(names, tests...)
			directories = append(directories, directory)
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("these directories have no %s tests", args[0])
	}
	slices.Sort(names)
	return append([]string{"-run", "^(" + strings.Join(slices.Compact(names), "|") + ")$"}, directories...), nil
}
