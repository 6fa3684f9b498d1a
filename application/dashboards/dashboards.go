// Package dashboards keeps pages of charts, in the state of the cluster.
package dashboards

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// kind is the kind of the documents.
const kind = "dashboard"

// page is the content of a document. Readers ignore what they do not know.
type page struct {
	Charts []chart `json:"charts"`
}

type chart struct {
	Title   string `json:"title"`
	Queries string `json:"questions"`
}

// Keeper implements inbound.Dashboards.
type Keeper struct{ documents outbound.Documents }

var _ inbound.Dashboards = (*Keeper)(nil)

// New returns a keeper.
func New(documents outbound.Documents) *Keeper { return &Keeper{documents} }

// Dashboards implements inbound.Dashboards.
func (k *Keeper) Dashboards(ctx context.Context) ([]inbound.Dashboard, error) {
	if err := k.documents.Fence(ctx); err != nil {
		return nil, err
	}
	documents, err := k.documents.List(kind)
	if err != nil {
		return nil, err
	}
	all := make([]inbound.Dashboard, len(documents))
	for i, d := range documents {
		if all[i], err = read(d); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Dashboard implements inbound.Dashboards.
func (k *Keeper) Dashboard(ctx context.Context, name string) (inbound.Dashboard, error) {
	if err := k.documents.Fence(ctx); err != nil {
		return inbound.Dashboard{}, err
	}
	d, err := k.documents.Get(kind, name)
	if err != nil {
		return inbound.Dashboard{}, err
	}
	return read(d)
}

// SetDashboard implements inbound.Dashboards.
func (k *Keeper) SetDashboard(ctx context.Context, d inbound.Dashboard) (inbound.Dashboard, error) {
	if err := check(d.Charts); err != nil {
		return inbound.Dashboard{}, err
	}
	content := page{Charts: make([]chart, len(d.Charts))}
	for i, c := range d.Charts {
		content.Charts[i] = chart(c)
	}
	text, err := json.Marshal(content)
	if err != nil {
		return inbound.Dashboard{}, fmt.Errorf("write dashboard %q: %w", d.Name, err)
	}
	stored, err := k.documents.Put(ctx, outbound.Document{Kind: kind, Name: d.Name, Revision: d.Revision, Content: text})
	if err != nil {
		return inbound.Dashboard{}, err
	}
	d.Revision = stored.Revision
	return d, nil
}

// RemoveDashboard implements inbound.Dashboards.
func (k *Keeper) RemoveDashboard(ctx context.Context, name string) error {
	return k.documents.Delete(ctx, kind, name, outbound.AnyRevision)
}

func check(charts []inbound.Chart) error {
	if len(charts) > inbound.DashboardChartsMax {
		return fault.Field("charts", fmt.Sprintf("has %d charts", len(charts)), fmt.Sprintf("at most %d; begin another dashboard", inbound.DashboardChartsMax))
	}
	for i, c := range charts {
		if len(c.Title) > inbound.ChartTitleBytesMax {
			return fault.Field(fmt.Sprintf("charts[%d].title", i), "is too long", fmt.Sprintf("at most %d bytes", inbound.ChartTitleBytesMax))
		}
		if c.Queries == "" || len(c.Queries) > inbound.ChartQueriesBytesMax {
			return fault.Field(fmt.Sprintf("charts[%d].questions", i), "is missing or too long",
				fmt.Sprintf("what the console has in its address behind #/explore?, such as metric=load&by=host, of at most %d bytes", inbound.ChartQueriesBytesMax))
		}
	}
	return nil
}

func read(d outbound.Document) (inbound.Dashboard, error) {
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
