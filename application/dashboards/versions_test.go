package dashboards_test

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/mock/gomock"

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

func TestChangesNeedNoVersion(t *testing.T) {
	omitted := []inbound.OmittedPanel{{Panel: "Log", Reason: "logs"}}
	for _, version := range []int{0, 2, 5} {
		s, _ := serviceWith(t, inbound.Dashboard{
			Charts: []inbound.Chart{{Queries: "metric=a&decimals=0&compare=1w"}}, Omitted: omitted,
		})
		charts := []inbound.Chart{{Queries: "metric=a"}}
		got, err := s.SetDashboard(t.Context(), inbound.Dashboard{Revision: 1, Version: version, Charts: charts})
		want := inbound.Dashboard{Revision: 2, Version: 2, Charts: charts, Omitted: omitted}
		if err != nil || !cmp.Equal(got, want) {
			t.Errorf("with version %d: %+v, %v, want %+v", version, got, err, want)
		}
	}
}
