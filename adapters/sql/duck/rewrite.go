package duck

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// rewrite replaces table lists, the SELECTs that can read partial aggregates instead of samples, sums of doubles, and
// time bounds that are slow to compare. It returns the tree of the statement to run, and sets its SQL.
func (r *run) rewrite(original node) (node, error) {
	parsed := original.clone()
	candidates, lists, bounds := r.candidates(parsed), tableLists(parsed), r.zonedBounds(parsed)
	sums := r.lineage.marked(parsed, isSum)
	buckets := parsed.find(func(n node) bool {
		sql, _ := r.withoutCalendar(n)
		return sql != "" && len(candidates) == 0
	})
	if len(candidates)+len(lists)+len(bounds)+len(sums)+len(buckets) == 0 {
		return original, nil
	}
	want, err := r.describe(r.sql) // errors refer to the client's SQL, and precede any work on the nodes
	if err != nil {
		return nil, r.withClientPosition(err, "")
	}
	if err := r.keepNames(parsed, isSum); err != nil {
		return nil, err
	}
	for _, list := range lists {
		if err := r.listTables(parsed, list); err != nil {
			return nil, err
		}
	}
	steps := r.steps
	for _, c := range candidates {
		if err := r.pushDown(c.query, c.plan, c.table); err != nil {
			return nil, err
		}
	}
	for _, call := range sums {
		if !isSum(call) { // pushed down
			continue
		}
		if err := r.compensate(call); err != nil {
			return nil, err
		}
	}
	for _, bound := range bounds {
		if err := r.castToTimestamp(bound); err != nil {
			return nil, err
		}
	}
	if len(buckets) > 0 {
		if err := errors.Join(r.rewriteEach(parsed, r.withoutCalendar), r.defineMacros(parsed)); err != nil {
			return nil, err
		}
	}
	err = r.adopt(parsed, want)
	switch {
	case err == nil:
		return parsed, nil
	case len(lists) > 0:
		return nil, fault.Wrap(err, fault.Invalid, CodeInvalid, "a list of tables cannot be a part of this statement")
	case len(sums) > 0:
		r.warn(warningInexact)
	}
	r.steps = steps
	for _, c := range candidates {
		c.table.obstacle = err.Error()
	}
	return original, nil
}

// candidate is a SELECT that can read partials.
type candidate struct {
	query node
	plan  *pushdown
	table *table
}

// candidates returns the SELECTs of a statement that can read partials, and records why others cannot.
func (r *run) candidates(parsed node) (found []candidate) {
	own := withNames(parsed)
	if parsed.top().child(keyFromTable).text(keyShowType) == "DESCRIBE" { // reads no rows
		return nil
	}
	parsed.walk(func(n node) {
		from := n.child(keyFromTable)
		name := from.text(keyTableName)
		hidden := own[strings.ToLower(name)]
		if n.text(keyType) != typeSelect || !r.isMetric(from) || hidden {
			return
		}
		plan := planPushdown(n, r.tables[name].columns, r.constants)
		if plan.obstacle != "" {
			r.tables[name].obstacle = plan.obstacle
			return
		}
		found = append(found, candidate{query: n, plan: plan, table: r.tables[name]})
	})
	return found
}

// pushDown has the nodes compute the partials of a SELECT and makes it read these, unless they exceed a limit.
func (r *run) pushDown(query node, p *pushdown, t *table) error {
	selected := t.selected.and(p.times)
	var series []wire.Series
	for _, p.request.Select = range selected.reads(t.metric) {
		response, err := r.do(wire.Request{Aggregate: &p.request, BytesMax: r.heldBytesLeft.Load()})
		if err == nil && response.Declined == wire.NoLocalDays && p.request.DaysIn != "" {
			p.request.DaysIn = ""
			return r.pushDown(query, p, t)
		}
		if err != nil || response.Declined != "" {
			t.obstacle = "the partials exceed a limit: " + response.Declined
			return err
		}
		r.hold(response.Series)
		series = append(series, response.Series...)
	}
	partials := heldTable(p.partialColumns(), series)
	function, err := r.register("partials", partials)
	if err != nil {
		return err
	}
	if p.request.DaysIn == "" {
		aligned, err := r.alignedInZones(function, p.request.Window, p.zones)
		if !aligned {
			t.obstacle = "a time zone had an unusual offset"
			return err
		}
	}
	t.partials = partials
	r.steps = append(r.steps, partialsStep(&p.request, selected.describe(t.metric), partials.rows))
	if err := r.nameColumns(nodes(query.list(keySelectList))); err != nil {
		return err
	}
	for _, m := range p.merges {
		if err := r.merge(m); err != nil {
			return err
		}
	}
	unqualifyColumns(query, p.from)
	p.from[keyAlias] = p.table
	return r.readFrom(p.from, function+"()")
}

// partialColumns returns the columns of the table of partials.
func (p *pushdown) partialColumns() []column {
	columns := slices.DeleteFunc(slices.Clone(p.columns), func(c column) bool {
		return c == idColumn || (c.tag != "" && !slices.Contains(p.request.GroupBy, c.tag))
	})
	for i, m := range p.request.Measures {
		c := column{name: measurePrefix + string(m), kind: mapping.TypeDouble, measure: i + 1}
		if m == wire.FirstTime || m == wire.LastTime {
			c.kind = mapping.TypeTimestamp
		}
		columns = append(columns, c)
	}
	return columns
}

// merge replaces an aggregate of samples.
func (r *run) merge(m merge) error {
	replacement, err := r.renderer.parseExpression(m.sql)
	if err != nil {
		return err
	}
	var calls []node
	replacement.walk(func(n node) {
		if aggregateFunctions[n.text(keyFunctionName)] {
			calls = append(calls, n)
		}
	})
	for _, call := range calls {
		call[keyFilter] = clone(m.call[keyFilter])
	}
	m.call.replaceWith(replacement)
	return nil
}

// readFrom replaces an item of a FROM clause by sql.
func (r *run) readFrom(item node, sql string) error {
	parsed, err := r.renderer.template("FROM " + sql)
	if err != nil {
		return err
	}
	item.replaceWith(parsed.top().child(keyFromTable))
	return nil
}

var errColumnsChanged = errors.New("the rewritten statement has other columns")

// adopt makes a rewritten statement the one that runs, if its result has the columns that the client expects.
func (r *run) adopt(parsed node, want []column) error {
	rendered, err := r.renderer.statement(parsed)
	if err != nil {
		return err
	}
	got, err := r.describe(rendered.sql)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(got, want, func(a, b column) bool { return a.kind == b.kind }) {
		return errColumnsChanged
	}
	r.setSQL(rendered, got, want)
	return nil
}

// setSQL sets the statement that runs, and renames its columns from got to want. DuckDB formats some expressions
// differently in names than in SQL.
func (r *run) setSQL(rendered rendering, got, want []column) {
	r.sql, r.positions, r.wrapper = rendered.sql, rendered.positions, ""
	r.rendered = rendered.tree
	if !slices.EqualFunc(got, want, func(a, b column) bool { return a.name == b.name }) {
		names := make([]string, len(want))
		for i := range want {
			names[i] = fmt.Sprintf("#%d AS %s", i+1, quoteName(want[i].name))
		}
		r.wrapper = "SELECT " + strings.Join(names, ", ") + " FROM ("
		r.sql, r.rendered = r.wrapper+r.sql+")", nil
	}
}

// replace makes a changed tree the statement that runs, for changes that it cannot run without. It returns the tree of
// the new SQL.
func (r *run) replace(changed node) (node, error) {
	if err := errors.Join(r.keepWrittenNames(changed), r.defineMacros(changed)); err != nil {
		return nil, err
	}
	rendered, err := r.renderer.statement(changed)
	if err != nil {
		return nil, fault.Wrap(err, fault.Invalid, CodeInvalid,
			"the statement has syntax that cannot be combined with parameters or translated; write it in another way")
	}
	r.setSQL(rendered, nil, nil)
	return r.parseAgain()
}

// parseAgain returns the tree of r.sql, with the positions of the client's statement.
func (r *run) parseAgain() (node, error) {
	if parsed := r.rendered; parsed != nil {
		r.rendered = nil
		return r.withClientPositions(parsed), nil
	}
	return r.parseInPlace(r.sql)
}

// parseInPlace is parseAgain for SQL that has the offsets of r.sql.
func (r *run) parseInPlace(sql string) (node, error) {
	parsed, err := r.db.parse(sql)
	if err != nil {
		return nil, err
	}
	locate(parsed, charactersOf(sql))
	return r.withClientPositions(parsed), nil
}

// withClientPositions maps the positions in the tree of r.sql to the client's statement.
func (r *run) withClientPositions(parsed node) node {
	wrapper := utf8.RuneCountInString(r.wrapper)
	parsed.walk(func(n node) {
		if at, err := strconv.Atoi(n.text(position)); err == nil {
			n[position] = r.positions[strconv.Itoa(at-wrapper)]
		}
	})
	nameTables(parsed)
	return parsed
}
