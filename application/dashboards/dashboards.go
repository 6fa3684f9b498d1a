// Package dashboards stores the console's dashboards in the cluster state.
package dashboards

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// kind is the kind of the config objects that hold dashboards.
const kind = "dashboard"

// page is the stored form of a dashboard. Readers ignore unknown fields.
type page struct {
	Charts []chart `json:"charts"`
}

type chart struct {
	Title   string `json:"title"`
	Queries string `json:"questions"`
}

// Service implements inbound.Dashboards.
type Service struct{ documents outbound.Documents }

var _ inbound.Dashboards = (*Service)(nil)

// New returns a service that stores dashboards in documents.
func New(documents outbound.Documents) *Service { return &Service{documents} }

// Dashboards implements inbound.Dashboards.
func (s *Service) Dashboards(ctx context.Context) ([]inbound.Dashboard, error) {
	if err := s.documents.Fence(ctx); err != nil {
		return nil, err
	}
	documents, err := s.documents.List(kind)
	if err != nil {
		return nil, err
	}
	all := make([]inbound.Dashboard, len(documents))
	for i, d := range documents {
		if all[i], err = decode(d); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Dashboard implements inbound.Dashboards.
func (s *Service) Dashboard(ctx context.Context, name string) (inbound.Dashboard, error) {
	if err := s.documents.Fence(ctx); err != nil {
		return inbound.Dashboard{}, err
	}
	d, err := s.documents.Get(kind, name)
	if err != nil {
		return inbound.Dashboard{}, err
	}
	return decode(d)
}

// SetDashboard implements inbound.Dashboards.
func (s *Service) SetDashboard(ctx context.Context, d inbound.Dashboard) (inbound.Dashboard, error) {
	if err := validate(d.Charts); err != nil {
		return inbound.Dashboard{}, err
	}
	content := page{Charts: make([]chart, len(d.Charts))}
	for i, c := range d.Charts {
		content.Charts[i] = chart(c)
	}
	encoded, err := json.Marshal(content)
	if err != nil {
		return inbound.Dashboard{}, fmt.Errorf("write dashboard %q: %w", d.Name, err)
	}
	stored, err := s.documents.Put(ctx,
		outbound.Document{Kind: kind, Name: d.Name, Revision: d.Revision, Content: encoded})
	if err != nil {
		return inbound.Dashboard{}, err
	}
	d.Revision = stored.Revision
	return d, nil
}

// RemoveDashboard implements inbound.Dashboards.
func (s *Service) RemoveDashboard(ctx context.Context, name string) error {
	return s.documents.Delete(ctx, kind, name, outbound.AnyRevision)
}

func validate(charts []inbound.Chart) error {
	if len(charts) > inbound.DashboardChartsMax {
		return fault.Field("charts", fmt.Sprintf("has %d charts", len(charts)),
			fmt.Sprintf("at most %d; create another dashboard", inbound.DashboardChartsMax))
	}
	for i, c := range charts {
		if len(c.Title) > inbound.ChartTitleBytesMax {
			return fault.Field(fmt.Sprintf("charts[%d].title", i), "is too long",
				fmt.Sprintf("at most %d bytes", inbound.ChartTitleBytesMax))
		}
		if c.Queries == "" || len(c.Queries) > inbound.ChartQueriesBytesMax {
			return fault.Field(fmt.Sprintf("charts[%d].questions", i), "is missing or too long",
				fmt.Sprintf(
					"the part of the console's URL after #/explore?, such as metric=load&by=host, of at most %d bytes",
					inbound.ChartQueriesBytesMax,
				))
		}
	}
	return nil
}

func decode(d outbound.Document) (inbound.Dashboard, error) {
	var content page
	if err := json.Unmarshal(d.Content, &content); err != nil {
		return inbound.Dashboard{}, fmt.Errorf("read dashboard %q: %w", d.Name, err)
	}
	all := inbound.Dashboard{Name: d.Name, Revision: d.Revision, Charts: make([]inbound.Chart, len(content.Charts))}
	for i, c := range content.Charts {
		all.Charts[i] = inbound.Chart(c)
	}
	return all, nil
}
