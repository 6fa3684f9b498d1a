package commands

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/demodata"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// installDemoDashboard replaces no dashboard, and returns the link to open. The samples are stored by then, so a
// failure is only noted.
func (s *session) installDemoDashboard(ctx context.Context) string {
	_, err := s.Fetch(ctx,
		client.Request{Method: http.MethodPost, Path: "/dashboards", Body: []byte(demodata.Dashboard)})
	switch {
	case err == nil:
	case hasCode(err, "dashboard_exists"):
		s.notef("The dashboard %q was edited or is your own, and stays as it is.", demodata.DashboardName)
	default:
		s.notef("The dashboard is not installed: %v", err)
		return s.URL() + "/ui/#/explore?metric=demo_request_count&span=7d"
	}
	return s.dashboardLink(demodata.DashboardName)
}

// removeDemoDashboard removes the dashboard if it is as the demo has installed it.
func (s *session) removeDemoDashboard(ctx context.Context) error {
	const name = demodata.DashboardName
	stored, err := s.exportDashboard(ctx, name, dashboardFormat{readable: true})
	if fault.KindOf(err) == fault.NotFound {
		return nil
	}
	if err != nil {
		s.notef("The dashboard %q stays, if there is one: %v", name, err)
		return nil
	}
	var got, want map[string]any
	if err := errors.Join(json.Unmarshal(stored, &got), json.Unmarshal([]byte(demodata.Dashboard), &want)); err != nil {
		return err
	}
	delete(got, "version") // which the server derives
	if !reflect.DeepEqual(got, want) {
		return s.outf("The dashboard %q was edited or is your own, and stays.", name)
	}
	if _, err := s.Fetch(ctx, client.Request{Method: http.MethodDelete, Path: dashboardPath(name)}); err != nil {
		return err
	}
	return s.outf("So is the dashboard %q.", name)
}

func hasCode(err error, code string) bool { return err != nil && fault.From(err).Code() == code }
