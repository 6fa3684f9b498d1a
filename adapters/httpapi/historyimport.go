package httpapi

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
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
func (s *Server) postHistory(x *response.Exchange, r *http.Request, p params.Params) error {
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
		ctx, cancel := admission.Bounded(
			r,
			timeout,
			s.config.QueryTimeout+admission.RecordTimeout(len(part.Observations)),
		)
		defer cancel()
		reply, err := s.ports.Importer.Import(ctx,
			inbound.ImportRequest{RecordRequest: part, DryRun: dryRun, MayRead: x.Caller.May(access.Read)})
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
	if err := s.prometheus.DecodeWrite(x, r, record, reject); err != nil {
		return err
	}
	result := importedOf(total)
	if !dryRun {
		s.config.Observer.SamplesRecorded(result.Stored + result.Unknown)
	}
	return x.SendValue(r, http.StatusOK, result)
}
