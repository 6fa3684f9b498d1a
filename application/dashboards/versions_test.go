package dashboards_test

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// serviceWith returns a service that has stored a dashboard as revision 1, and its document.
func serviceWith(t *testing.T, d inbound.Dashboard) (inbound.Dashboards, *outbound.Document) {
	t.Helper()
	s, documents := newService(t)
	document := &outbound.Document{Content: []byte("{}")}
	documents.Fence(gomock.Any()).AnyTimes()
	documents.Get(kind, "").AnyTimes().
		DoAndReturn(func(_, _ string) (outbound.Document, error) { return *document, nil })
	documents.Put(gomock.Any(), gomock.Any()).AnyTimes().
		DoAndReturn(func(_ context.Context, put outbound.Document) (outbound.Document, error) {
			put.Revision++
			*document = put
			return put, nil
		})
	if _, err := s.SetDashboard(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	return s, document
}

func TestNewerSettingsHaveAVersion(t *testing.T) {
	plain := []inbound.Chart{{Queries: "metric=up"}}
	for name, d := range map[string]inbound.Dashboard{
		"chart":    {Charts: []inbound.Chart{{Queries: "metric=up&figures=max"}}},
		"query":    {Charts: []inbound.Chart{{Queries: "metric=up&also=metric%3Dup%26decimals%3D0"}}},
		"variable": {Imported: true, Charts: plain, Variables: []inbound.Variable{{Name: "v", Kind: "series"}}},
		"omitted":  {Imported: true, Charts: plain, Omitted: []inbound.OmittedPanel{{Panel: "Log", Reason: "logs"}}},
	} {
		s, _ := serviceWith(t, d)
		d.Revision = 1
		d.Version = 2
		if got, err := s.Dashboard(t.Context(), ""); err != nil || !cmp.Equal(got, d) {
			t.Errorf("%s: Dashboard = %+v, %v, want %+v", name, got, err, d)
		}
	}

	s, _ := serviceWith(
		t,
		inbound.Dashboard{Version: 2, Charts: []inbound.Chart{{Queries: "metric=up&filter=bar%3D1"}}},
	)
	if got, err := s.Dashboard(t.Context(), ""); err != nil || got.Version != 0 {
		t.Errorf("Dashboard = %+v, %v, want no version", got, err)
	}
}

func TestOlderClientsDropNoComparison(t *testing.T) {
	const plain = "metric=a&figures=max"
	charts := []inbound.Chart{{Queries: plain + "&compare=1w"}}
	s, _ := serviceWith(t, inbound.Dashboard{Charts: charts})
	if got, err := s.Dashboard(t.Context(), ""); err != nil || got.Version != 3 || !cmp.Equal(got.Charts, charts) {
		t.Errorf("Dashboard = %+v, %v, want version 3 with %v", got, err, charts)
	}
	edit := inbound.Dashboard{Revision: 1, Version: 2, Charts: []inbound.Chart{{Queries: plain}}}
	if _, err := s.SetDashboard(t.Context(), edit); fault.KindOf(err) != fault.Invalid {
		t.Errorf("an edit by an older console: %v, want it rejected", err)
	}
	edit.Version = 3
	if got, err := s.SetDashboard(t.Context(), edit); err != nil || got.Version != 2 {
		t.Errorf("SetDashboard = %+v, %v, want version 2 again", got, err)
	}
}

func TestThePeriodBeforeHasItsOwnVersion(t *testing.T) {
	for compare, version := range map[string]int{"period": 4, "1w": 3} {
		charts := []inbound.Chart{{Queries: "metric=a&from=now%2FM&compare=" + compare}}
		s, _ := serviceWith(t, inbound.Dashboard{Charts: charts})
		got, err := s.Dashboard(t.Context(), "")
		if err != nil || got.Version != version || !cmp.Equal(got.Charts, charts) {
			t.Errorf("Dashboard = %+v, %v, want version %d with %v", got, err, version, charts)
		}
	}
}

func TestOlderClientsLoseNoSettings(t *testing.T) {
	omitted := []inbound.OmittedPanel{{Panel: "Log", Reason: "logs"}}
	change := func(version int, queries ...string) error {
		s, _ := serviceWith(t, inbound.Dashboard{
			Charts: []inbound.Chart{{Queries: "metric=a&decimals=0"}, {Queries: "metric=b"}}, Omitted: omitted,
		})
		d := inbound.Dashboard{Revision: 1, Version: version}
		for _, q := range queries {
			d.Charts = append(d.Charts, inbound.Chart{Queries: q})
		}
		got, err := s.SetDashboard(t.Context(), d)
		if err == nil && !cmp.Equal(got.Omitted, omitted) {
			t.Errorf("%q: omitted %v, want %v", queries, got.Omitted, omitted)
		}
		return err
	}
	for name, err := range map[string]error{
		"a move":                   change(0, "metric=b", "metric=a&decimals=0"),
		"a removal":                change(0, "metric=b"),
		"an edit by a program":     change(0, "metric=c&decimals=0", "metric=b"),
		"an edit by a new console": change(2, "metric=a", "metric=b"),
	} {
		if err != nil {
			t.Errorf("%s: %v, want it accepted", name, err)
		}
	}
	for name, err := range map[string]error{
		"an edit by an older console": change(0, "metric=a", "metric=b"),
		"a later version":             change(inbound.DashboardVersion+1, "metric=b"),
	} {
		if fault.KindOf(err) != fault.Invalid {
			t.Errorf("%s: %v, want it rejected", name, err)
		}
	}
}
