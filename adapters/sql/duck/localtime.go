package duck

import (
	"errors"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// localTime defines a macro that converts a UTC time to the local time of a zone.
const localTime = "CREATE MACRO IF NOT EXISTS local_time(moment, zone) AS " +
	"CAST(moment AS TIMESTAMP) AT TIME ZONE 'UTC' AT TIME ZONE zone"

// defineLocalTime defines the macro if a statement names it or another zone, for which later steps call it.
func (r *run) defineLocalTime() error {
	if !r.stmt.Root.Contains(func(n *tree.Node) bool { return convertsZone(n) || n.FunctionName() == "date_trunc/3" }) {
		return nil
	}
	return r.db.create(localTime)
}

const (
	messageAtTimeZone = "AT TIME ZONE would read a UTC time as a local one in this statement, and so shift it the " +
		"wrong way; write local_time(time, 'zone')"
	warningMixedTimes = "a column is computed from both UTC and local times, and is written without Z; convert all " +
		"of them with local_time(time, 'zone')"
)

func convertsZone(n *tree.Node) bool {
	return tree.IsAtTimeZone(n) || strings.EqualFold(n.FunctionName(), "local_time") ||
		tree.SameName(n.ColumnName(), columnLocalStart)
}

// rewriteAtTimeZone makes AT TIME ZONE convert the time of a sample to the zone. DuckDB would convert it from the zone,
// because the column is a TIMESTAMP.
func (r *run) rewriteAtTimeZone() error {
	parsed := r.stmt.Root.Clone()
	conversions := r.lineage.marked(parsed, tree.IsAtTimeZone)
	if len(conversions) == 0 {
		return nil
	}
	if adopted := r.adoptLocalTimes(parsed, conversions) == nil; !adopted {
		r.notices.reject(messageAtTimeZone)
		return nil
	}
	return r.trace()
}

// adoptLocalTimes replaces conversions by local_time, which may change the types of columns.
func (r *run) adoptLocalTimes(parsed *tree.Node, conversions []*tree.Node) error {
	if err := r.stmt.KeepNames(parsed, tree.IsAtTimeZone); err != nil {
		return err
	}
	for _, n := range conversions {
		call := tree.As[tree.Call](n)
		call.Name = "local_time"
		slices.Reverse(call.Args)
	}
	rendered, err := r.stmt.Render(parsed)
	if err != nil {
		return err
	}
	want, errOriginal := r.describe(r.stmt.SQL())
	got, err := r.describe(rendered.SQL)
	if err := errors.Join(errOriginal, err); err != nil {
		return err
	}
	return r.stmt.Adopt(rendered, restoredNames(got, want))
}
