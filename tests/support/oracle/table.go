package oracle

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// AggregateTable is the Reader of aggregate() in POST /sql.
func AggregateTable(ctx context.Context, c *node.Client, q Query) (Result, error) {
	from, to := q.bounds(time.Microsecond)
	columns := "*"
	arguments := fmt.Sprintf("'%s', agg := '%s', since := '%s', until := '%s'", q.Kind, q.Function, from, to)
	if q.Window != "" {
		columns += fmt.Sprintf(", local_time(time, '%s') AS start", q.Zone)
		arguments += fmt.Sprintf(", every := '%s', timezone := '%s'", q.Window, q.Zone)
	}
	if q.Offset != 0 {
		arguments += fmt.Sprintf(", window_offset := '%v'", q.Offset)
	}
	if q.Host != "" {
		arguments += `, "tag.host" := '` + q.Host + "'"
	}
	if q.ByHost {
		arguments += ", group_by := 'host'"
	}
	text, err := post(ctx, c, "/sql?format=csv", "text/plain", "SELECT "+columns+" FROM aggregate("+arguments+")")
	if err != nil {
		return nil, err
	}
	return q.parseCSV(text, q.Function)
}
