package metric

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// RankedMax is how many items of a ranking a shard returns, unless the listing's limit is higher. If there are more
// items, a shard may omit one that others return, whose count is then a lower bound.
const RankedMax = 10_000

// Ranked is an item of a ranking.
type Ranked struct {
	Name  string
	Count int
}

// String returns the form in which listings hold an item: the count, a tab and the name.
func (r Ranked) String() string { return strconv.Itoa(r.Count) + "\t" + r.Name }

// ParseRanked is the inverse of String. A malformed string has the count 0.
func ParseRanked(text string) Ranked {
	count, name, _ := strings.Cut(text, "\t")
	n, _ := strconv.Atoi(count)
	return Ranked{Name: name, Count: n}
}

// IsRanking reports whether the items are Ranked strings, in descending order of count.
func (l Listing) IsRanking() bool { return l.kind >= RankMetrics }

// rank merges rankings of different shards.
func (l Listing) rank(parts [][]string) []string {
	counts := map[string]int{}
	for _, part := range parts {
		for _, text := range part {
			item := ParseRanked(text)
			if l.kind == RankTags { // Shards may share values, so these do not add up.
				counts[item.Name] = max(counts[item.Name], item.Count)
			} else {
				counts[item.Name] += item.Count
			}
		}
	}
	ranked := make([]Ranked, 0, len(counts))
	for name, count := range counts {
		ranked = append(ranked, Ranked{Name: name, Count: count})
	}
	return FormatRanking(ranked, l.ItemsMax())
}

// FormatRanking sorts items by descending count and returns up to most of them as strings.
func FormatRanking(items []Ranked, most int) []string {
	slices.SortFunc(items, func(a, b Ranked) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Name, b.Name))
	})
	formatted := make([]string, min(len(items), most))
	for i := range formatted {
		formatted[i] = items[i].String()
	}
	return formatted
}
