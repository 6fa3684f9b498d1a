package httpapi

import (
	"net/http"
	"net/url"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// headerDeleted reports the number of deleted samples, and is omitted if the exact number is unknown. It is sent with
// this capitalization, not Go's canonical one.
const headerDeleted = "X-RaftMetrics-Deleted"

// deleteMetric deletes a metric's samples, all or those in a time range.
func (s *Server) deleteMetric(x *response.Exchange, r *http.Request, vars map[string]string) error {
	p, err := s.timedParams(r, "from", "to", "timeout")
	if err != nil {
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
	if reply.Counted {
		x.Header()[headerDeleted] = []string{strconv.FormatUint(reply.Samples, 10)}
	}
	x.WriteHeader(http.StatusNoContent)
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
