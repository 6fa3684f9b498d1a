package duck

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pushdown"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// separateReferences gives each further reference to a metric a table of its own, and so its own selection. If that
// fails, they share the union of their selections.
func (ts *tableSet) separateReferences() error {
	parsed, hidden, seen := ts.stmt.Root.Clone(), tree.WithNames(ts.stmt.Root), map[*table]bool{}
	var repeated []*tree.Node
	for _, n := range parsed.Find(ts.isMetric) {
		t := ts.views[n.TableName()]
		if seen[t] && !hidden[strings.ToLower(t.samples.Metric)] && tree.InMetricSchema(n) {
			repeated = append(repeated, n)
		}
		seen[t] = true
	}
	if len(repeated) == 0 {
		return nil
	}
	want, err := ts.resultColumns()
	if err != nil {
		return err
	}
	if err := ts.stmt.KeepNames(parsed, ts.isMetric); err != nil {
		return err
	}
	for _, n := range repeated {
		metric := n.TableName()
		name := fmt.Sprint(metric, " #", len(ts.views))
		if !hidden[strings.ToLower(name)] && ts.makeTable(parsed, name, metric) == nil { // or the name is taken
			tree.UnqualifyColumns(parsed, n)
			n.SetAlias(tree.AliasOf(n))
			tree.As[tree.Table](n).Name = name
		}
	}
	_ = ts.adopt(parsed, want)
	return nil
}

// obscuringOptimizers choose how a statement is executed, which hides what it means. statistics_propagation must stay:
// it updates the types of the operators, without which DuckDB cannot serialize some plans.
const obscuringOptimizers = "in_clause,column_lifetime,join_order,build_side_probe_side,top_n_window_elimination," +
	"window_self_join,common_subplan,compressed_materialization,late_materialization"

// selectSamples narrows each table to the samples that the statement needs. Its plan is the last, so the views then
// read them.
func (ts *tableSet) selectSamples() error {
	if len(ts.views) == 0 {
		return nil
	}
	var hide, restore string
	if ts.postgres != nil {
		hide, restore = ts.postgres.FormatStandIns()
	}
	if err := ts.db.exec(hide + "SET disabled_optimizers = " + tree.QuoteString(obscuringOptimizers)); err != nil {
		return err
	}
	// Without a plan all samples are needed. If the statement is invalid, running it reports why.
	plan, errPlan := ts.planner().Optimized(ts.stmt.SQL())
	err := cmp.Or(ts.db.exec(restore+"RESET disabled_optimizers"),
		ts.defineViews(func(t *table) string { return ts.callFor(kindSamples, t) }))
	if errors.Is(errPlan, tree.ErrUnknownShape) {
		return errPlan
	}
	if err != nil || plan == nil {
		return err
	}
	ts.streams = !collectsRows(plan.Operator)
	ts.searches, err = pushdown.Select(plan, ts.planning())
	return err
}

func (ts *tableSet) planning() pushdown.Planning {
	p := pushdown.Planning{Zone: ts.zone, Now: ts.start.Now}
	for _, t := range ts.views {
		p.Tables = append(p.Tables, &t.samples)
	}
	p.TableOf = func(get *tree.Operator) *pushdown.Table {
		if t := ts.tableOf(get); t.kind == kindSamples {
			return &t.samples
		}
		return nil
	}
	if ts.maySearch {
		p.Search = ts.link.do
	}
	return p
}

var streamingOperators = []tree.OperatorKind{tree.Get, tree.Projection, tree.Filter, tree.Limit, tree.Union}

func collectsRows(op *tree.Operator) bool {
	return !slices.Contains(streamingOperators, op.Kind) || slices.ContainsFunc(op.Children, collectsRows)
}

// prepareScans marks the tables that a rewritten statement scans, and counts their samples unless it only passes them
// on. The counts decide on threads, and which side of a join DuckDB keeps in memory.
func (ts *tableSet) prepareScans() error {
	for _, n := range ts.stmt.Root.Find(ts.isMetric) {
		ts.views[n.TableName()].scanned = true
	}
	for _, name := range slices.Sorted(maps.Keys(ts.views)) {
		t := ts.views[name]
		t.rows = 0
		if !t.scanned || ts.streams {
			continue
		}
		for _, read := range t.reads() {
			counted, err := ts.link.do(wire.Request{Count: &read})
			if err != nil {
				return err
			}
			t.rows += counted.Count
		}
	}
	return nil
}

// Several threads process a statement from this size of its partials and PromQL results, or this number of samples.
const (
	parallelBytesMin = 1 << 20
	parallelRowsMin  = 1 << 18
)

// startWorkers adds threads if the statement has enough rows for them. Each has its own hash tables, and DuckDB spins
// while it waits for them, which costs more than a small statement itself.
func (ts *tableSet) startWorkers() error {
	held := HeldBytesMax(ts.db.options.MemoryBytesMax) - ts.link.heldBytesLeft.Load()
	var scanned int64
	for _, t := range ts.views {
		scanned += t.rows
	}
	if scanned < parallelRowsMin && held < parallelBytesMin {
		return nil
	}
	return ts.db.change("SET threads = "+strconv.Itoa(ts.db.options.Threads), "SET threads = 1")
}
