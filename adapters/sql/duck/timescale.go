package duck

import "github.com/raftmetrics/raftmetrics/adapters/sql/tree"

const messageGapfill = "%s is TimescaleDB's, and does not exist here; for a row in each window write " +
	"FROM aggregate('metric', agg := 'avg', every := '1h', since := '-1d', until := 'now', fill := 'null'), or " +
	"fill := 0, or fill := 'previous'"

// rejectTimescaleCalls names our spelling of the functions that users of TimescaleDB try first. DuckDB would suggest a
// cast, or an unrelated function with a similar name.
func (r *run) rejectTimescaleCalls() error {
	for _, call := range r.stmt.Root.Find(func(n *tree.Node) bool { return n.FunctionName() != "" }) {
		switch name := tree.FoldCase(call.FunctionName()); {
		case (name == "first" || name == "last") && len(call.Args()) == 2:
			return tree.At(tree.Invalidf("%s takes one argument; write %[1]s(value ORDER BY time)", name),
				call.Position())
		case name == "time_bucket_gapfill", name == "locf":
			return tree.At(tree.Invalidf(messageGapfill, name), call.Position())
		}
	}
	return nil
}
