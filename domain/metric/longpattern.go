package metric

import (
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// IsLongPattern reports whether a pattern is valid only if most of it is lists of values.
func IsLongPattern(pattern string) bool { return len(pattern) > PatternStatesMax }

// PreparePattern returns a pattern that matches the same strings, or an error that names field if matching would be
// slow. Dashboards expand variables to thousands of values, as in (a.lan|b.lan):9100. Once these are sorted, package
// regexp merges their prefixes into a trie, of which a value visits only one path.
func PreparePattern(field, pattern string) (string, error) {
	if !IsLongPattern(pattern) {
		return pattern, CheckPattern(field, pattern)
	}
	if len(pattern) > PatternBytesMax {
		return "", fault.Field(field, "is a pattern of "+strconv.Itoa(len(pattern))+" bytes",
			"at most "+strconv.Itoa(PatternBytesMax))
	}
	if err := new(PatternBudget).Add(field, pattern); err != nil {
		return "", err
	}
	pattern = sortLists(pattern)
	parsed, err := syntax.Parse(pattern, syntax.Perl|syntax.DotNL)
	if err != nil {
		return "", fault.Field(field, "is not an RE2 pattern", "a pattern such as web-.*")
	}
	if n := activeStatesOf(parsed).total(); n > PatternStatesMax {
		return "", fault.Field(field, "is a pattern with about "+strconv.Itoa(n)+" states at once",
			"at most "+strconv.Itoa(PatternStatesMax)+", besides values separated by |")
	}
	return pattern, nil
}

var (
	dotsAsText   = strings.NewReplacer(".", ",")
	groupsAsText = strings.NewReplacer("(", ",", ")", ",")
)

// sortLists sorts each run of alternatives that have only literals and dots.
func sortLists(pattern string) string {
	parts, first := splitAtBars(pattern), 0
	for i, part := range parts {
		if _, isValue := alternatives(dotsAsText.Replace(part)); isValue && !strings.HasPrefix(part, "(") {
			continue
		}
		slices.Sort(parts[first:i])
		first = i + 1
		if _, err := syntax.Parse(groupsAsText.Replace(part), syntax.Perl); err != nil || strings.Contains(part, `\Q`) {
			return strings.Join(parts, "|") // The next bar may be quoted, or in a character class.
		}
	}
	slices.Sort(parts[first:])
	return strings.Join(parts, "|")
}

// splitAtBars splits a pattern at each | that no backslash escapes.
func splitAtBars(pattern string) (parts []string) {
	start := 0
	for i := 0; i < len(pattern); i++ {
		switch pattern[i] {
		case '\\':
			i++
		case '|':
			parts = append(parts, pattern[start:i])
			start = i + 1
		}
	}
	return append(parts, pattern[start:])
}

// activeStates bounds the states of a part of a pattern that are active at once, wherever in a value it begins.
type activeStates struct {
	byOffset []int // those at a fixed number of characters from its beginning
	others   int
}

func (a activeStates) total() int {
	for _, n := range a.byOffset {
		a.others += n
	}
	return a.others
}

func activeStatesOf(r *syntax.Regexp) (a activeStates) {
	switch r.Op {
	case syntax.OpLiteral, syntax.OpCharClass, syntax.OpAnyChar, syntax.OpEmptyMatch:
		a.byOffset = slices.Repeat([]int{1}, statesOf(r))
	case syntax.OpConcat:
		fixed := true
		for _, sub := range r.Sub {
			next := activeStatesOf(sub)
			if !fixed {
				next = activeStates{others: next.total()}
			}
			a.byOffset = append(a.byOffset, next.byOffset...)
			a.others += next.others
			fixed = fixed && (sub.Op == syntax.OpLiteral || sub.Op == syntax.OpCharClass || sub.Op == syntax.OpAnyChar)
		}
	case syntax.OpAlternate:
		a = activeStatesOfBranches(r.Sub)
	case syntax.OpCapture, syntax.OpQuest, syntax.OpStar, syntax.OpPlus:
		a.others = activeStatesOf(r.Sub[0]).total() + 1
	default:
		a.others = statesOf(r)
	}
	if len(a.byOffset) > PatternStatesMax { // too many anyway; spares the enclosing parts from copying them
		return activeStates{others: a.total()}
	}
	return a
}

// activeStatesOfBranches counts only the largest of the branches that begin with different characters.
func activeStatesOfBranches(branches []*syntax.Regexp) activeStates {
	a := activeStates{byOffset: []int{len(branches)}}
	largest, seen := []int{0}, map[rune]bool{}
	for _, branch := range branches {
		next, head := activeStatesOf(branch), branch
		if head.Op == syntax.OpConcat {
			head = head.Sub[0]
		}
		exclusive := head.Op == syntax.OpLiteral && !seen[head.Rune[0]]
		if exclusive {
			seen[head.Rune[0]] = true
		}
		a.others += next.others
		for i, n := range next.byOffset {
			if i == len(largest) {
				largest = append(largest, 0)
				a.byOffset = append(a.byOffset, 0)
			}
			if exclusive {
				n = max(n-largest[i], 0)
				largest[i] += n
			}
			a.byOffset[i] += n
		}
	}
	return a
}
