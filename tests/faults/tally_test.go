package faults

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
)

var columns = []string{"found", "once", "lasting", "full", "cut", "torn", "flip", "tried", "not reached", "failed"}

// tally counts points by group and column. It is safe for concurrent use.
type tally struct {
	mu struct {
		sync.Mutex
		rows map[string]map[string]int
	}
}

func (t *tally) add(group, column string, points int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.rows == nil {
		t.mu.rows = map[string]map[string]int{}
	}
	if t.mu.rows[group] == nil {
		t.mu.rows[group] = map[string]int{}
	}
	t.mu.rows[group][column] += points
}

// String returns a table with totals.
func (t *tally) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', tabwriter.AlignRight)
	printRow := func(name string, row map[string]int) {
		_, _ = fmt.Fprint(table, name, "\t")
		for _, column := range columns {
			_, _ = fmt.Fprint(table, row[column], "\t")
		}
		_, _ = fmt.Fprintln(table)
	}
	_, _ = fmt.Fprintf(table, "\t%s\t\n", strings.Join(columns, "\t"))
	total := map[string]int{}
	for _, group := range slices.Sorted(maps.Keys(t.mu.rows)) {
		printRow(group, t.mu.rows[group])
		for column, points := range t.mu.rows[group] {
			total[column] += points
		}
	}
	printRow("total", total)
	_ = table.Flush()
	return text.String()
}
