package admin

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Summaries are for clients that poll, such as the console's header: their size depends on the number of rules and
// jobs, whereas the lists of alerts and targets take megabytes.
type (
	alertSummaryJSON struct {
		Alerts        []alertCountJSON `json:"alerts"`
		MissingGroups int              `json:"missing_groups"`
	}
	alertCountJSON struct {
		Name       string `json:"name"`
		Severity   string `json:"severity"`
		Active     int    `json:"active"`
		Suppressed int    `json:"suppressed"`
		Summary    string `json:"summary,omitempty"` // of one active alert
	}
	ingestSummaryJSON struct {
		Metrics          int     `json:"metrics"`
		Series           int     `json:"series"`
		SamplesPerSecond float64 `json:"samples_per_second"`
		Truncated        bool    `json:"truncated"`
	}
	targetSummaryJSON struct {
		Jobs         []jobCountJSON `json:"jobs"`
		MissingNodes []string       `json:"missing_nodes"`
	}
	jobCountJSON struct {
		Job     string `json:"job"`
		Targets int    `json:"targets"`
		Up      int    `json:"up"`
		Down    int    `json:"down"`
		Error   string `json:"error,omitempty"` // of one target that is down
	}
)

// getAlertSummary counts the firing alerts by name and severity.
func (a *API) getAlertSummary(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveAdmin(x, r, a.ports.Summaries.Alerts, alertSummaryJSONOf)
}

func alertSummaryJSONOf(summary inbound.AlertSummary) alertSummaryJSON {
	alerts := make([]alertCountJSON, len(summary.Counts))
	for i, count := range summary.Counts {
		alerts[i] = alertCountJSON(count)
	}
	return alertSummaryJSON{Alerts: alerts, MissingGroups: summary.MissingGroups}
}

// getIngestSummary counts the active series and their recent samples.
func (a *API) getIngestSummary(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := params.Parse(r, "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	requirement, err := p.Requirement()
	if err != nil {
		return err
	}
	ctx, end, err := a.ports.Reads.Begin(x, r, p, requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	summary, err := a.ports.Summaries.Ingest(ctx, requirement)
	if err != nil {
		return err
	}
	x.SamplesRead += summary.SamplesRead
	return x.SendValue(r, http.StatusOK, ingestSummaryJSON{
		Metrics: summary.Metrics, Series: summary.Series, SamplesPerSecond: summary.SamplesPerSecond,
		Truncated: summary.Truncated,
	})
}

// leastOf returns the first string in sort order that is not empty, so that an example stays the same between polls.
func leastOf(a, b string) string { return cmp.Or(min(a, b), max(a, b)) }

// getTargetSummary counts the scrape targets by job.
func (a *API) getTargetSummary(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveAdmin(x, r, a.ports.Targets.Targets, targetSummaryJSONOf)
}

func targetSummaryJSONOf(all inbound.TargetOverview) targetSummaryJSON {
	counts := map[string]jobCountJSON{}
	for i := range all.Active {
		t := &all.Active[i]
		count := counts[t.Job]
		count.Job = t.Job
		count.Targets++
		switch t.Health {
		case target.Up:
			count.Up++
		case target.Down:
			count.Down++
			count.Error = leastOf(count.Error, t.Error)
		case target.Unknown:
		}
		counts[t.Job] = count
	}
	jobs := slices.AppendSeq([]jobCountJSON{}, maps.Values(counts))
	slices.SortFunc(jobs, func(a, b jobCountJSON) int { return cmp.Compare(a.Job, b.Job) })
	missing := slices.AppendSeq([]string{}, maps.Keys(all.Missing))
	slices.Sort(missing)
	return targetSummaryJSON{Jobs: jobs, MissingNodes: missing}
}
