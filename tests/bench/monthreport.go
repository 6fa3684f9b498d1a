package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/month"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// monthReport has what the queries of the shape month took.
type monthReport struct {
	systems []*system
	peer    int // the index of VictoriaMetrics, or -1
	rows    []monthRow
	starts  string // see describeStarts
}

type monthRow struct {
	query month.Query
	costs []queryCost // by system
}

func firstCPU(c queryCost) float64    { return float64(c.first) / milliseconds }
func repeatedCPU(c queryCost) float64 { return float64(c.repeated) / milliseconds }

// print writes a table and a summary for each system but the peer. It returns the wrong results.
func (r monthReport) print(out io.Writer) (err error) {
	for i, s := range r.systems {
		if i != r.peer {
			r.printTable(out, i)
			r.printSummary(out, i)
			r.printPanels(out, i)
		}
		for _, row := range r.rows {
			if wrong := row.costs[i].wrong; wrong != nil {
				err = errors.Join(err, fmt.Errorf("%s of %s is wrong: %w", row.query.Name, s.name, wrong))
			}
		}
	}
	_, _ = fmt.Fprint(out, "\n", r.starts)
	for i, s := range r.systems {
		memory, failed := node.MemoryOf(s.pids...)
		peak := memory.Peak
		var firstRuns time.Duration
		var promQLPeak int64
		for _, row := range r.rows {
			peak = max(peak, row.costs[i].memory)
			if row.query.PromQL {
				firstRuns += row.costs[i].first
				promQLPeak = max(promQLPeak, row.costs[i].memory)
			}
		}
		_, _ = fmt.Fprintf(out, "%s: PromQL took %.2f CPU-seconds for all first runs, and at most %d MiB\n",
			s.name, firstRuns.Seconds(), promQLPeak/mebi)
		_, _ = fmt.Fprintf(out, "%s: %d MiB at most during the queries; after them %d, of which %d anonymous\n",
			s.name, peak/mebi, memory.Resident/mebi, memory.Anon/mebi)
		err = errors.Join(err, failed)
	}
	return err
}

// baseline returns what a system's cost in a row is compared with: the peer's in PromQL, and in SQL its own by
// /aggregate. It returns false if there is none.
func (r monthReport) baseline(row monthRow, system int) (queryCost, bool) {
	if row.query.PromQL && r.peer >= 0 {
		return row.costs[r.peer], row.costs[r.peer].valid()
	}
	for _, other := range r.rows {
		if other.query.Name == row.query.SameAs {
			return other.costs[system], other.costs[system].valid()
		}
	}
	return queryCost{}, false
}

func (r monthReport) printTable(out io.Writer, system int) {
	_, _ = fmt.Fprintf(out, "\n%s; ratios are to VictoriaMetrics, in SQL to /aggregate\n\n", r.systems[system].name)
	_, _ = fmt.Fprintln(out, "| query \t| CPU ms \t| CPU ms of the first run \t| latency, ms \t| MiB \t|")
	_, _ = fmt.Fprintln(out, "|---\t|---\t|---\t|---\t|---\t|")
	for _, row := range r.rows {
		cost := row.costs[system]
		baseline, found := r.baseline(row, system)
		cell := func(figure func(queryCost) float64) string {
			switch {
			case cost.wrong != nil:
				return "WRONG"
			case cost.rejected != "" && found:
				return fmt.Sprintf("rejected (- / %.0f)", figure(baseline))
			case cost.rejected != "":
				return "rejected"
			case found:
				return fmt.Sprintf("**%.2f** (%s / %s)", figure(cost)/figure(baseline), formatFigure(figure(cost)),
					formatFigure(figure(baseline)))
			}
			return formatFigure(figure(cost))
		}
		latency := cell(func(c queryCost) float64 { return float64(c.latency) / milliseconds })
		_, _ = fmt.Fprintf(out, "| %s \t| %s \t| %s \t| %s \t| %d \t|\n",
			row.query.Name, cell(repeatedCPU), cell(firstCPU), latency, cost.memory/mebi)
	}
}

// printSummary writes how many queries in PromQL were rejected, and the median and worst ratio of the others.
func (r monthReport) printSummary(out io.Writer, system int) {
	rows := slices.DeleteFunc(slices.Clone(r.rows), func(row monthRow) bool { return !row.query.PromQL })
	rejected := 0
	for _, row := range rows {
		if row.costs[system].rejected != "" {
			rejected++
		}
	}
	_, _ = fmt.Fprintf(out, "\nPromQL: %d of %d rejected\n", rejected, len(rows))
	rows = slices.DeleteFunc(rows, func(row monthRow) bool {
		_, found := r.baseline(row, system)
		return !found || !row.costs[system].valid()
	})
	if len(rows) == 0 {
		return
	}
	summarize := func(title string, figure func(queryCost) float64) {
		ratio := func(row monthRow) float64 { return figure(row.costs[system]) / figure(row.costs[r.peer]) }
		slices.SortFunc(rows, func(a, b monthRow) int { return cmp.Compare(ratio(a), ratio(b)) })
		median, worst := (ratio(rows[(len(rows)-1)/2])+ratio(rows[len(rows)/2]))/2, rows[len(rows)-1]
		_, _ = fmt.Fprintf(out, "%s / VictoriaMetrics', %d queries: median %.2f, worst %.2f (%s)\n",
			title, len(rows), median, ratio(worst), worst.query.Name)
	}
	summarize("CPU time", repeatedCPU)
	summarize("CPU time of the first run", firstCPU)
}

// printPanels writes the median costs of each panel that is run for several selections.
func (r monthReport) printPanels(out io.Writer, system int) {
	var names []string
	rows := map[string][]monthRow{}
	for _, row := range r.rows {
		if name := row.query.Panel; name != "" && row.costs[system].valid() {
			if rows[name] == nil {
				names = append(names, name)
			}
			rows[name] = append(rows[name], row)
		}
	}
	for _, name := range names {
		median := func(of int, figure func(queryCost) float64) float64 {
			var all []float64
			for _, row := range rows[name] {
				all = append(all, figure(row.costs[of]))
			}
			return middle(all)
		}
		pair := func(figure func(queryCost) float64) string {
			own := median(system, figure)
			if r.peer < 0 {
				return formatFigure(own)
			}
			peer := median(r.peer, figure)
			return fmt.Sprintf("%.2f (%s / %s)", own/peer, formatFigure(own), formatFigure(peer))
		}
		_, _ = fmt.Fprintf(out, "%s, median CPU ms: first run %s, later runs %s\n",
			name, pair(firstCPU), pair(repeatedCPU))
	}
}
