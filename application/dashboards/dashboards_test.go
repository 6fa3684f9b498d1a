package dashboards_test

import (
	"context"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/application/dashboards"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// one keeps the last document that was put.
type one struct {
	outbound.Documents
	document outbound.Document
	fenced   int
}

func (o *one) Fence(context.Context) error { o.fenced++; return nil }

func (o *one) Get(string, string) (outbound.Document, error) { return o.document, nil }

func (o *one) List(string) ([]outbound.Document, error) {
	return []outbound.Document{o.document}, nil
}

func (o *one) Put(_ context.Context, d outbound.Document) (outbound.Document, error) {
	d.Revision = 7
	o.document = d
	return d, nil
}

func TestWhatIsKeptComesBack(t *testing.T) {
	o := &one{}
	s := dashboards.New(o)
	d := inbound.Dashboard{Name: "team", Charts: []inbound.Chart{{Title: "Load <b>", Queries: "metric=load&by=host"}, {Queries: "metric=ü"}}}
	kept, err := s.SetDashboard(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	d.Revision = 7
	got, err := s.Dashboard(t.Context(), "team")
	if diff := cmp.Diff([]inbound.Dashboard{d, d}, []inbound.Dashboard{kept, got}); err != nil || diff != "" {
		t.Errorf("Dashboard: %v %s", err, diff)
	}
	all, err := s.Dashboards(t.Context())
	if diff := cmp.Diff([]inbound.Dashboard{d}, all); err != nil || diff != "" || o.fenced != 2 {
		t.Errorf("Dashboards: %v %s; waited %d times for what was acknowledged, want 2", err, diff, o.fenced)
	}
	if o.document.Content = []byte(`{"charts":[{"title":"a","questions":"b","color":"red"}],"columns":2}`); o.document.Kind != "dashboard" {
		t.Errorf("the kind is %q", o.document.Kind)
	}
	if got, err := s.Dashboard(t.Context(), "team"); err != nil || len(got.Charts) != 1 {
		t.Errorf("written by a later release: %v %v", got, err)
	}
}

func TestLimits(t *testing.T) {
	s := dashboards.New(&one{})
	chart := inbound.Chart{Title: strings.Repeat("x", inbound.ChartTitleBytesMax), Queries: strings.Repeat("x", inbound.ChartQueriesBytesMax)}
	set := func(change func(*inbound.Dashboard)) error {
		d := inbound.Dashboard{Name: "x", Charts: make([]inbound.Chart, inbound.DashboardChartsMax)}
		for i := range d.Charts {
			d.Charts[i] = chart
		}
		change(&d)
		_, err := s.SetDashboard(t.Context(), d)
		return err
	}
	if err := set(func(*inbound.Dashboard) {}); err != nil {
		t.Errorf("the most that is allowed: %v", err)
	}
	for what, change := range map[string]func(*inbound.Dashboard){
		"charts":       func(d *inbound.Dashboard) { d.Charts = append(d.Charts, chart) },
		"title":        func(d *inbound.Dashboard) { d.Charts[1].Title += "x" },
		"questions":    func(d *inbound.Dashboard) { d.Charts[1].Queries += "x" },
		"no questions": func(d *inbound.Dashboard) { d.Charts[1].Queries = "" },
	} {
		if err := set(change); fault.KindOf(err) != fault.Invalid {
			t.Errorf("%s: %v, want it refused", what, err)
		}
	}
}
