package model

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// importDashboard imports two versions of a dashboard. The second replaces the first only on request.
func (w *world) importDashboard() error {
	w.serial++
	name := fmt.Sprint("imported", w.serial)
	post := func(parameters, metric string) error {
		file := fmt.Sprintf(`{"title":%q,"panels":[{"type":"stat","targets":[{"expr":%q}]}]}`, name, metric)
		return w.change(local, call(http.MethodPost, "/dashboards"+parameters, file))
	}
	if err := post("", "first"); err != nil {
		return err
	}
	want := "first"
	if w.oneIn(2) {
		want = "second"
		if err := post("?replace=true", want); err != nil {
			return err
		}
	} else if err := post("", "second"); err == nil {
		return fmt.Errorf("the dashboard %s was replaced unasked", name)
	} else if !hasStatus(err, http.StatusConflict) {
		return err
	}
	return w.change(local, func(ctx context.Context, c *node.Client) error { // its fence is a write of the meta group
		stored, err := send(ctx, c, http.MethodGet, "/dashboards/"+name, "")
		if err == nil && !strings.Contains(stored, "promql="+want) {
			return fmt.Errorf("the dashboard is %s, want the query %s", stored, want)
		}
		return err
	})
}

// shareDashboard gives a dashboard markers and a sharing, which a later change of its charts must keep.
func (w *world) shareDashboard() error {
	w.serial++
	path := fmt.Sprint("/dashboards/shared", w.serial)
	const settings = `"markers":"deploy","shared_with":["acme"]`
	if err := w.change(local, call(http.MethodPut, path, `{"charts":[],`+settings+"}")); err != nil {
		return err
	}
	return w.change(local, func(ctx context.Context, c *node.Client) error {
		stored, err := send(ctx, c, http.MethodPut, path, `{"charts":[{"questions":"metric=m"}],"variables":[]}`)
		if err == nil && !strings.Contains(stored, settings) {
			return fmt.Errorf("the dashboard is %s, want it to keep %s", stored, settings)
		}
		return err
	})
}
