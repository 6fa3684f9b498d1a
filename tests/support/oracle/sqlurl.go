package oracle

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// SQLByURL is the Reader of GET /sql.
func SQLByURL(ctx context.Context, c *node.Client, q Query) (Result, error) {
	from, to := q.bounds(0)
	path := "/sql?q=" + url.QueryEscape(q.statement("value", fmt.Sprintf("time >= '%s' AND time < '%s'", from, to)))
	response, err := c.Do(ctx, http.MethodGet, path, "")
	if err != nil {
		return nil, err
	}
	if response.Status != http.StatusOK {
		return nil, &node.StatusError{Request: "GET " + path, Response: response}
	}
	return q.parseCSV(response.Body, "result")
}
