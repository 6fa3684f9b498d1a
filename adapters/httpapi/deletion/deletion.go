// Package deletion has what the native API and that of Prometheus share to delete series by their tags.
package deletion

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// TimeoutMax bounds a deletion, or its preview.
const TimeoutMax = 30 * time.Second

// DryRun is the parameter that requests a preview instead of the deletion.
const DryRun = "dry_run"

// headerDeleted reports the number of deleted samples, and is omitted if the exact number is unknown. It is sent with
// this capitalization, not Go's canonical one.
const headerDeleted = "X-RaftMetrics-Deleted"

const warningUnrecorded = "the cluster has no room to remember this deletion for detached archives; repeat it if " +
	"you attach one again"

const warningNamesUnknown = "without a metric name, this deletion can miss metrics in an archive that is detached " +
	"or being adopted; name each metric, or repeat the deletion after the adoption"

const warningArchivePending = "the archive's store has not recorded this deletion yet; if this cluster is lost " +
	"before it has, repeat the deletion on the cluster that adopts the archive"

// auditBytesMax bounds the selectors in an audit line.
const auditBytesMax = 16 << 10

// Preview is the response to a dry run.
type Preview struct {
	From      string            `json:"from,omitempty"`
	To        string            `json:"to,omitempty"`
	Selectors []selectorPreview `json:"selectors"`
}

type selectorPreview struct {
	Selector string          `json:"selector"`
	Series   int             `json:"series"`
	Samples  uint64          `json:"samples"`
	Exact    bool            `json:"exact"`
	Metrics  []metricPreview `json:"metrics"`
}

type metricPreview struct {
	Name    string `json:"name"`
	Series  int    `json:"series"`
	Samples uint64 `json:"samples"`
}

// Run carries out a deletion and responds to it. If p requests a dry run, it only returns the preview.
func Run(
	x *response.Exchange, r *http.Request, p params.Params, deletions inbound.Deletions, d inbound.SeriesDeletion,
) (*Preview, error) {
	selectors := make([]string, len(d.Selectors))
	for i, s := range d.Selectors {
		selectors[i] = s.String()
	}
	audited := strings.Join(selectors, " or ")
	if len(audited) > auditBytesMax {
		audited = audited[:auditBytesMax] + "..."
	}
	x.Changes("match", audited)
	dryRun, err := p.Bool(DryRun)
	if err != nil {
		return nil, err
	}
	timeout, err := p.Timeout()
	if err != nil {
		return nil, err
	}
	ctx, cancel := admission.Bounded(r, timeout, TimeoutMax)
	defer cancel()
	if dryRun {
		x.Changes(DryRun, "true")
		counted, err := deletions.Preview(ctx, d)
		if err != nil {
			return nil, err
		}
		return previewOf(d, counted), nil
	}
	reply, err := deletions.Delete(ctx, d)
	if err == nil {
		Respond(x, reply)
	}
	return nil, err
}

// Respond sends the response to a deletion that has succeeded.
func Respond(x *response.Exchange, reply inbound.DeleteReply) {
	if reply.Counted {
		x.Header()[headerDeleted] = []string{strconv.FormatUint(reply.Samples, 10)}
	}
	warn := func(text string) {
		x.Header()[response.HeaderWarning] = append(x.Header()[response.HeaderWarning], text)
	}
	if reply.ArchivePending {
		warn(warningArchivePending)
	}
	if reply.Unrecorded {
		warn(warningUnrecorded)
	}
	if reply.NamesUnknown {
		warn(warningNamesUnknown)
	}
	x.WriteHeader(http.StatusNoContent)
}

func previewOf(d inbound.SeriesDeletion, counted []inbound.DeletionPreview) *Preview {
	p := &Preview{}
	if from := d.Range.From(); from > metric.TimestampMin {
		p.From = from.String()
	}
	if to := d.Range.To(); to < metric.TimestampMax {
		p.To = to.String()
	}
	for i, c := range counted {
		one := selectorPreview{Selector: d.Selectors[i].String(), Exact: c.Exact, Metrics: []metricPreview{}}
		for _, m := range c.Metrics {
			one.Series, one.Samples = one.Series+m.Series, one.Samples+m.Samples
			one.Metrics = append(one.Metrics,
				metricPreview{Name: m.Name.String(), Series: m.Series, Samples: m.Samples})
		}
		p.Selectors = append(p.Selectors, one)
	}
	return p
}
