package duck

import (
	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// bindArrays gives the array parameters of a statement in DuckDB's dialect the meaning that they have in PostgreSQL's.
// It returns the tree of the statement to run, and sets its SQL.
func (r *run) bindArrays(parsed node, start wire.Start) (node, error) {
	mark := func(operand node) {
		if isParameter(operand) {
			operand[arrayOperand] = true
		}
	}
	parsed.walk(func(n node) {
		switch name := n.text(keyFunctionName); {
		case castsTo(n, "LIST"), takesArray[name]:
			n.each(mark)
		case name == "contains": // as IN $1 is parsed, which would search a string for a part
			mark(n.item(keyChildren, 0))
		}
	})
	t := &translation{run: r, start: start}
	if err := r.rewriteEach(parsed, t.replacementOfArray); err != nil {
		return nil, err
	}
	return r.replace(parsed)
}

// replacementOfArray turns array parameters and literals into lists of their elements, and = ANY of a list into IN.
// Each element then takes its type from the context, and a condition on a tag is pushed down.
func (t *translation) replacementOfArray(n node) (sql string, arguments []node) {
	unnest := n.child(keySubquery).child(keyNode).item(keySelectList, 0)
	switch {
	case isParameter(n):
		return t.arrayParameter(n), []node{n}
	case n[arrayOperand] != nil && stringOf(n) != "":
		return t.listOf(statement.Parameter{Text: stringOf(n)}), nil
	case castsTo(n, "LIST") && len(elementsOf(n.child(keyChild))) > 0:
		for _, element := range elementsOf(n.child(keyChild)) {
			arguments = append(arguments, node{
				keyClass: n[keyClass], keyType: n[keyType], keyTryCast: n[keyTryCast],
				keyChild:    map[string]any(element),
				keyCastType: n.child(keyCastType).child(keyTypeInfo)["child_type"],
			})
		}
		return "[" + numbered("$", arguments) + "]", arguments
	case n.text(keyComparisonType) == "COMPARE_EQUAL" && unnest.text(keyFunctionName) == "unnest" &&
		unnest.text(position) == "" && len(elementsOf(unnest.item(keyChildren, 0))) > 0: // the parser's own unnest
		arguments = append([]node{n.child(keyChild)}, elementsOf(unnest.item(keyChildren, 0))...)
		// Without the cast, the parser would merge IN with a NOT around it.
		return "($1 IN (" + numbered("$", arguments)[len("$1, "):] + "))::BOOLEAN", arguments
	}
	return "", nil
}

func elementsOf(list node) []node {
	if list.text(keyFunctionName) != "list_value" && list.text(keyType) != "ARRAY_CONSTRUCTOR" {
		return nil
	}
	return nodes(list.list(keyChildren))
}

// arrayParameter returns the SQL for a parameter if it is an array. To describe a statement it stands for an element.
func (t *translation) arrayParameter(parameter node) string {
	var value statement.Parameter
	i := parameterNumber(parameter) - 1
	if i >= 0 && i < len(t.start.Parameters) {
		value = t.start.Parameters[i]
	}
	switch isArray := value.Type&statement.Array != 0; {
	case !isArray && (parameter[arrayOperand] == nil || parameterCasts[value.Type] != ""):
		return ""
	case t.start.Format == statement.Schema:
		t.arrays[i] = true
		return "[$1]"
	}
	return t.listOf(value)
}

// listOf returns the SQL for an array in PostgreSQL's text format, or "" for any other string.
func (r *run) listOf(array statement.Parameter) string {
	kind := array.Type &^ statement.Array
	typed := r.literalSQL(statement.Parameter{Type: kind, Null: true})
	elements, valid := pgsql.ParseArray(array.Text)
	switch {
	case array.Null:
		return "cast_to_type(NULL, [" + typed + "])"
	case !valid:
		return ""
	case len(elements) == 0:
		return "[" + typed + "][:0]"
	}
	return "[" + joined(elements, func(element statement.Parameter) string {
		element.Type = kind
		return r.literalSQL(element)
	}) + "]"
}
