package tree

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
)

// shapes maps the kinds of objects in plans to the keys that they need. Plans omit the keys that are empty.
type shapes[K ~string] map[K][]string

// boundShapes are all expressions, after normalizeExpression.
var boundShapes = shapes[Class]{
	BoundAggregate: {"name"}, "BOUND_BETWEEN": {"input", "lower", "upper"}, BoundCase: {"case_checks", "else_expr"},
	BoundCast: {"child", "return_type"}, BoundColumn: {"binding"}, "BOUND_COMPARISON": {"left", "right"},
	"BOUND_CONJUNCTION": {"children"}, BoundConstant: {"value"}, "BOUND_DEFAULT": nil, "BOUND_LAMBDA_REF": nil,
	BoundFunction: {"name", "return_type"}, "BOUND_OPERATOR": nil, "BOUND_PARAMETER": nil, BoundRef: {"index"},
	"BOUND_UNNEST": {"child"}, BoundWindow: {"start", "end"},
}

var operatorShapes = shapes[OperatorKind]{
	Get: {"name", "table_index"}, Projection: {"table_index"}, CTERef: {"cte_index"}, Windows: {"window_index"},
	Aggregate: {"group_index", "aggregate_index"}, TopN: {"orders", "limit", "offset"}, Distinct: {"distinct_type"},
	ComparisonJoin: {"join_type"}, DelimJoin: {"join_type"}, AsOfJoin: {"join_type"}, Union: {"column_count"},
	AnyJoin: {"join_type", "condition"}, MaterializedCTE: {"table_index"}, logicalPivot: {"bound_pivot"},
	logicalUnnest: {"unnest_index"},
}

// check returns an error unless an object is of a known kind, and has its keys.
func (s shapes[K]) check(o object, kind K) error {
	keys, known := s[kind]
	if lacks := slices.IndexFunc(keys, func(key string) bool { return !o.has(key) }); lacks >= 0 {
		return unknownShape(string(kind) + " without " + keys[lacks])
	}
	if !known {
		return unknownShape(string(kind))
	}
	return nil
}

// ReadPlan reads the result of json_serialize_plan.
func ReadPlan(serialized string) (*Plan, error) {
	found, err := decodeJSON(nonFinite.Replace(withoutRepeatedLambdas(serialized)))
	if err != nil {
		return nil, err
	}
	root := found.first("plans")
	if root == nil {
		return nil, errors.New(found.text("error_message"))
	}
	if err := normalizePlan(root); err != nil {
		return nil, err
	}
	return &Plan{Operator: readOperator(root), written: root}, nil
}

// nonFinite replaces the constants that JSON lacks. A plan can do without them.
var nonFinite = strings.NewReplacer(
	`"value":Infinity`, `"value":null`, `"value":-Infinity`, `"value":null`, `"value":NaN`, `"value":null`)

// withoutRepeatedLambdas empties the arguments that are lambdas. The data of their function has each again, so every
// level of nesting doubles the size of a plan.
func withoutRepeatedLambdas(serialized string) string {
	const opening = `{"expression_class":"BOUND_LAMBDA"`
	var kept strings.Builder
	for {
		before, rest, found := strings.Cut(serialized, opening)
		kept.WriteString(before)
		if !found {
			return kept.String()
		}
		kept.WriteString(opening + "}")
		end := 0
		for depth, quoted := 1, false; depth > 0 && end < len(rest); end++ {
			switch c := rest[end]; {
			case c == '\\':
				end++
			case c == '"':
				quoted = !quoted
			case c == '{' && !quoted:
				depth++
			case c == '}' && !quoted:
				depth--
			}
		}
		serialized = rest[min(end, len(rest)):]
	}
}

// normalizePlan checks a part of a plan, and gives it the form that readOperator and readBound expect.
func normalizePlan(o object) (err error) {
	if children := o.list("children"); o["function_data"] != nil && len(children) > 0 { // which has the lambdas
		o["children"] = slices.DeleteFunc(children, func(child any) bool {
			argument, _ := child.(map[string]any)
			return argument["expression_class"] == "BOUND_LAMBDA"
		})
	}
	o.each(func(child object) { err = cmp.Or(err, normalizePlan(child)) })
	if path := o.child("qname").list("path"); len(path) > 0 {
		o["name"] = path[len(path)-1]
		delete(o, "qname")
	}
	switch kind := OperatorKind(o.text("type")); {
	case o["expression_class"] != nil:
		normalizeExpression(o)
		return cmp.Or(err, boundShapes.check(o, Class(o.text("expression_class"))))
	case operatorShapes[kind] != nil:
		separatePredicate(o)
		return cmp.Or(err, operatorShapes.check(o, kind))
	}
	return err
}

// normalizeExpression gives casts, comparisons and BETWEEN, which DuckDB writes as calls, classes of their own.
func normalizeExpression(o object) {
	var parts []string
	switch op := Op(o.text("type")); {
	case isUnfolded(o):
		removeUnfolding(o)
		return
	case o.text("expression_class") != string(BoundFunction):
		return
	case op == "OPERATOR_CAST":
		o["expression_class"], parts = string(BoundCast), []string{"child"}
	case op == OpBetween:
		o["expression_class"], parts = "BOUND_BETWEEN", []string{"input", "lower", "upper"}
	case op.IsComparison():
		o["expression_class"], parts = "BOUND_COMPARISON", []string{"left", "right"}
	default:
		return
	}
	if operands := o.list("children"); len(operands) == len(parts) {
		for i, part := range parts {
			o[part] = operands[i]
		}
	}
	maps.Copy(o, o.child("function_data"))
	for _, key := range []string{"children", "function_data", "name", "arguments"} {
		delete(o, key)
	}
}

// separatePredicate moves the conditions of a join that do not compare its two sides to its predicate.
func separatePredicate(join object) {
	var comparisons, others []any
	for _, condition := range join.objects("conditions") {
		if condition.child("right") == nil {
			others = append(others, condition["left"])
		} else {
			comparisons = append(comparisons, map[string]any(condition))
		}
	}
	if len(others) > 0 {
		join["conditions"] = comparisons
		join["predicate"] = map[string]any{"type": string(OpAnd), "children": others}
	}
}

func readOperator(o object) *Operator {
	op := &Operator{
		Kind: OperatorKind(o.text("type")), Children: mapped(o.objects("children"), readOperator), written: o,
		TableIndex: o.number("table_index"), CTEIndex: o.number("cte_index"),
		Width:     max(o.number("column_count"), len(o.list("expr_types")), len(o.list("chunk_types"))),
		Projected: mapped(slices.Concat(o.list("projection_map"), o.list("projections")), numberOf),
		Function:  o.text("name"), Arguments: &Value{object{"value": o["parameters"]}},
		Rows:     o.first("named_parameters").child("value").number("value"),
		Columns:  mapped(o.objects("column_indexes"), func(c object) int { return c.number("index") }),
		Reorders: len(o.list("projection_ids")) > 0, JoinType: o.text("join_type"),
		LeftProjected:  mapped(o.list("left_projection_map"), numberOf),
		RightProjected: mapped(o.list("right_projection_map"), numberOf),
		GroupingSets:   len(o.list("grouping_sets")), GroupingFunctions: len(o.list("grouping_functions")),
		IsPlainDistinct: o.text("distinct_type") == "DISTINCT", RowsMax: o.number("limit") + o.number("offset"),
	}
	eachPart(o, "children", func(key string, part *Bound) {
		op.parts = append(op.parts, part)
		switch key {
		case "expressions":
			op.Expressions = append(op.Expressions, part)
		case "groups", "distinct_targets":
			op.Groups = append(op.Groups, part)
		case "conditions":
			op.Comparisons = append(op.Comparisons, part)
		case "duplicate_eliminated_columns":
			op.Correlated = append(op.Correlated, part)
		case "condition":
			op.Condition = part
		case "predicate":
			op.Predicate = part
		case "order_by":
			op.Orders = part.Orders
		case "orders":
			op.Orders = append(op.Orders, sortKeyOf(part))
		}
	})
	return op
}

// eachPart reads the expressions in o, and the objects that hold some, except for those under one key.
func eachPart(o object, except string, use func(key string, part *Bound)) {
	for key, value := range o {
		if key == except || key == "return_type" || key == "binding" {
			continue
		}
		eachIn(value, func(child map[string]any) {
			if part := readBound(child); part != nil {
				use(key, part)
			}
		})
	}
}

// readBound returns nil for an object without expressions.
func readBound(o object) *Bound {
	b := emptyBound(Absent)
	b.Class = Class(o.text("expression_class"))
	var data string
	if b.Class == BoundConstant {
		b.Value, data = &Value{o.child("value")}, "value"
	}
	eachPart(o, data, b.add)
	if b.Class == "" && b.Parts == nil {
		return nil
	}
	b.Op, b.Comparison, b.Name = Op(o.text("type")), Op(o.text("comparison")), o.text("name")
	b.Type, b.Index = Type{o.child("return_type")}, o.number("index")
	b.Table, b.Column = o.child("binding").number("table_index"), o.child("binding").number("column_index")
	b.Offset, b.length = o.number("query_location")-len(PlanPrefix), o.number("query_location_length")
	b.ExcludesLower, b.ExcludesUpper = o["lower_inclusive"] == false, o["upper_inclusive"] == false
	return &b
}

// add gives b the operand that it has under a key.
func (b *Bound) add(key string, part *Bound) {
	b.Parts = append(b.Parts, part)
	switch key {
	case "children":
		b.Args, part.Role = append(b.Args, part), RoleArgument
	case "case_checks":
		b.Checks = append(b.Checks, part)
	case "partitions":
		b.Partitions, part.Role = append(b.Partitions, part), RoleSelector
	case "orders":
		b.Orders, part.Role = append(b.Orders, sortKeyOf(part)), RoleSelector
	case "arg_orders":
		b.ArgOrders = append(b.ArgOrders, sortKeyOf(part))
	case "filter":
		b.Filter, part.Role = part, RoleSelector
	case "order_bys", "when_expr", "filter_expr":
		part.Role = RoleSelector
	case "function_data":
		b.Lambda, part.Lambda, part.Role = part.Lambda, Absent, RoleData
	case "lambda_expr":
		b.Lambda = part
	case "child":
		b.Operand = part
	case "left":
		b.Left = part
	case "right":
		b.Right = part
	case "input":
		b.Input = part
	case "lower":
		b.Lower = part
	case "upper":
		b.Upper = part
	case "then_expr":
		b.Then = part
	case "else_expr":
		b.Else = part
	}
}

func sortKeyOf(order *Bound) SortKey {
	return SortKey{Key: order.Parts[0], Descending: order.Op == "DESCENDING"}
}
