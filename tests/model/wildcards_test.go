package model

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// readWildcard counts the samples of a list of hosts that is written as one value. The request must be rejected if one
// of those hosts has a sample in the range, wherever that is stored, and count nothing if none of them exists.
func (w *world) readWildcard() error {
	q := w.query(numericKinds)
	q.Host = ""
	samples := selected(w.samples, q)
	if len(samples) == 0 {
		return errSkip
	}
	isMistake, hosts := w.oneIn(2), "y,z"
	if isMistake {
		hosts = pick(w, samples...).Host + ",z"
	}
	w.notef("with host=%s", hosts)
	return w.read(w.reachOf(q), func(ctx context.Context, c *node.Client) error {
		var response sharesResponse
		err := c.Get(ctx, "/aggregate", &response, "metric", string(q.Kind), "agg", "count", "where", "host="+hosts,
			"from", stamp(q.From), "to", stamp(q.Until.Add(-time.Microsecond)))
		failure, hasStatus := errors.AsType[*node.StatusError](err)
		switch {
		case isMistake && hasStatus && strings.Contains(failure.Response.Body, `"unknown_tag_value"`):
			return nil
		case err == nil && (isMistake || response.Aggregations["count"] != 0):
			return fmt.Errorf("%s with host=%s has %v", q.Kind, hosts, response.Aggregations)
		}
		return err
	})
}
