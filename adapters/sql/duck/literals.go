package duck

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

const messageUntyped = "a literal in PIVOT, in a row, or in lag or lead could be compared as a string or lose its " +
	"UTC offset in this statement; give it a type, as in TIMESTAMP '2025-10-26 00:00:00', or simplify the statement"

// typeLiterals makes literals mean what they do in a plain comparison, where DuckDB would compare them as strings or
// bypass the casts of offset.go.
func (r *run) typeLiterals() error {
	original := r.stmt.Root
	if !original.Has(tree.KindPivot) && !original.Contains(needsCasts) {
		return nil
	}
	want, err := r.resultColumns()
	if err != nil {
		return err
	}
	parsed := original.Clone()
	if err := r.typePivots(parsed); err != nil {
		return err
	}
	if err := r.stmt.KeepNames(parsed, needsCasts); err != nil {
		return err
	}
	for _, n := range slices.Backward(parsed.Find(needsCasts)) {
		for _, c := range missingCasts(n) {
			value := "$1"
			if text := c.value.Text(); r.tables.instants &&
				tree.Zoned.MatchString(text) { // DuckDB's own cast needs the seconds
				canonical := tree.QuoteString(tree.CanonicalTime(text))
				value = "if(typeof($2) = '" + tree.TypeInstant + "', " + canonical + ", $1)"
			}
			cast, err := r.stmt.Substitute("cast_to_type("+value+", $2)", c.value, c.like)
			if err != nil {
				return err
			}
			cast.Arg(0).SetAlias("")
			cast.Arg(1).SetAlias("")
			c.value.ReplaceWith(cast)
		}
	}
	if adopted := r.adopt(parsed, want) == nil; !adopted {
		r.notices.reject(messageUntyped)
		return nil
	}
	return r.trace()
}

// missingCast is an expression that must get the type of another.
type missingCast struct{ value, like *tree.Node }

func needsCasts(n *tree.Node) bool { return len(missingCasts(n)) > 0 }

// missingCasts returns the casts that the operands of an expression need.
func missingCasts(n *tree.Node) []missingCast {
	switch n.Op() {
	case tree.OpLag, tree.OpLead:
		value, like := tree.As[tree.Window](n).Default, n.Arg(0)
		if tree.IsVariable(like) && (tree.IsVariable(value) || value.Text() != "") {
			return []missingCast{{value: value, like: like}}
		}
	case tree.OpIn:
		return fieldCasts(n.Args())
	case tree.OpEqual, tree.OpNotEqual, tree.OpDistinct, tree.OpNotDistinct:
		return fieldCasts(n.Compared())
	default:
	}
	return nil
}

// fieldCasts returns the casts for the string literals in rows, structs or lists that are compared with each other.
func fieldCasts(operands []*tree.Node) (casts []missingCast) {
	fields := map[any][]*tree.Node{}
	for _, operand := range operands {
		for i, field := range operand.Args() {
			switch operand.FunctionName() {
			case "row":
				fields[i] = append(fields[i], field)
			case "struct_pack", "list_value": // the elements of a list have no names, and share one type
				fields[field.Alias()] = append(fields[field.Alias()], field)
			}
		}
	}
	for _, compared := range fields {
		casts = append(casts, fieldCasts(compared)...)
		like := slices.IndexFunc(compared, tree.IsVariable)
		for _, field := range compared {
			if like >= 0 && field.Text() != "" {
				casts = append(casts, missingCast{value: field, like: compared[like]})
			}
		}
	}
	return casts
}
