package dashboards_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/dashboards"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const kind = "dashboard"

func newService(t *testing.T) (*dashboards.Service, *outboundmock.MockDocumentsMockRecorder) {
	t.Helper()
	documents := outboundmock.NewMockDocuments(gomock.NewController(t))
	documents.EXPECT().Sizes(kind).Return(map[string]int{"team": len(stored.Content)}, nil).AnyTimes()
	return dashboards.New(documents, &budget{limit: 1 << 20}, lowestLevel), documents.EXPECT()
}

// The stored form is released, so it is spelled out.
var (
	team = inbound.Dashboard{
		Name: "team", Revision: 7,
		Charts: []inbound.Chart{{Title: "Load <b>", Queries: "metric=load&by=host"}, {Queries: "metric=ü"}},
	}
	stored = outbound.Document{Kind: kind, Name: "team", Revision: 7, Content: []byte(
		`{"charts":[{"title":"Load \u003cb\u003e","questions":"metric=load\u0026by=host"},` +
			`{"title":"","questions":"metric=ü"}]}`)}
)

func TestSetDashboardIsConditionalOnTheRevision(t *testing.T) {
	s, documents := newService(t)
	conflict := fault.New(fault.Conflict, "document_changed", "changed")
	documents.Fence(gomock.Any()).Times(2)
	documents.Get(kind, "team").Return(stored, nil).Times(2)
	documents.Put(gomock.Any(), stored).Return(outbound.Document{Revision: 8}, nil)
	documents.Put(gomock.Any(), stored).Return(outbound.Document{}, conflict)
	want := team
	want.Revision = 8
	if got, err := s.SetDashboard(t.Context(), team); err != nil || !cmp.Equal(got, want) {
		t.Errorf("SetDashboard = %+v, %v, want %+v", got, err, want)
	}
	if _, err := s.SetDashboard(t.Context(), team); !errors.Is(err, conflict) {
		t.Errorf("SetDashboard = %v, want %v", err, conflict)
	}
}

// withVariable is a stored dashboard without charts whose variable has this name.
func withVariable(revision uint64, name string) outbound.Document {
	return outbound.Document{Kind: kind, Name: "team", Revision: revision, Content: []byte(
		`{"charts":[],"variables":[{"name":"` + name + `","label":"instance","match":"up"}]}`)}
}

func TestOmittedVariablesAreKept(t *testing.T) {
	s, documents := newService(t)
	documents.Fence(gomock.Any()).Times(2)
	gomock.InOrder(
		documents.Get(kind, "team").Return(withVariable(7, "old"), nil),
		documents.Put(gomock.Any(), withVariable(7, "old")).
			Return(outbound.Document{}, fault.New(fault.Conflict, "document_changed", "changed")),
		documents.Get(kind, "team").Return(withVariable(8, "host"), nil),
		documents.Put(gomock.Any(), withVariable(8, "host")).Return(outbound.Document{Revision: 9}, nil),
	)
	got, err := s.SetDashboard(t.Context(), inbound.Dashboard{Name: "team", Revision: inbound.AnyRevision})
	want := inbound.Dashboard{
		Name: "team", Revision: 9, Variables: []inbound.Variable{{Name: "host", Label: "instance", Match: "up"}},
	}
	if err != nil || !cmp.Equal(got, want) {
		t.Errorf("SetDashboard = %+v, %v, want %+v", got, err, want)
	}
}

func TestEmptyVariablesRemoveThem(t *testing.T) {
	s, documents := newService(t)
	documents.Fence(gomock.Any())
	documents.Get(kind, "team").Return(withVariable(7, "host"), nil)
	documents.Put(gomock.Any(), stored)
	d := team
	d.Variables = []inbound.Variable{}
	if _, err := s.SetDashboard(t.Context(), d); err != nil {
		t.Error(err)
	}
}

func TestReadsAreFenced(t *testing.T) {
	s, documents := newService(t)
	noLeader := fault.New(fault.Unavailable, "no_leader", "no leader")
	gomock.InOrder(
		documents.Fence(gomock.Any()), documents.Get(kind, "team").Return(stored, nil),
		documents.Fence(gomock.Any()), documents.Get(kind, "team").Return(stored, nil),
		documents.Fence(gomock.Any()).Return(noLeader).Times(2),
	)
	if got, err := s.Dashboard(t.Context(), "team"); err != nil || !cmp.Equal(got, team) {
		t.Errorf("Dashboard = %+v, %v, want %+v", got, err, team)
	}
	if got, err := list(t.Context(), s); err != nil || !cmp.Equal(got, []inbound.Dashboard{team}) {
		t.Errorf("Dashboards = %+v, %v, want only %+v", got, err, team)
	}
	_, errOne := s.Dashboard(t.Context(), "team")
	_, errAll := list(t.Context(), s)
	if !errors.Is(errOne, noLeader) || !errors.Is(errAll, noLeader) {
		t.Errorf("without a leader: %v and %v, want %v", errOne, errAll, noLeader)
	}
}

func TestFieldsOfLaterReleasesAreIgnored(t *testing.T) {
	s, documents := newService(t)
	documents.Fence(gomock.Any())
	documents.Get(kind, "team").Return(
		outbound.Document{Content: []byte(`{"charts":[{"title":"a","questions":"b","color":"red"}],"columns":2}`)}, nil)
	if got, err := s.Dashboard(t.Context(), "team"); err != nil || len(got.Charts) != 1 {
		t.Errorf("Dashboard = %+v, %v, want one chart", got, err)
	}
}

func TestRemoveDashboard(t *testing.T) {
	s, documents := newService(t)
	documents.Delete(gomock.Any(), kind, "team", outbound.AnyRevision)
	if err := s.RemoveDashboard(t.Context(), "team"); err != nil {
		t.Error(err)
	}
}

func TestLimits(t *testing.T) {
	tier.Slow(t)
	s, documents := newService(t)
	documents.Fence(gomock.Any())
	documents.Get(kind, gomock.Any()).Return(stored, nil)
	documents.Put(gomock.Any(), gomock.Any())
	chart := inbound.Chart{Title: strings.Repeat("x", inbound.ChartTitleBytesMax), Queries: strings.Repeat("x",
		inbound.ChartQueriesBytesMax)}
	set := func(change func(*inbound.Dashboard)) error {
		d := inbound.Dashboard{Name: "x", Charts: make([]inbound.Chart, inbound.DashboardChartsMax)}
		for i := range d.Charts {
			d.Charts[i] = chart
		}
		for i := range inbound.DashboardVariablesMax {
			d.Variables = append(d.Variables, inbound.Variable{
				Name:  fmt.Sprintf("v%0*d", inbound.VariableNameBytesMax-1, i),
				Label: strings.Repeat("x", inbound.VariableLabelBytesMax),
				Match: strings.Repeat("x", inbound.VariableMatchBytesMax),
			})
		}
		change(&d)
		_, err := s.SetDashboard(t.Context(), d)
		return err
	}
	if err := set(func(*inbound.Dashboard) {}); err != nil {
		t.Errorf("the most that is allowed: %v", err)
	}
	for what, change := range map[string]func(*inbound.Dashboard){
		"charts":      func(d *inbound.Dashboard) { d.Charts = append(d.Charts, chart) },
		"title":       func(d *inbound.Dashboard) { d.Charts[1].Title += "x" },
		"queries":     func(d *inbound.Dashboard) { d.Charts[1].Queries += "x" },
		"description": func(d *inbound.Dashboard) { d.Charts[1].Description = chart.Queries },
		"kind":        func(d *inbound.Dashboard) { d.Variables[1].Kind = "adhoc" },
		"no queries":  func(d *inbound.Dashboard) { d.Charts[1].Queries = "" },
		"variables": func(d *inbound.Dashboard) {
			d.Variables = append(d.Variables, inbound.Variable{Name: "a", Label: "a"})
		},
		"long name":     func(d *inbound.Dashboard) { d.Variables[1].Name += "x" },
		"reserved name": func(d *inbound.Dashboard) { d.Variables[1].Name = "__range" },
		"numeric name":  func(d *inbound.Dashboard) { d.Variables[1].Name = "1" },
		"repeated name": func(d *inbound.Dashboard) { d.Variables[1].Name = d.Variables[0].Name },
		"label":         func(d *inbound.Dashboard) { d.Variables[1].Label += "x" },
		"no label":      func(d *inbound.Dashboard) { d.Variables[1].Label = "" },
		"match":         func(d *inbound.Dashboard) { d.Variables[1].Match += "x" },
	} {
		if err := set(change); fault.KindOf(err) != fault.Invalid {
			t.Errorf("%s: %v, want it rejected", what, err)
		}
	}
}

func TestStoredFormOfMarkersAndSharing(t *testing.T) {
	f := func(markers string, sharedWith []string, want string) {
		t.Helper()
		s, documents := newService(t)
		documents.Put(gomock.Any(), outbound.Document{Kind: kind, Name: "team", Content: []byte(want)})
		d := inbound.Dashboard{Name: "team", Variables: []inbound.Variable{}, Markers: &markers, SharedWith: sharedWith}
		if _, err := s.SetDashboard(t.Context(), d); err != nil {
			t.Errorf("markers %q, shared with %q: %v", markers, sharedWith, err)
		}
	}
	f("", []string{}, `{"charts":[]}`)
	f("deploy", []string{"acme"}, `{"charts":[],"markers":"deploy","shared_with":["acme"]}`)
}
