package node

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// Reused returns how often the server's shards have reused a result, or 0 if it lacks that metric.
func (c *Client) Reused(ctx context.Context) (total float64, err error) {
	response, err := c.Do(ctx, http.MethodGet, "/metrics", "")
	if err != nil {
		return 0, err
	}
	if response.Status != http.StatusOK {
		return 0, &StatusError{Request: "GET /metrics", Response: response}
	}
	if _, rest, found := strings.Cut(response.Body, "\nraftmetrics_query_cache_reuses_total "); found {
		_, err = fmt.Sscan(rest, &total)
	}
	return total, err
}
