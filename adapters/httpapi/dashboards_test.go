package httpapi

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/format/grafana"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// fakeDashboards stores dashboards by name.
type fakeDashboards map[string]inbound.Dashboard

func (s fakeDashboards) EachDashboard(_ context.Context, use func(inbound.Dashboard) error) error {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if err := use(s[name]); err != nil {
			return err
		}
	}
	return nil
}

func (s fakeDashboards) Dashboard(_ context.Context, name string) (inbound.Dashboard, error) {
	d, ok := s[name]
	if !ok {
		return d, fault.New(fault.NotFound, "document_unknown", "there is no such dashboard")
	}
	return d, nil
}

func (s fakeDashboards) SetDashboard(_ context.Context, d inbound.Dashboard) (inbound.Dashboard, error) {
	if stored := s[d.Name].Revision; d.Revision != inbound.AnyRevision && d.Revision != stored {
		return d, fault.New(fault.Conflict, "document_changed", "it was changed meanwhile")
	}
	if d.Variables == nil {
		d.Variables = s[d.Name].Variables
	}
	d.Revision = s[d.Name].Revision + 1
	s[d.Name] = d
	return d, nil
}

func (s fakeDashboards) RemoveDashboard(ctx context.Context, name string) error {
	_, err := s.Dashboard(ctx, name)
	delete(s, name)
	return err
}

func TestGoldenDashboards(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	f := func(method, path, body string) {
		r := request(method, path, body)
		tr.add(r, body[:min(len(body), 120)], rg.do(r))
	}
	const charts = `"charts":[{"title":"Load ` +
		`<b>","questions":"metric=load&by=host"},{"title":"","questions":"metric=x"}]`
	f("GET", "/dashboards", "")
	f("PUT", "/dashboards/a%2Fb%20c", `{`+charts+`}`)
	f("PUT", "/dashboards/a%2Fb%20c", `{"revision":0,`+charts+`}`)
	f("PUT", "/dashboards/a%2Fb%20c", `{"revision":1,"charts":[]}`)
	f("GET", "/dashboards/a%2Fb%20c", "")
	f("GET", "/dashboards", "")
	f("PUT", "/dashboards/v", `{"charts":[],"variables":[{"name":"host","label":"instance","match":"up"}]}`)
	f("PUT", "/dashboards/v", `{"charts":[]}`)
	f("PUT", "/dashboards/v", `{"charts":[],"variables":[]}`)
	f("PUT", "/dashboards/x", `{"uid":"hosts","schemaVersion":39,"panels":[{"type":"timeseries"}]}`)
	f("PUT", "/dashboards/x", `{"overwrite":true,"dashboard":{"panels":[]}}`)
	f("PUT", "/dashboards/x", `{}`)
	f("PUT", "/dashboards/x", `{"charts":[{"name":"x"}]}`)
	f("PUT", "/dashboards/x", `{"charts":[{"title":"`+strings.Repeat("x", grafana.FileBytesMax)+`"}]}`)
	f("DELETE", "/dashboards/a%2Fb%20c", "")
	f("DELETE", "/dashboards/a%2Fb%20c", "")
	f("GET", "/dashboards/a%2Fb%20c", "")
	const file = `{"title":"G","panels":[{"type":"stat","targets":[{"expr":"up"}]},{"type":"text","title":"Help"}]}`
	f("POST", "/dashboards", file)
	f("GET", "/dashboards/G", "")
	f("POST", "/dashboards?name=v", file)
	f("POST", "/dashboards?name=v&replace=true", file)
	f("POST", "/dashboards", `{"name":"G","revision":1,"charts":[]}`)
	f("POST", "/dashboards", `{"name":"typo","charts":[{"parameters":{"filter":["shop: north"],"span":"1mo"}}]}`)
	f("POST", "/dashboards", `{"charts":[]}`)
	f("POST", "/dashboards", `{"name":"later","charts":[],"tabs":[]}`)
	f("POST", "/dashboards", `{"groups":[]}`)
	f("POST", "/dashboards", strings.Repeat("x", grafana.FileBytesMax+1))
	golden(t, "dashboards.txt", tr.String())
}

func TestDashboardsAreCharged(t *testing.T) {
	const limit = 4 << 20
	account := system.NewLender(1<<30, nil).LimitedAccount(0, limit)
	rg := newRig(t, func(c *Config) { c.DashboardAccount = account })
	f := func(method, path, body string, status int, want string) {
		t.Helper()
		if got := rg.do(request(method, path, body)); got.Code != status || !strings.Contains(got.Body.String(), want) {
			t.Errorf("%s %.60s: %d %.200s, want %d %q", method, body, got.Code, got.Body, status, want)
		}
	}
	items := "[" + strings.Repeat("0,", 99_999) + "0]"
	for method, path := range map[string]string{"PUT": "/dashboards/d", "POST": "/dashboards?name=d&replace=true"} {
		f(method, path, `{"charts":[]}`, 200, "")
		f(method, path, `{"charts":`+items+`,"charts":[]}`, 400, "has 100000 charts")
		f(method, path, `{"charts":[],"variables":`+items+`}`, 400, "has 100000 variables")
		f(method, path, `{"charts":[],"variables":[{"values":`+items+`}]}`, 413, "split it")
		if err := account.Take(limit); err != nil {
			t.Fatalf("the requests have kept memory: %v", err)
		}
		f(method, path, `{"charts":[]}`, 429, "try again")
		_ = account.Take(-limit)
	}
	f("POST", "/dashboards?name=e", `{"panels":[`+strings.Repeat(`{"libraryPanel":{"uid":"u"}},`, 999)+`{}],`+
		`"__elements":{"u":{"model":{"type":"stat","targets":[{"expr":"`+strings.Repeat("m", 1000)+`"}]}}}}`,
		413, "split it")
}
