// Package spelling finds the name that a mistyped one stands for.
package spelling

import "strings"

// Nearest returns the name that differs least from text, ignoring case, or "" if each needs more than typosMax edits.
func Nearest(text string, names []string, typosMax int) (near string) {
	least := typosMax + 1
	for _, name := range names {
		if n := editDistance(strings.ToLower(text), strings.ToLower(name)); n < least {
			near, least = name, n
		}
	}
	return near
}

// Suggest is Nearest with the number of edits that a typo in text may take.
func Suggest(text string, names []string) string { return Nearest(text, names, max(2, len(text)/3)) }

// editDistance counts the insertions, deletions, replacements and swaps of adjacent bytes that turn a into b.
func editDistance(a, b string) int {
	older, previous, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		older, previous, row = previous, row, older
		row[0] = i + 1
		for j := range len(b) {
			change := previous[j]
			if a[i] != b[j] {
				change++
			}
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				change = min(change, older[j-1]+1)
			}
			row[j+1] = min(change, row[j]+1, previous[j+1]+1)
		}
	}
	return row[len(b)]
}
