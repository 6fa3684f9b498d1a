package prometheus

import (
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// These types mirror Prometheus' responses. Clients depend on the JSON names.
type (
	targetsJSON struct {
		Active        []targetJSON   `json:"activeTargets"`
		Dropped       []droppedJSON  `json:"droppedTargets"`
		DroppedCounts map[string]int `json:"droppedTargetCounts"` // null if excluded by the request
		// Destinations and TakenOver are extensions to Prometheus' response.
		Destinations []destinationJSON `json:"remoteWrite,omitempty"`
		TakenOver    []string          `json:"takenOverNodes,omitempty"`
	}
	destinationJSON struct {
		Name     string  `json:"name"`
		URL      string  `json:"url"`
		Lag      float64 `json:"lagSeconds"`
		Pending  uint64  `json:"pendingSamples"`
		Sent     uint64  `json:"sentSamples"`
		Repeated uint64  `json:"repeatedSamples"`
		Rejected uint64  `json:"rejectedSamples"`
		Dropped  uint64  `json:"droppedSamples"`
		Error    string  `json:"lastError"`
		Loss     string  `json:"lastLoss"`
	}
	targetJSON struct {
		Discovered map[string]string `json:"discoveredLabels"`
		Labels     map[string]string `json:"labels"`
		Pool       string            `json:"scrapePool"`
		URL        string            `json:"scrapeUrl"`
		GlobalURL  string            `json:"globalUrl"`
		Error      string            `json:"lastError"`
		LastScrape time.Time         `json:"lastScrape"`
		Took       float64           `json:"lastScrapeDuration"`
		Health     string            `json:"health"`
		Interval   string            `json:"scrapeInterval"`
		Timeout    string            `json:"scrapeTimeout"`
		// Node and Since are extensions to Prometheus' response.
		Node  string     `json:"node"`
		Since *time.Time `json:"healthSince,omitempty"`
	}
	droppedJSON struct {
		Discovered map[string]string `json:"discoveredLabels"`
		Pool       string            `json:"scrapePool"`
	}
)

// targets serves the scrape targets and their health.
func (a *API) targets(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	all, err := a.ports.Targets.Targets(r.Context())
	if err != nil {
		return err
	}
	job, _ := p.Get("scrapePool")
	state, _ := p.Get("state")
	state = strings.ToLower(state)
	response := targetsJSON{Active: []targetJSON{}, Dropped: []droppedJSON{}, TakenOver: all.TakenOver}
	if state == "" || state == "any" || state == "active" {
		for _, t := range all.Active {
			if job == "" || t.Job == job {
				response.Active = append(response.Active, targetJSONOf(t))
			}
		}
	}
	if state == "" || state == "any" || state == "dropped" {
		response.DroppedCounts = all.DroppedCount
		for _, d := range all.Dropped {
			if job == "" || d.Job == job {
				response.Dropped = append(response.Dropped, droppedJSON{notNull(d.Discovered), d.Job})
			}
		}
	}
	for _, d := range all.Destinations {
		response.Destinations = append(response.Destinations, destinationJSON{
			Name: d.Name, URL: d.URL, Lag: d.Lag.Seconds(), Pending: d.Pending, Error: d.Error,
			Loss: d.Lost.Describe(d.Loss),
			Sent: d.Sent, Repeated: d.Repeated, Rejected: d.Rejected, Dropped: d.Dropped,
		})
	}
	return sendWithWarnings(x, r, all.Missing, "scrapes", response)
}

func targetJSONOf(t target.Status) targetJSON {
	shown := targetJSON{
		Discovered: notNull(t.Discovered), Labels: notNull(t.Labels), Pool: t.Job, URL: t.URL, GlobalURL: t.URL,
		Error: t.Error, LastScrape: t.LastScrape,
		Took: t.Took.Seconds(), Health: string(t.Health), Interval: model.Duration(t.Interval).String(),
		Timeout: model.Duration(t.Timeout).String(),
		Node:    t.Node,
	}
	if !t.Since.IsZero() {
		shown.Since = &t.Since
	}
	return shown
}
