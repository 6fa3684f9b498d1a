package dashboards_test

import (
	"context"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestImportedDashboardsAreMarked(t *testing.T) {
	plain := []inbound.Chart{{Queries: "metric=up"}}
	for name, d := range map[string]inbound.Dashboard{
		"marked":   {Imported: true, Charts: plain},
		"row":      {Charts: []inbound.Chart{{Queries: "metric=up", Row: "Memory", RowCollapsed: true}}},
		"reducer":  {Charts: []inbound.Chart{{Queries: "promql=up&reduce=min"}}},
		"unit":     {Charts: []inbound.Chart{{Queries: "promql=up&also=promql%3Dup%26unit%3Dsi%253AW"}}},
		"variable": {Charts: plain, Variables: []inbound.Variable{{Name: "v", Kind: "list", Values: []string{"a"}}}},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := serviceWith(t, d)
			d.Revision = 1
			d.Imported = true
			if got, err := s.Dashboard(t.Context(), ""); err != nil || !cmp.Equal(got, d) {
				t.Errorf("Dashboard = %+v, %v, want %+v", got, err, d)
			}

			_, err := s.SetDashboard(t.Context(), inbound.Dashboard{Revision: 1, Variables: []inbound.Variable{}})
			if fault.KindOf(err) != fault.Invalid {
				t.Errorf("an edit without the mark: %v, want it rejected", err)
			}
		})
	}
}

func TestCurrenciesMakeNoImportedDashboard(t *testing.T) {
	f := func(queries string, want bool) {
		t.Helper()
		s, _ := serviceWith(t, inbound.Dashboard{Charts: []inbound.Chart{{Queries: queries}}})
		if got, err := s.Dashboard(t.Context(), ""); err != nil || got.Imported != want {
			t.Errorf("%s: Imported = %t, %v, want %t", queries, got.Imported, err, want)
		}
	}
	f("unit=suffix:EUR", false)
	f("unit=suffix%3AUSD&metric=sales&also=unit%3Dsuffix%253AEUR%26metric%3Drefunds", false)
	f("unit=suffix%3AEUR&reduce=min", true)
	f("unit=suffix%3AEUR%2Fh", true)
	f("unit=suffix%3Arpm", true)
}

// Older releases accepted any number of queries, so a program that stores many need not know of imports.
func TestManyQueriesMakeNoImportedDashboard(t *testing.T) {
	s, documents := newService(t)
	document := stored
	documents.Fence(gomock.Any()).AnyTimes()
	documents.Get(kind, "team").AnyTimes().
		DoAndReturn(func(_, _ string) (outbound.Document, error) { return document, nil })
	documents.Put(gomock.Any(), gomock.Any()).Times(2).
		DoAndReturn(func(_ context.Context, put outbound.Document) (outbound.Document, error) {
			document = put
			document.Revision++
			return document, nil
		})
	d := team
	d.Charts = []inbound.Chart{{Queries: "metric=up" + strings.Repeat("&also=metric%3Dup", 8)}}
	for range 2 {
		got, err := s.SetDashboard(t.Context(), d)
		if err != nil || got.Imported {
			t.Fatalf("SetDashboard = %+v, %v, want an ordinary dashboard", got, err)
		}
		d.Revision = got.Revision
	}
}

// TestHiddenContentIsRead has the forms in which releases up to 695281ac stored newer settings behind placeholders.
func TestHiddenContentIsRead(t *testing.T) {
	const content = `{"charts":[{"title":"t","questions":"metric=up"}]}`
	hidden := func(key, inner string) string { return `{"charts":[{"title":"newer"}],"` + key + `":` + inner + "}" }
	for _, version := range []string{"version2", "version3", "version4"} {
		for inner, isImported := range map[string]bool{content: false, hidden("imported", content): true} {
			s, document := serviceWith(t, inbound.Dashboard{})
			document.Content = []byte(hidden(version, inner))
			want := inbound.Dashboard{
				Revision: 1, Imported: isImported, Charts: []inbound.Chart{{Title: "t", Queries: "metric=up"}},
			}
			if got, err := s.Dashboard(t.Context(), ""); err != nil || !cmp.Equal(got, want) {
				t.Errorf("%s: %+v, %v, want %+v", document.Content, got, err, want)
			}
		}
	}
}
