package oracle

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// AggregateTable is the Reader of aggregate() in POST /sql, with parameters.
func AggregateTable(ctx context.Context, c *node.Client, q Query) (Result, error) {
	from, to := q.bounds(time.Microsecond)
	columns := "*"
	arguments := fmt.Sprintf("'%s', agg := '%s', since := $1, until := $2", q.Kind, q.Function)
	parameters := []any{from, to}
	if q.Window != "" {
		columns += ", local_start AS start"
		arguments += fmt.Sprintf(", every := '%s', timezone := '%s'", q.Window, q.Zone)
	}
	if q.takesHold() {
		arguments += fmt.Sprintf(", hold := '%v'", hold)
	}
	if q.Function == "last" {
		arguments += ", fill := 'previous'"
	}
	if q.Offset != 0 {
		arguments += fmt.Sprintf(", window_offset := '%v'", q.Offset)
	}
	if q.Host != "" {
		arguments += `, "tag.host" := $3`
		parameters = append(parameters, []string{q.Host})
	}
	if q.ByHost {
		arguments += ", group_by := 'host'"
	}
	body, err := json.Marshal(map[string]any{
		"statement": "SELECT " + columns + " FROM aggregate(" + arguments + ")", "parameters": parameters,
	})
	if err != nil {
		return nil, err
	}
	text, err := post(ctx, c, "/sql?format=csv", "application/json", string(body))
	if err != nil {
		return nil, err
	}
	return q.parseCSV(text, q.Function)
}
