package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/grafana"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// The JSON forms of dashboards.
type (
	dashboardJSON struct {
		Name      string         `json:"name"`
		Revision  uint64         `json:"revision"`
		Imported  bool           `json:"imported,omitempty"`
		Version   int            `json:"version,omitempty"`
		Charts    []chartJSON    `json:"charts"`
		Variables []variableJSON `json:"variables,omitempty"`
		Omitted   []remarkJSON   `json:"omitted,omitempty"`

		Markers    *string  `json:"markers,omitempty"`
		SharedWith []string `json:"shared_with,omitempty"`
	}
	variableJSON struct {
		Name  string `json:"name"`
		Label string `json:"label"`
		Match string `json:"match"`

		Kind      inbound.VariableKind `json:"kind,omitempty"`
		Title     string               `json:"title,omitempty"`
		Regex     string               `json:"regex,omitempty"`
		Sort      string               `json:"sort,omitempty"`
		Values    []string             `json:"values,omitempty"`
		Texts     []string             `json:"texts,omitempty"`
		Default   []string             `json:"default,omitempty"`
		Multiple  bool                 `json:"multiple,omitempty"`
		HasAll    bool                 `json:"has_all,omitempty"`
		AllValue  string               `json:"all_value,omitempty"`
		Hidden    bool                 `json:"hidden,omitempty"`
		AutoSteps int                  `json:"auto_steps,omitempty"`
		AutoMin   string               `json:"auto_min,omitempty"`
	}
	chartJSON struct {
		chartFields
		// Version is ignored. Dashboards that were read from release 695281ac, and saved as files, have it.
		Version int `json:"version,omitempty"`
	}
	chartFields struct {
		Title   string `json:"title"`
		Queries string `json:"questions"`

		Description  string `json:"description,omitempty"`
		Repeat       string `json:"repeat,omitempty"`
		Row          string `json:"row,omitempty"`
		RowCollapsed bool   `json:"row_collapsed,omitempty"`
		RowRepeat    string `json:"row_repeat,omitempty"`
	}
)

func dashboardJSONOf(d inbound.Dashboard) dashboardJSON {
	j := dashboardJSON{
		Name: d.Name, Revision: d.Revision, Imported: d.Imported, Version: d.Version, Charts: []chartJSON{},
	}
	j.SharedWith = d.SharedWith
	if d.Markers != nil && *d.Markers != "" {
		j.Markers = d.Markers
	}
	for _, c := range d.Charts {
		j.Charts = append(j.Charts, chartJSON{chartFields: chartFields(c)})
	}
	for _, v := range d.Variables {
		j.Variables = append(j.Variables, variableJSON(v))
	}
	for _, o := range d.Omitted {
		j.Omitted = append(j.Omitted, remarkJSON(o))
	}
	return j
}

// dashboard is the inverse of dashboardJSONOf. Absent fields stay nil.
func (j dashboardJSON) dashboard() inbound.Dashboard {
	d := inbound.Dashboard{Name: j.Name, Revision: j.Revision, Imported: j.Imported}
	d.Markers = j.Markers
	d.SharedWith = j.SharedWith
	for _, c := range j.Charts {
		d.Charts = append(d.Charts, inbound.Chart(c.chartFields))
	}
	if j.Variables != nil {
		d.Variables = make([]inbound.Variable, len(j.Variables))
		for i, v := range j.Variables {
			d.Variables[i] = inbound.Variable(v)
		}
	}
	if j.Omitted != nil {
		d.Omitted = make([]inbound.OmittedPanel, len(j.Omitted))
		for i, o := range j.Omitted {
			d.Omitted[i] = inbound.OmittedPanel(o)
		}
	}
	return d
}

// getDashboards lists all dashboards, and holds one at a time.
func (a *API) getDashboards(x *response.Exchange, r *http.Request, _ map[string]string) error {
	ctx, cancel, err := adminContext(x, r)
	if err != nil {
		return err
	}
	defer cancel()
	return x.StreamJSON(ctx, r, response.ShortBytes, func(t *response.Encoder) {
		t.Buf = append(t.Buf, `{"dashboards":[`...)
		separator := ""
		t.Err = a.ports.Dashboards.EachDashboard(ctx, func(d inbound.Dashboard) (err error) {
			if t.Buf, err = response.AppendValue(append(t.Buf, separator...), dashboardJSONOf(d)); err != nil {
				return err
			}
			separator = ","
			t.FlushIfFull()
			return t.Err
		})
		t.Buf = append(t.Buf, "]}"...)
	})
}

// getDashboard serves one dashboard.
func (a *API) getDashboard(x *response.Exchange, r *http.Request, vars map[string]string) error {
	name, err := pathName(vars)
	if err != nil {
		return err
	}
	return serveAdmin(x, r, func(ctx context.Context) (inbound.Dashboard, error) {
		return a.ports.Dashboards.Dashboard(ctx, name)
	}, dashboardJSONOf)
}

// putDashboard sets the charts of a dashboard, and the other fields that the body has. If it has a revision, only that
// revision is replaced.
func (a *API) putDashboard(x *response.Exchange, r *http.Request, vars map[string]string) error {
	name, err := pathName(vars)
	if err != nil {
		return err
	}
	var body struct {
		dashboardJSON
		// These identify Grafana's export and the body of its API. Decoding continues past unknown fields.
		Panels    json.RawMessage `json:"panels"`
		Dashboard json.RawMessage `json:"dashboard"`
	}
	body.Revision = inbound.AnyRevision
	const example = `charts and, optionally, variables and revision, ` +
		`such as {"charts":[{"title":"Load","questions":"metric=load&by=host"}]}`
	text, done, err := a.readJSONBody(x, r, example, grafana.FileBytesMax)
	if err != nil {
		return err
	}
	defer done()
	memory := dashboardMemory{account: a.config.DashboardAccount}
	defer memory.release()
	if _, err := memory.admit(text); err != nil {
		return err
	}
	err = decodeStrictJSON(text, &body, example)
	if body.Panels != nil || body.Dashboard != nil {
		return fault.New(fault.Invalid, "invalid_json",
			"the body is a Grafana dashboard; import it with POST /dashboards")
	}
	if err != nil {
		return err
	}
	if body.Charts == nil {
		return fault.Field("charts", "is missing", "a list of charts, which may be empty")
	}
	d := body.dashboard()
	d.Name = name
	auditSharing(x, d)
	return serveAdmin(x, r, func(ctx context.Context) (inbound.Dashboard, error) {
		return a.ports.Dashboards.SetDashboard(ctx, d)
	}, dashboardJSONOf)
}

// auditSharing logs the tokens to which a change gives access.
func auditSharing(x *response.Exchange, d inbound.Dashboard) {
	const bytesMax = 4096
	if names := strings.Join(d.SharedWith, " "); d.SharedWith != nil {
		x.Changes("shared_with", names[:min(len(names), bytesMax)])
	}
}

// deleteDashboard removes a dashboard.
func (a *API) deleteDashboard(x *response.Exchange, r *http.Request, vars map[string]string) error {
	return removeNamed(x, r, vars, a.ports.Dashboards.RemoveDashboard)
}
