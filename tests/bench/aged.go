package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/aged"
	"github.com/raftmetrics/raftmetrics/tests/bench/month"
)

// agedShape names the shape of package aged.
const agedShape = "aged"

// agedTrial is the shape aged. Its systems run one after the other.
type agedTrial struct {
	options
	folder      string
	year, tenth *aged.Data
	expected    map[string]month.Result // by history and query

	rows    []string // in the order of their first figure
	figures figures  // of the version that is being measured
}

// measureAged measures this version, and the other one if there is one, and prints a table in Markdown. A wrong result
// is an error; a rejected query has no figure.
func measureAged(ctx context.Context, o options, folder string, out io.Writer) error {
	span := cmp.Or(o.span, aged.Span)
	if span < aged.ShortestSpan || !slices.Contains([]string{"", "archive", "payloads"}, o.chosen) {
		return fmt.Errorf("the shape aged needs a -span of at least %v, and for -ask archive or payloads",
			aged.ShortestSpan)
	}
	now := time.Now()
	t := &agedTrial{
		options: o, folder: folder, expected: map[string]month.Result{},
		year: aged.New(o.seed, now, span, o.scale), tenth: aged.New(o.seed, now, span/10, o.scale),
	}
	var all []figures
	defer func() { t.print(out, fmt.Sprintf("%.0f days, scale %v", span.Hours()/24, o.scale), all) }()
	binaries := []string{o.binary}
	if t.includes("before") {
		binaries = append(binaries, o.before)
	}
	for _, t.binary = range binaries {
		t.figures = figures{}
		all = append(all, t.figures)
		for _, step := range []struct {
			part, system string
			measure      func(context.Context) error
		}{
			{"payloads", "one", t.measureHistograms},
			{"payloads", "one", t.measureDeltas},
			{"archive", "one", t.measureYear},
			{"archive", "one", t.measureTenth},
			{"archive", "peer", t.measurePeer},
			{"archive", "three", t.measureThree},
		} {
			if cmp.Or(o.chosen, step.part) != step.part || !t.includes(step.system) {
				continue
			}
			if err := step.measure(ctx); err != nil {
				return fmt.Errorf("%s: %w", t.binary, err)
			}
		}
	}
	return nil
}

func (t *agedTrial) includes(system string) bool {
	return slices.ContainsFunc(starters(t.options), func(s starter) bool { return s.name == system })
}

func (t *agedTrial) note(row string, figure float64) {
	if !slices.Contains(t.rows, row) {
		t.rows = append(t.rows, row)
	}
	t.figures[row] = figure
	progress("%s: %s", row, formatFigure(figure))
}

// noteRatio notes the ratio of two rows, if both have a figure.
func (t *agedTrial) noteRatio(row, of, to string) {
	if a, b := t.figures[of], t.figures[to]; a > 0 && b > 0 {
		t.note(row, a/b)
	}
}

func cpuRow(q month.Query, state string) string { return q.Name + ", " + state + ": CPU ms" }

// print prints the rows grouped by their query.
func (t *agedTrial) print(out io.Writer, title string, all []figures) {
	columns := 2 * len(all)
	line := func(cells ...string) { _, _ = fmt.Fprintf(out, "| %s \t|\n", strings.Join(cells[:columns], " \t| ")) }
	line(title, "this version", "before", "ratio")
	line("---", "---", "---", "---")
	subject := func(row string) string { return row[:strings.IndexAny(row, ",:")] }
	slices.SortStableFunc(t.rows, func(a, b string) int { return cmp.Compare(subject(a), subject(b)) })
	for _, row := range t.rows {
		cells := []string{row, unknown, unknown, unknown}
		for i, of := range all {
			if figure, has := of[row]; has {
				cells[1+i] = formatFigure(figure)
			}
		}
		if ours, has := all[0][row]; has && len(all) > 1 && all[1][row] > 0 {
			cells[3] = fmt.Sprintf("%.2g", ours/all[1][row])
		}
		line(cells...)
	}
}
