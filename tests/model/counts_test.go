package model

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// figure is a number that an edit reports.
type figure int

const (
	added figure = iota
	present
	replaced
	conflicts
	rejected
	removed // stored samples that were overwritten or deleted; the figures above count rows
	grown   // the change in the number of stored samples
	figures
)

func (f figure) String() string {
	return [...]string{"added", "present", "replaced", "conflicts", "rejected", "removed", "grown"}[f]
}

type counts [figures]int

// bounds is the least and the most that each figure can be.
type bounds struct{ least, most counts }

func (b *bounds) include(n counts) {
	for f := range figures {
		b.least[f] = min(b.least[f], n[f])
		b.most[f] = max(b.most[f], n[f])
	}
}

func (b *bounds) add(other bounds) {
	for f := range figures {
		b.least[f] += other.least[f]
		b.most[f] += other.most[f]
	}
}

// outcome is what an edit has reported.
type outcome struct {
	figures    map[figure]int // only those that the response has
	unknown    int            // rows that are stored, and missing from the figures
	conflicted []cell         // of the conflicts that it names
	atLimit    bool           // it has rejected new series
	closed     bool           // it has rejected changes of closed days
	absent     bool           // it has not found the metric
}

// growth returns the reported change in the number of stored samples.
func (o outcome) growth() (n int, isKnown bool) {
	_, isKnown = o.figures[removed]
	return o.figures[added] + o.figures[replaced] - o.figures[removed], isKnown && o.unknown == 0
}

func (o outcome) check(b bounds) error {
	for f, got := range o.figures {
		least, most := b.least[f]-o.unknown, b.most[f]
		switch {
		case o.unknown > 0 && f == removed:
			least = 0
		case o.unknown > 0 && f == conflicts: // They are looked up later, so others may have caused them.
			most += b.most[added] + b.most[present]
		case o.unknown > 0:
			least -= o.figures[conflicts]
		}
		if got < least || got > most {
			return fmt.Errorf("reports %v %d, want %d to %d", f, got, least, most)
		}
	}
	return nil
}

// parseBatch reads the response to a batch for POST /metrics. Only that of a merge says what became of the rows.
func parseBatch(body string, rows []oracle.Sample, isMerge bool) (o outcome, err error) {
	var r struct {
		Stored, Added, Present, Replaced, Overwritten, Unknown, Conflicts, Rejected int

		Errors []struct {
			Index int
			ID    string
		}
	}
	err = json.Unmarshal([]byte(body), &r)
	if err != nil || r.Stored+r.Conflicts+r.Rejected != len(rows) || (r.Conflicts > 0) != (len(r.Errors) > 0) ||
		(isMerge && r.Stored != r.Added+r.Present+r.Replaced+r.Unknown) {
		return o, fmt.Errorf("the response to %d samples does not add up: %s", len(rows), body)
	}
	for _, e := range r.Errors {
		if e.Index >= len(rows) || e.ID != rows[e.Index].ID {
			return o, fmt.Errorf("sample %d does not have the ID that the response names: %s", e.Index, body)
		}
		o.conflicted = append(o.conflicted, cellOf(rows[e.Index]))
	}
	o.figures = map[figure]int{conflicts: r.Conflicts, rejected: r.Rejected}
	if isMerge {
		o.unknown = r.Unknown
		o.figures[added] = r.Added
		o.figures[present] = r.Present
		o.figures[replaced] = r.Replaced
		o.figures[removed] = r.Overwritten
	}
	return o, nil
}

// parseRejection reads an error that leaves the rest of a batch stored. Without counts, it means that nothing is.
func parseRejection(body string, rows int) (o outcome, isRejection bool) {
	var r struct {
		Error struct {
			Code   string
			Stored int
			Errors []struct{ Reason string }
		}
	}
	err := json.Unmarshal([]byte(body), &r)
	var named int
	for _, e := range r.Error.Errors {
		if e.Reason == "event_conflict" {
			named++
		}
	}
	o = outcome{
		figures: map[figure]int{conflicts: named, rejected: rows - r.Error.Stored - named},
		atLimit: r.Error.Code == "series_limit", closed: r.Error.Code == "timestamp_archived",
	}
	return o, err == nil && (o.atLimit || o.closed)
}

// parseSummary reads the line that the import command prints.
func parseSummary(line string, rows int) (outcome, error) {
	number := func(pattern string) (n int) {
		if match := regexp.MustCompile(pattern).FindStringSubmatch(line); match != nil {
			n, _ = strconv.Atoi(match[1]) // The pattern admits only digits.
		}
		return n
	}
	written, replacements := number(`^stored (\d+)`), number(`; replacing \d+ stored samples? with (\d+)`)
	unknown := number(`; (\d+) may have been stored already`)
	o := outcome{unknown: unknown, figures: map[figure]int{
		added: written - replacements - unknown, present: number(`; (\d+) were stored already`),
		replaced: replacements, removed: number(`; replacing (\d+)`),
		conflicts: number(`; (\d+) in conflict`), rejected: number(`; (\d+) rejected`),
	}}
	total := number(`^stored (?:\d+ of )?(\d+) sample`)
	if strings.Contains(line, "__metadata__") { // A native export has it besides the rows, and it is never deleted.
		o.figures[present] -= total - rows
		total = min(total, rows)
	}
	if total != rows || written+o.figures[present]+o.figures[conflicts]+o.figures[rejected] != rows {
		return o, fmt.Errorf("the summary of %d rows does not add up: %q", rows, line)
	}
	return o, nil
}
