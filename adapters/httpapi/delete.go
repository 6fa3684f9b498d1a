package httpapi

import (
	"net/http"
	"net/url"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/deletion"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// deleteMetric deletes a metric's samples: all, or those of some series or in a time range.
func (s *Server) deleteMetric(x *response.Exchange, r *http.Request, vars map[string]string) error {
	p, err := s.timedParams(r, "from", "to", params.TagPrefix, deletion.DryRun, "timeout")
	if err != nil {
		return err
	}
	if err := deletion.CheckBody(x, r, s.bodies); err != nil {
		return err
	}
	var req inbound.DeleteRequest
	if req.Metric, err = pathMetric(vars["name"]); err != nil {
		return err
	}
	if req.Range, err = p.TimeRange(); err != nil {
		return err
	}
	for _, end := range []string{"from", "to"} {
		if text, given := p.Get(end); given {
			x.Changes(end, text)
		}
	}
	selector := metric.Selector{Metric: req.Metric}
	if selector.Matchers, err = p.Matchers(); err != nil {
		return err
	}
	if _, dryRun := p.Get(deletion.DryRun); dryRun || !selector.Matchers.IsZero() {
		d := inbound.SeriesDeletion{Selectors: []metric.Selector{selector}, Range: req.Range}
		preview, err := deletion.Run(x, r, p, s.ports.Deletions, d)
		if preview == nil {
			return err
		}
		return x.SendValue(r, http.StatusOK, preview)
	}
	timeout, err := p.Timeout()
	if err != nil {
		return err
	}
	ctx, cancel := admission.Bounded(r, timeout, admission.RecordTimeoutMax)
	defer cancel()
	reply, err := s.ports.Recorder.Delete(ctx, req)
	if err != nil {
		return err
	}
	deletion.Respond(x, reply)
	return nil
}

// pathMetric decodes a metric name from an encoded path segment.
func pathMetric(encoded string) (metric.Metric, error) {
	text, err := url.PathUnescape(encoded)
	if err != nil {
		return metric.Metric{}, fault.Field("metric_name", "has an invalid escape in the path",
			"%XX with two hexadecimal digits")
	}
	return metric.New(text)
}
