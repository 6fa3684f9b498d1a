package data

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/writing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var errHistoryAnnotations = fault.New(fault.Invalid, "invalid_batch",
	"mode=history takes only samples; send exemplars and metadata to /api/v1/write")

// postHistory is postImport for the history of a Prometheus. The body is that of remote write, whose decoder validates
// histograms, so the scope write is enough.
func (a *API) postHistory(x *response.Exchange, r *http.Request, p params.Params) error {
	timeout, errTimeout := p.Timeout()
	dryRun, errDryRun := p.Bool("dry_run")
	if err := cmp.Or(errTimeout, errDryRun); err != nil {
		return err
	}
	var total inbound.ImportReply
	record := func(part inbound.RecordRequest) error {
		if slices.ContainsFunc(part.Observations, metric.Observation.IsAnnotation) {
			return errHistoryAnnotations
		}
		part.Rule = write.Merge(merge.History)
		reply, err := a.ports.Writer.Import(x, r, inbound.ImportRequest{RecordRequest: part, DryRun: dryRun},
			writing.Options{Timeout: timeout, ExtraTime: a.config.QueryTimeout})
		for fate, samples := range reply.Samples {
			total.Samples[fate] += samples
		}
		total.Overwritten += reply.Overwritten
		total.Rejection = cmp.Or(total.Rejection, reply.Rejection)
		return err
	}
	reject := func(samples int, why error) {
		total.Samples[merge.Rejected] += samples
		total.Rejection = cmp.Or(total.Rejection, why)
	}
	if err := a.config.RemoteWrite.DecodeWrite(x, r, record, reject); err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, importedOf(total))
}
