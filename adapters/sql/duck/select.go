package duck

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// separateReferences gives each further reference to a metric a table of its own, and so its own selection. It returns
// the tree of the statement to run, and sets its SQL. If that fails, they share the union of their selections.
func (r *run) separateReferences(original node) (node, error) {
	parsed, hidden, seen := original.clone(), withNames(original), map[*table]bool{}
	var repeated []node
	for _, n := range parsed.find(r.isMetric) {
		t := r.tables[n.text(keyTableName)]
		if seen[t] && !hidden[strings.ToLower(t.metric)] && inMetricSchema(n) {
			repeated = append(repeated, n)
		}
		seen[t] = true
	}
	if len(repeated) == 0 {
		return original, nil
	}
	want, err := r.describe(r.sql)
	if err != nil {
		return nil, r.withClientPosition(err, "")
	}
	if err := r.keepNames(parsed, r.isMetric); err != nil {
		return nil, err
	}
	for _, n := range repeated {
		metric := n.text(keyTableName)
		name := fmt.Sprint(metric, " #", len(r.tables))
		if !hidden[strings.ToLower(name)] && r.makeTable(parsed, name, metric) == nil { // or the name is taken
			unqualifyColumns(parsed, n)
			n[keyAlias], n[keyTableName] = aliasOf(n), name
		}
	}
	if adopted := r.adopt(parsed, want) == nil; !adopted {
		return original, nil
	}
	return r.parseAgain()
}

func (r *run) isMetric(n node) bool {
	return n.text(keyType) == typeTable && r.tables[n.text(keyTableName)] != nil
}

// obscuringOptimizers choose how a statement is executed, which hides what it means. statistics_propagation must stay:
// it updates the types of the operators, without which DuckDB cannot serialize some plans.
const obscuringOptimizers = "in_clause,column_lifetime,join_order,build_side_probe_side,top_n_window_elimination," +
	"window_self_join,common_subplan,compressed_materialization,late_materialization"

// selectSamples narrows each table to the samples that r.sql needs. Its plan is the last, so the views then read them.
func (r *run) selectSamples(p *planner, parsed node) error {
	if len(r.tables) == 0 {
		return nil
	}
	hide, restore := r.formatStandIns(parsed)
	if err := r.db.exec(hide + "SET disabled_optimizers = " + quoteString(obscuringOptimizers)); err != nil {
		return err
	}
	// Without a plan all samples are needed. If the statement is invalid, running it reports why.
	plan, errPlan := r.serializePlan(r.sql, "optimize := true, skip_null := true")
	err := cmp.Or(r.db.exec(restore+"RESET disabled_optimizers"),
		r.defineViews(func(t *table) string { return r.callFor(kindSamples, t) }))
	if errors.Is(errPlan, errUnknownShape) {
		return errPlan
	}
	if err != nil || plan == nil {
		return err
	}
	r.streams = !collectsRows(plan)
	if r.zone != zoneUTC {
		p.zoneOffset = zoneOffsetMax
	}
	p.operator(plan)
	p.narrow()
	for _, f := range p.references {
		if s := f.subquery; s != nil && f.lacksLowerBound() && s.lacksLowerBound() { // its samples may begin later
			s.selection = p.search(s.table, s.selection, wire.Aggregate{}, math.MaxInt)
			p.narrow()
		}
	}
	for _, t := range r.tables {
		t.selected = selection{}
	}
	for _, f := range p.references {
		f.table.selected = f.table.selected.or(f.selection)
	}
	return p.failure
}

var streamingOperators = setOf("LOGICAL_GET LOGICAL_PROJECTION LOGICAL_FILTER LOGICAL_LIMIT LOGICAL_UNION")

func collectsRows(op node) bool {
	return !streamingOperators[op.text(keyType)] || slices.ContainsFunc(nodes(op.list(keyChildren)), collectsRows)
}

// prepareScans marks the tables that a rewritten statement scans, and counts their samples unless it only passes them
// on. The counts decide on threads, and which side of a join DuckDB keeps in memory.
func (r *run) prepareScans(parsed node) error {
	for _, n := range parsed.find(r.isMetric) {
		r.tables[n.text(keyTableName)].scanned = true
	}
	for _, name := range slices.Sorted(maps.Keys(r.tables)) {
		t := r.tables[name]
		t.rows = 0
		if !t.scanned || r.streams {
			continue
		}
		for _, read := range t.selected.reads(t.metric) {
			counted, err := r.do(wire.Request{Count: &read})
			if err != nil {
				return err
			}
			t.rows += counted.Count
		}
	}
	return nil
}
