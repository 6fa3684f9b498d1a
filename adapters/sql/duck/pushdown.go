package duck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// pushdown decides whether a SELECT has the same result over partial aggregates as over the samples of its metric, and
// which partials it needs. It accepts only what is known to be safe.
type pushdown struct {
	constants *constants
	columns   []column        // of the metric
	from      node            // the metric in the FROM clause
	table     string          // the name or alias of the metric in the SELECT
	aliases   map[string]bool // of the select list, in lower case

	request    wire.Aggregate // without its Select
	times      selection      // exactly those that the bounds in WHERE accept
	merges     []merge        // to be replaced
	zones      []string       // time zones used for bucketing
	aggregates bool           // the SELECT has an aggregate function
	obstacle   string         // the first reason why it needs the samples; "" if there is none
}

// clause determines how names are resolved in a part of a SELECT.
type clause uint8

const (
	columnsFirst clause = iota // a column of the table, or else an alias
	aliasesFirst               // an alias, or else a column of the table
	columnsOnly                // the arguments of an aggregate
)

// planPushdown examines a SELECT whose FROM clause is a metric with these columns.
func planPushdown(query node, columns []column, c *constants) *pushdown {
	from := query.child(keyFromTable)
	p := &pushdown{constants: c, columns: columns, from: from, table: from.text(keyAlias), aliases: map[string]bool{}}
	if p.table == "" {
		p.table = from.text(keyTableName)
	}
	for _, item := range nodes(query.list(keySelectList)) {
		p.aliases[strings.ToLower(item.text(keyAlias))] = true
	}
	if query[keySample] != nil || from[keySample] != nil || from["at_clause"] != nil ||
		len(from.list(keyColumnNameAlias)) > 0 || !inMetricSchema(from) {
		p.reject("the table is sampled, is in another schema, or has its columns renamed")
	}
	p.visit(query[keySelectList], columnsFirst)
	p.visit(query[keyGroupExpressions], columnsFirst)
	p.visit(query[keyHaving], aliasesFirst)
	p.visit(query["qualify"], columnsFirst)
	distinct := p.visitModifiers(query)
	if !p.aggregates && len(query.list(keyGroupExpressions)) == 0 && (!distinct || hasWindow(query)) {
		p.obstacle = "the SELECT does not aggregate"
	}
	if p.obstacle == "" { // the rest evaluates constants, which takes time
		p.times = everything
		p.visitCondition(query.child(keyWhereClause))
	}
	return p
}

func (p *pushdown) reject(reason string) {
	if p.obstacle == "" {
		p.obstacle = reason
	}
}

func hasWindow(query node) (found bool) {
	query.walk(func(n node) { found = found || n.text(keyClass) == "WINDOW" })
	return found
}

// visitModifiers examines ORDER BY, DISTINCT and LIMIT, and reports whether the SELECT returns each row only once.
func (p *pushdown) visitModifiers(query node) (distinct bool) {
	for _, modifier := range nodes(query.list(keyModifiers)) {
		switch modifier.text(keyType) {
		case "ORDER_MODIFIER":
			for _, order := range nodes(modifier.list(keyOrders)) {
				key := order.child(keyExpression)
				switch {
				case key.text(keyClass) == typeColumn:
					p.visitExpression(key, aliasesFirst)
				case !isOrderByAll(key):
					p.visitExpression(key, columnsFirst)
				}
			}
		case "DISTINCT_MODIFIER":
			distinct = len(modifier.list(keyDistinctOnTargets)) == 0
			p.visit(modifier[keyDistinctOnTargets], columnsFirst)
		default:
			p.visit(map[string]any(modifier), columnsFirst)
		}
	}
	return distinct
}

func isOrderByAll(key node) bool {
	columns, _ := key[keyColumns].(bool)
	return key.text(keyClass) == "STAR" && columns && key["expr"] == nil &&
		len(key.list("exclude_list")) == 0 && len(key.list("replace_list")) == 0
}

// visitCondition examines a WHERE clause. The nodes apply its comparisons of time and value with constants. These also
// stay in the statement, where every partial satisfies them: see wire.Aggregate.
func (p *pushdown) visitCondition(n node) {
	kind, left, right := n.text(keyType), n.child(keyLeft), n.child(keyRight)
	switch {
	case n == nil:
	case kind == "CONJUNCTION_AND":
		for _, condition := range nodes(n.list(keyChildren)) {
			p.visitCondition(condition)
		}
	case kind == "COMPARE_BETWEEN" && p.isColumn(n.child(keyInput), columnTime):
		lower, knownLower := p.constants.instant(n.child(keyLower))
		upper, knownUpper := p.constants.instant(n.child(keyUpper))
		// The bounds get a common type, with which a string would keep its nanoseconds.
		if !knownLower || !knownUpper || upper.kind == "TIMESTAMP_NS" && lower.kind == "VARCHAR" {
			p.reject(needsTime)
		}
		p.limitTime(compareGreaterOrEqual, lower)
		p.limitTime(compareLessOrEqual, upper)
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
func (p *pushdown) limitTime(comparison string, with instant) {
	ends := metric.Interval{From: with.ceiling, To: with.floor}
	if comparison == compareGreater || comparison == compareLess {
		ends = metric.Interval{From: with.floor, To: with.ceiling}
	}
	p.times = p.times.and(during(timesWhere(comparison, ends)))
}

// comparisons are those that the nodes can apply to values.
var comparisons = map[string]aggregate.Comparison{
	"COMPARE_EQUAL": aggregate.Equal, "COMPARE_NOTEQUAL": aggregate.NotEqual,
	"COMPARE_LESSTHAN": aggregate.Less, "COMPARE_LESSTHANOREQUALTO": aggregate.LessOrEqual,
	"COMPARE_GREATERTHAN": aggregate.Greater, "COMPARE_GREATERTHANOREQUALTO": aggregate.GreaterOrEqual,
}

// compare adds a comparison of time or value to the request, and reports whether that is possible.
func (p *pushdown) compare(left node, comparison string, right node) bool {
	switch {
	case p.isColumn(left, columnTime) && mirrored[comparison] != "":
		at, known := p.constants.instant(right)
		if known {
			p.limitTime(comparison, at)
		}
		return known
	case p.isColumn(left, columnValue) && comparisons[comparison] != 0 && p.request.Comparison == 0:
		number, known := p.constants.number(right)
		if known {
			p.request.Comparison, p.request.Constant = comparisons[comparison], number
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

// visit examines the expressions in a node or a list of nodes.
func (p *pushdown) visit(value any, in clause) {
	eachIn(value, func(n node) { p.visitExpression(n, in) })
}

// visitExpression checks that an expression has the same value for all samples of a partial, or merges partials.
func (p *pushdown) visitExpression(n node, in clause) {
	if b, is := p.asBucket(n); is {
		p.addBucket(b)
		return
	}
	name := strings.ToLower(n.text(keyFunctionName))
	switch class := n.text(keyClass); class {
	case typeColumn:
		p.visitColumn(n, in)
		return
	case "CAST": // the type may have expressions of its own
		p.visit(n[keyChild], in)
		return
	case "FUNCTION", "WINDOW":
		switch {
		case !isPlainCall(n), opaque[name]:
			p.reject("the function " + name + " needs every sample")
		case class == "FUNCTION" && aggregateFunctions[name]:
			p.visitAggregate(n, name)
			return
		}
	case "", "CONSTANT", "COMPARISON", "CONJUNCTION", "OPERATOR", "BETWEEN", "CASE", "COLLATE":
	default:
		p.reject("the SELECT has an expression of the kind " + class)
		return
	}
	for _, part := range slices.Sorted(maps.Keys(n)) {
		p.visit(n[part], in)
	}
}

func (p *pushdown) visitColumn(n node, in clause) {
	path := n.list(keyColumnNames)
	name := strings.ToLower(fmt.Sprint(path[len(path)-1]))
	isAlias := len(path) == 1 && in != columnsOnly && p.aliases[name]
	c, isColumn := p.columnOf(n)
	switch {
	case strings.HasPrefix(name, measurePrefix):
		p.reject("the name " + name + " is needed for partials")
	case c.tag != "":
		p.groupBy(c.tag)
	case isAlias && (!isColumn || in == aliasesFirst), p.constants.isStable(n):
	case c.name == columnTime:
		p.reject(needsTime)
	case c.name == columnValue:
		p.reject(needsValue)
	case c == idColumn:
		p.reject("the event IDs are used")
	default:
		p.reject(name + " is not a column of the metric")
	}
}

func (p *pushdown) groupBy(tag string) {
	if !slices.Contains(p.request.GroupBy, tag) {
		p.request.GroupBy = append(p.request.GroupBy, tag)
	}
}

// columnOf returns the column of the metric that an expression refers to.
func (p *pushdown) columnOf(n node) (column, bool) {
	path := columnPath(n, p.from)
	if len(path) == 2 && sameName(fmt.Sprint(path[0]), p.table) {
		path = path[1:]
	}
	if n.text(keyClass) != typeColumn || len(path) != 1 {
		return column{}, false
	}
	at := slices.IndexFunc(p.columns, func(c column) bool { return sameName(c.name, fmt.Sprint(path[0])) })
	if at < 0 {
		return column{}, false
	}
	return p.columns[at], true
}

func (p *pushdown) isColumn(n node, name string) bool {
	c, is := p.columnOf(n)
	return is && c.name == name
}
