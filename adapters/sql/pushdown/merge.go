package pushdown

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// MeasurePrefix is the prefix of measure column names.
const MeasurePrefix = "partial_"

// measureColumn finds the measures in an expression of merged.
var measureColumn = regexp.MustCompile(MeasurePrefix + `(\w+)`)

// merged maps aggregates over samples to the expression that has the same value and type over partials. The value of a
// partial is its minimum, so min(value) is unchanged.
var merged = map[string]string{
	"count_star()":         "CAST(coalesce(sum(partial_count), 0) AS BIGINT)",
	"sum(value)":           CompensatedMerge + "(partial_sum, partial_sum_error)",
	"avg(value)":           CompensatedMerge + "(partial_sum, partial_sum_error) / sum(partial_count)",
	"min(value)":           "min(value)",
	"max(value)":           "max(partial_max)",
	"min(time)":            "min(partial_first_time)",
	"max(time)":            "max(partial_last_time)",
	"arg_min(value, time)": "arg_min(partial_first, partial_first_time)",
	"arg_max(value, time)": "arg_max(partial_last, partial_last_time)",
}

// equivalents are other ways to write the keys of merged.
var equivalents = map[string]string{
	"count()":                         "count_star()",
	"count(value)":                    "count_star()",
	"count(time)":                     "count_star()",
	"count(1)":                        "count_star()",
	"first(value ORDER BY time)":      "arg_min(value, time)",
	"last(value ORDER BY time DESC)":  "arg_min(value, time)",
	"last(value ORDER BY time)":       "arg_max(value, time)",
	"first(value ORDER BY time DESC)": "arg_max(value, time)",
}

// idempotent are the aggregates whose result does not depend on how often a row occurs.
var idempotent = tree.SetOf("min max bool_and bool_or")

// merge is an aggregate of samples, and the expression of partials that replaces it.
type merge struct {
	call *tree.Node
	sql  string
}

// visitAggregate examines the call of an aggregate function.
func (p *Partials) visitAggregate(call *tree.Node, name string) {
	p.aggregates = true
	function := tree.As[tree.Function](call)
	p.visit(columnsOnly, function.Filter)
	signature := p.signature(call, name)
	sql := merged[signature]
	switch {
	case sql != "" && !function.Distinct:
		p.merges = append(p.merges, merge{call: call, sql: sql})
		for _, found := range measureColumn.FindAllStringSubmatch(sql, -1) {
			if m := wire.Measure(found[1]); !slices.Contains(p.Request.Measures, m) {
				p.Request.Measures = append(p.Request.Measures, m)
			}
		}
	case function.Distinct || idempotent[name] && len(call.Args()) == 1:
		p.visit(columnsOnly, function.Args...)
		p.visit(columnsOnly, function.OrderBy)
	default:
		p.reject("the nodes do not compute " + signature)
	}
}

// signature formats a call as a key of merged. Arguments other than time, value and 1 are written as an ellipsis.
func (p *Partials) signature(call *tree.Node, name string) string {
	describe := func(n *tree.Node) string {
		c, _ := p.columnOf(n)
		switch {
		case c.Name == tree.ColumnTime, c.Name == tree.ColumnValue:
			return c.Name
		case n.Value().Int() == 1:
			return "1"
		}
		return "…"
	}
	var arguments []string
	for _, argument := range call.Args() {
		arguments = append(arguments, describe(argument))
	}
	words := []string{strings.Join(arguments, ", ")}
	for _, order := range call.ArgOrders() {
		words = append(words, "ORDER BY", describe(tree.As[tree.Order](order).Key))
		if tree.As[tree.Order](order).Direction == "DESCENDING" {
			words = append(words, "DESC")
		}
	}
	signature := cmp.Or(tree.Synonyms[name], name) + "(" + strings.Join(words, " ") + ")"
	return cmp.Or(equivalents[signature], signature)
}

// CompensatedMerge is the aggregate function that adds partial sums and their rounding errors.
const CompensatedMerge = "compensated_merge"

// Rewrite makes the SELECT read its partials from an item of a FROM clause.
func (p *Partials) Rewrite(s *tree.Statement, source string) error {
	if err := s.NameColumns(p.query.Items()); err != nil {
		return err
	}
	isAggregate := func(n *tree.Node) bool { return tree.AggregateFunctions[n.FunctionName()] }
	for _, m := range p.merges {
		replacement, err := s.ParseExpression(m.sql)
		if err != nil {
			return err
		}
		for _, call := range replacement.Find(isAggregate) {
			tree.As[tree.Function](call).Filter = tree.As[tree.Function](m.call).Filter.Clone()
		}
		m.call.ReplaceWith(replacement)
	}
	return s.ReplaceNamedTable(p.query, p.query.From(), source)
}
