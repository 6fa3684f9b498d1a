// Package pushdown finds what the nodes can do for a statement: the samples that it needs (Select), and the SELECTs
// that can read partial aggregates instead (Examine). DESIGN.md has the reasons.
package pushdown

import (
	"cmp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Partials says whether a SELECT has the same result over partial aggregates as over the samples of its metric, and
// which partials it needs. It accepts only what is known to be safe.
type Partials struct {
	Obstacle string         // the first reason why it needs the samples; "" if there is none
	Request  wire.Aggregate // without its Select
	Zones    []string       // time zones used for bucketing

	constants  *Constants
	query      *tree.Node
	table      *Table
	aliases    map[string]bool // of the select list, in lower case
	times      Selection       // exactly those that the bounds in WHERE accept
	merges     []merge         // to be replaced
	aggregates bool            // the SELECT has an aggregate function
}

// Selected returns the samples to aggregate.
func (p *Partials) Selected() Selection { return p.table.Selected.and(p.times) }

// clause determines how names are resolved in a part of a SELECT.
type clause uint8

const (
	columnsFirst clause = iota // a column of the table, or else an alias
	aliasesFirst               // an alias, or else a column of the table
	columnsOnly                // the arguments of an aggregate
)

// Examine examines a SELECT whose FROM clause is a table.
func Examine(query *tree.Node, table *Table, c *Constants) *Partials {
	p := &Partials{constants: c, query: query, table: table, aliases: map[string]bool{}}
	clauses := tree.As[tree.Select](query)
	for _, item := range clauses.Items {
		p.aliases[strings.ToLower(item.Alias())] = true
	}
	if from := tree.As[tree.Table](clauses.From); clauses.Sample != nil || from.Sample != nil || from.At != nil ||
		len(from.ColumnAliases) > 0 || !tree.InMetricSchema(clauses.From) {
		p.reject("the table is sampled, is in another schema, or has its columns renamed")
	}
	p.visit(columnsFirst, clauses.Items...)
	p.visit(columnsFirst, clauses.GroupBy...)
	p.visit(aliasesFirst, clauses.Having)
	p.visit(columnsFirst, clauses.Qualify)
	distinct := p.visitModifiers(query)
	if !p.aggregates && len(query.GroupBy()) == 0 && (!distinct || query.Has(tree.KindWindow)) {
		p.Obstacle = "the SELECT does not aggregate"
	}
	if p.Obstacle == "" { // the rest evaluates constants, which takes time
		p.times = Everything
		p.visitCondition(query.Where())
	}
	return p
}

func (p *Partials) reject(reason string) {
	p.Obstacle = cmp.Or(p.Obstacle, reason)
}

// visitModifiers examines ORDER BY, DISTINCT and LIMIT, and reports whether the SELECT returns each row only once.
func (p *Partials) visitModifiers(query *tree.Node) (distinct bool) {
	for _, modifier := range query.Modifiers() {
		switch clauses := tree.As[tree.Modifier](modifier); modifier.Kind() {
		case tree.KindOrderBy:
			for _, order := range clauses.Orders {
				key := tree.As[tree.Order](order).Key
				switch {
				case key.Kind() == tree.KindColumn:
					p.visitExpression(key, aliasesFirst)
				case !isOrderByAll(key):
					p.visitExpression(key, columnsFirst)
				}
			}
		case tree.KindDistinct:
			distinct = len(clauses.DistinctOn) == 0
			p.visit(columnsFirst, clauses.DistinctOn...)
		default:
			p.visit(columnsFirst, modifier)
		}
	}
	return distinct
}

func isOrderByAll(key *tree.Node) bool {
	star := tree.Peek[tree.Star](key)
	return star.IsColumns && star.Pattern == nil && len(star.Excluded) == 0 && len(star.Replaced) == 0
}

// visitCondition examines a WHERE clause. The nodes apply its comparisons of time and value with constants. These also
// stay in the statement, where every partial satisfies them: see wire.Aggregate.
func (p *Partials) visitCondition(n *tree.Node) {
	kind, left, right := n.Op(), n.Left(), n.Right()
	switch {
	case n == nil:
	case kind == tree.OpAnd:
		for _, condition := range n.Args() {
			p.visitCondition(condition)
		}
	case kind == tree.OpBetween && p.isColumn(tree.As[tree.Between](n).Input, tree.ColumnTime):
		lower, knownLower := p.constants.instant(tree.As[tree.Between](n).Lower)
		upper, knownUpper := p.constants.instant(tree.As[tree.Between](n).Upper)
		// The bounds get a common type, with which a string would keep its nanoseconds.
		if !knownLower || !knownUpper || upper.kind == "TIMESTAMP_NS" && lower.kind == "VARCHAR" {
			p.reject(needsTime)
		}
		p.limitTime(tree.OpGreaterOrEqual, lower)
		p.limitTime(tree.OpLessOrEqual, upper)
	default:
		if p.constants.isStable(left) && mirrored[kind] != "" {
			kind, left, right = mirrored[kind], right, left
		}
		applied := p.compare(left, kind, right)
		if !applied {
			p.visitExpression(n, columnsFirst)
		}
	}
}

// limitTime applies a comparison of the time column.
func (p *Partials) limitTime(comparison tree.Op, with instant) {
	ends := metric.Interval{From: with.ceiling, To: with.floor}
	if comparison == tree.OpGreater || comparison == tree.OpLess {
		ends = metric.Interval{From: with.floor, To: with.ceiling}
	}
	p.times = p.times.and(during(timesWhere(comparison, ends)))
}

// comparisons are those that the nodes can apply to values.
var comparisons = map[tree.Op]aggregate.Comparison{
	tree.OpEqual: aggregate.Equal, tree.OpNotEqual: aggregate.NotEqual,
	tree.OpLess: aggregate.Less, tree.OpLessOrEqual: aggregate.LessOrEqual,
	tree.OpGreater: aggregate.Greater, tree.OpGreaterOrEqual: aggregate.GreaterOrEqual,
}

// compare adds a comparison of time or value to the request, and reports whether that is possible.
func (p *Partials) compare(left *tree.Node, comparison tree.Op, right *tree.Node) bool {
	switch {
	case p.isColumn(left, tree.ColumnTime) && mirrored[comparison] != "":
		at, known := p.constants.instant(right)
		if known {
			p.limitTime(comparison, at)
		}
		return known
	case p.isColumn(left, tree.ColumnValue) && comparisons[comparison] != 0 && p.Request.Comparison == 0:
		number, known := p.constants.number(right)
		if known {
			p.Request.Comparison, p.Request.Constant = comparisons[comparison], number
		}
		return known
	}
	return false
}

// The usual reasons why a SELECT needs the samples.
const (
	needsTime  = "time is used other than in buckets, in bounds, or for the first or last sample"
	needsValue = "value is used other than in count, sum, avg, min, max, or one comparison with a constant"
)

// visit examines the expressions in some clauses, which may be nil.
func (p *Partials) visit(in clause, nodes ...*tree.Node) {
	for _, n := range nodes {
		if n != nil {
			p.visitExpression(n, in)
		}
	}
}

// visitExpression checks that an expression has the same value for all samples of a partial, or merges partials.
func (p *Partials) visitExpression(n *tree.Node, in clause) {
	if b, is := p.asBucket(n); is {
		p.addBucket(b)
		return
	}
	name := strings.ToLower(n.FunctionName())
	switch class := n.Kind(); class {
	case tree.KindColumn:
		p.visitColumn(n, in)
		return
	case tree.KindCast: // the type may have expressions of its own
		p.visit(in, n.Operand())
		return
	case tree.KindFunction, tree.KindWindow:
		switch {
		case !tree.IsPlainCall(n), tree.Opaque[name]:
			p.reject("the function " + name + " needs every sample")
		case class == tree.KindFunction && tree.AggregateFunctions[name]:
			p.visitAggregate(n, name)
			return
		}
	case tree.KindConstant,
		tree.KindComparison,
		tree.KindConjunction,
		tree.KindOperator,
		tree.KindBetween,
		tree.KindCase,
		tree.KindCollate:
	default:
		if n.IsExpression() {
			p.reject("the SELECT has an expression of the kind " + string(class))
			return
		}
	}
	n.Each(func(part *tree.Node) { p.visitExpression(part, in) })
}

func (p *Partials) visitColumn(n *tree.Node, in clause) {
	path := n.Path()
	name := strings.ToLower(path[len(path)-1])
	isAlias := len(path) == 1 && in != columnsOnly && p.aliases[name]
	c, isColumn := p.columnOf(n)
	switch {
	case strings.HasPrefix(name, MeasurePrefix):
		p.reject("the name " + name + " is needed for partials")
	case c.Tag != "":
		p.Request.GroupBy = tree.AppendNew(p.Request.GroupBy, c.Tag)
	case isAlias && (!isColumn || in == aliasesFirst), p.constants.isStable(n):
	case c.Name == tree.ColumnTime:
		p.reject(needsTime)
	case c.Name == tree.ColumnValue:
		p.reject(needsValue)
	case c.Name == metric.EventIDColumn:
		p.reject("the event IDs are used")
	default:
		p.reject(name + " is not a column of the metric")
	}
}

// columnOf returns the column of the metric that an expression refers to.
func (p *Partials) columnOf(n *tree.Node) (tree.Column, bool) {
	name := tree.OwnColumn(n, p.query.From())
	at := slices.IndexFunc(p.table.Columns, func(c tree.Column) bool { return tree.SameName(c.Name, name) })
	return tree.ItemAt(p.table.Columns, at), at >= 0
}

func (p *Partials) isColumn(n *tree.Node, name string) bool {
	c, is := p.columnOf(n)
	return is && c.Name == name
}
