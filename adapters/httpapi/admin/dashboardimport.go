package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/chartparams"
	"github.com/raftmetrics/raftmetrics/adapters/format/grafana"
	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// The JSON form of an import's summary.
type (
	importedDashboardJSON struct {
		Name      string       `json:"name"`
		Panels    int          `json:"panels"`
		Converted int          `json:"converted"`
		Omitted   []remarkJSON `json:"omitted"`
		Notes     []remarkJSON `json:"notes"`
	}
	remarkJSON struct {
		Panel  string `json:"panel,omitempty"`
		Reason string `json:"reason"`
	}
)

func remarksJSONOf(remarks []grafana.Remark) []remarkJSON {
	j := make([]remarkJSON, len(remarks))
	for i, r := range remarks {
		j[i] = remarkJSON(r)
	}
	return j
}

// postDashboard imports a file of Grafana, or one that was exported from here.
func (a *API) postDashboard(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, "name", "replace", "timeout")
	if err != nil {
		return err
	}
	replace, err := p.Bool("replace")
	if err != nil {
		return err
	}
	memory := &dashboardMemory{account: a.config.DashboardAccount}
	defer memory.release()
	result, err := a.readDashboardFile(x, r, memory)
	if err != nil {
		return err
	}
	if err := memory.grow(inbound.DashboardMemoryFactor * int64(result.TextBytes())); err != nil {
		return err
	}
	d := result.Dashboard
	name, _ := p.Get("name")
	d.Name = cmp.Or(name, d.Name)
	if d.Name == "" {
		return fault.Field("name", "is missing, and the file has no title", "a name for the dashboard")
	}
	if replace {
		d.Revision = inbound.AnyRevision
	}
	x.Changes("name", d.Name)
	auditSharing(x, d)
	ctx, cancel, err := adminContextFromParams(x, p, r, TimeoutDefault)
	if err != nil {
		return err
	}
	defer cancel()
	if err := a.storeImport(ctx, d); err != nil {
		if fault.From(err).Code() == "document_changed" {
			return fault.Newf(fault.Conflict, "dashboard_exists",
				"a different dashboard named %q exists; choose another name, or replace it", d.Name)
		}
		return err
	}
	return x.SendValue(r, http.StatusOK, importedDashboardJSON{
		Name: d.Name, Panels: len(d.Charts) + len(result.Omitted), Converted: len(d.Charts),
		Omitted: remarksJSONOf(result.Omitted), Notes: remarksJSONOf(result.Notes),
	})
}

// storeImport stores a dashboard. A readable export has sorted the parameters, so one that differs from the stored
// dashboard only in their order is no conflict.
func (a *API) storeImport(ctx context.Context, d inbound.Dashboard) error {
	_, err := a.ports.Dashboards.SetDashboard(ctx, d)
	if err == nil || fault.From(err).Code() != "document_changed" {
		return err
	}
	stored, readErr := a.ports.Dashboards.Dashboard(ctx, d.Name)
	if readErr != nil || len(stored.Charts) != len(d.Charts) {
		return err
	}
	for i, chart := range stored.Charts {
		if !chartparams.Equal(chart.Queries, d.Charts[i].Queries) {
			return err
		}
		d.Charts[i].Queries = chart.Queries
	}
	_, err = a.ports.Dashboards.SetDashboard(ctx, d) // succeeds if it changes nothing
	return err
}

// readDashboardFile returns the dashboard in a request's body, with the revision 0.
func (a *API) readDashboardFile(
	x *response.Exchange, r *http.Request, memory *dashboardMemory,
) (grafana.Result, error) {
	body, done := a.config.Bodies.SmallBody(x, r, grafana.FileBytesMax)
	defer done()
	file, err := io.ReadAll(body)
	if errors.Is(err, admission.ErrBodyTooLarge) {
		return grafana.Result{}, grafana.ErrTooLarge
	} else if err != nil {
		return grafana.Result{}, admission.ReadFault(err)
	}
	file = grafana.ToUTF8(file)
	hasCharts, err := memory.admit(file)
	if err != nil {
		return grafana.Result{}, err
	}
	if !hasCharts {
		result, err := grafana.Convert(file)
		result.Dashboard.Charts = grafana.StatsFirst(result.Dashboard.Charts)
		return result, err
	}
	d, err := decodeExport(file)
	return grafana.Result{Dashboard: d, Notes: unreadableIn(d, a.ports.Now())}, err
}

// unreadableIn returns a remark for each parameter that the console cannot read, up to a limit for each chart.
func unreadableIn(d inbound.Dashboard, now time.Time) (notes []grafana.Remark) {
	const notesMax = 10
	for i, chart := range d.Charts {
		messages := chartparams.Check(chart.Queries, now)
		panel := cmp.Or(fault.Shorten(chart.Title), fmt.Sprintf("panel %d", i+1))
		for _, message := range messages[:min(len(messages), notesMax)] {
			notes = append(notes, grafana.Remark{Panel: panel, Reason: message})
		}
	}
	return notes
}

// decodeExport reads an export, in which each chart has either questions or their readable form.
func decodeExport(file []byte) (inbound.Dashboard, error) {
	var export struct {
		dashboardJSON
		Charts []struct {
			chartJSON
			Parameters chartparams.Fields `json:"parameters"`
		} `json:"charts"`
	}
	// A file is the whole dashboard, so it also removes the variables, markers and sharing that it lacks.
	export.Variables = []variableJSON{}
	export.Markers = new("")
	export.SharedWith = []string{}
	decoder := json.NewDecoder(bytes.NewReader(file))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&export); err != nil {
		return inbound.Dashboard{}, fault.Newf(fault.Invalid, "invalid_dashboard",
			"the file has charts, but is not a dashboard that this release can read: %s", fault.Shorten(err.Error()))
	}
	own := export.dashboardJSON
	own.Revision = 0
	for i, chart := range export.Charts {
		if chart.Parameters != nil {
			path := fmt.Sprintf("charts[%d].parameters", i)
			if chart.Queries != "" {
				return inbound.Dashboard{}, fault.Field(path, "is given beside questions", "only one of them")
			}
			queries, err := chart.Parameters.Encode(path)
			if err != nil {
				return inbound.Dashboard{}, err
			}
			chart.Queries = queries
		}
		own.Charts = append(own.Charts, chart.chartJSON)
	}
	return own.dashboard(), nil
}
