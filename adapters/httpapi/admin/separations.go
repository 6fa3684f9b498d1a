package admin

import (
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

// separationsTimeout bounds the requests about separated senders.
const separationsTimeout = 15 * time.Second

// separationJSON is an item of the response to GET /senders. Clients depend on the JSON names.
type separationJSON struct {
	ID        string    `json:"id"`
	Job       string    `json:"job,omitzero"`
	Instance  string    `json:"instance,omitzero"`
	Scope     string    `json:"scope,omitzero"`
	Database  string    `json:"database,omitzero"`
	Metric    string    `json:"metric,omitzero"`
	Selector  string    `json:"selector,omitzero"`
	By        string    `json:"by"`
	MixedFrom time.Time `json:"mixed_from"`
	MixedTo   time.Time `json:"mixed_to"`
}

// getSeparations lists the senders that get further labels, because they have shared a series.
func (a *API) getSeparations(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	ctx, cancel := admission.Bounded(r, 0, separationsTimeout)
	defer cancel()
	entries, err := a.ports.Separations.Separations(ctx)
	if err != nil {
		return err
	}
	list := make([]separationJSON, len(entries))
	for i, e := range entries {
		list[i] = separationJSON{
			ID: e.ID(), Job: e.Job, Instance: e.Instance, Scope: e.Scope, Database: e.Database, Metric: e.Metric,
			Selector: e.Within.String(), By: separatedBy(e),
			MixedFrom: e.MixedFrom.Time(), MixedTo: e.MixedTo.Time(),
		}
	}
	return x.SendValue(r, http.StatusOK, map[string]any{"senders": list})
}

func separatedBy(e sender.Entry) string {
	switch {
	case e.Database != "":
		return "database"
	case e.By == sender.ByAttributes:
		return "attributes"
	}
	return "start_time"
}

// deleteSeparation removes an entry of that list.
func (a *API) deleteSeparation(x *response.Exchange, r *http.Request, vars map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	ctx, cancel := admission.Bounded(r, 0, separationsTimeout)
	defer cancel()
	if err := a.ports.Separations.RemoveSeparation(ctx, vars["id"]); err != nil {
		return err
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}
