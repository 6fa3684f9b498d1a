package model

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// lateMax is how late a sample may be that a recorded sum must include, with a margin for the clocks.
const lateMax = 55 * time.Second

// reviseSum writes an order after a rule has recorded the sum for its time, and may then restart a node. The sum must
// come to include the order. The group's query_offset halves the wait for its revision.
func (w *world) reviseSum() error {
	shop := w.unique("shop")
	rules := fmt.Sprintf(`groups:
- name: sales
  interval: 3s
  query_offset: 30s
  labels: {shop: %s}
  rules: [{record: "sold:sum", expr: 'sum(sum_over_time(sold{shop="%[1]s"}[%s])) or vector(0)'}]
`, shop, pick(w, "3s", "20s", "2m", "1h"))
	put := call(http.MethodPut, "/rules/"+shop, rules, "Content-Type", "application/yaml")
	if err := w.change(local, put); err != nil {
		return err
	}
	if w.isExcused(local) || w.mayRejectWrites() {
		if err := w.heal(); err != nil {
			return err
		}
	}
	if err := w.checkRevision(shop); err != nil {
		return err
	}
	if err := w.change(local, call(http.MethodDelete, "/rules/"+shop, "")); !hasStatus(err, http.StatusNotFound) {
		return err
	}
	return nil // An earlier attempt has removed it.
}

func (w *world) checkRevision(shop string) error {
	selector := fmt.Sprintf(`sold:sum{shop=%q}`, shop)
	seconds, err := w.awaitValue("timestamp("+selector+")", w.now)
	if err != nil {
		return err
	}
	at, cents := time.Unix(int64(seconds), 0), 1+w.rand.IntN(99)
	line := fmt.Sprintf("sold,shop=%s value=%d %d", shop, cents, at.UnixNano())
	if err := w.change(local, call(http.MethodPost, "/write", line, "Content-Type", "text/plain")); err != nil {
		return err
	}
	if w.now().Sub(at) > lateMax {
		w.notef("(too late)")
		return nil
	}
	if w.oneIn(2) {
		if err := w.restart(); err != nil && !errors.Is(err, errSkip) {
			return err
		}
	}
	_, err = w.awaitValue(fmt.Sprint(selector, " == ", cents), func() time.Time { return at })
	return err
}

// awaitValue returns the value of an expression as soon as it has one, which an outage may delay by three minutes.
func (w *world) awaitValue(expr string, at func() time.Time) (value float64, err error) {
	err = w.await(3*time.Minute, func(ctx context.Context, c *node.Client) error {
		result, err := c.PromQL(ctx, expr, at())
		if err != nil {
			return err
		}
		if len(result) == 0 {
			return fmt.Errorf("%w no result of %s", errNotYet, expr)
		}
		value, err = strconv.ParseFloat(fmt.Sprint(result[0].Value[1]), 64)
		return err
	})
	return value, err
}
