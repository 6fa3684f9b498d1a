package httpapi

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// healthyText and readyText are the responses to the probes of Prometheus, in its form.
const healthyText, readyText = "RaftMetrics is Healthy.", "RaftMetrics is Ready."

// liveness returns a liveness probe, which always succeeds with text.
func liveness(text string) routes.Endpoint {
	return func(x *response.Exchange, r *http.Request, _ map[string]string) error {
		x.SendText(r, http.StatusOK, text)
		return nil
	}
}

// readiness returns a probe that succeeds with text if requests should be sent to this node. A degraded node stays
// ready as long as it serves some shards, unless other nodes serve more.
func (s *Server) readiness(text string) routes.Endpoint {
	return func(x *response.Exchange, r *http.Request, _ map[string]string) error {
		h := s.config.Health.Health(r.Context())
		switch {
		case s.stopping.Load():
			x.SendText(r, http.StatusServiceUnavailable, string(inbound.Stopping))
		case h.Ready:
			x.SendText(r, http.StatusOK, text)
		default:
			x.SendText(r, http.StatusServiceUnavailable, string(h.Status))
		}
		return nil
	}
}

// isReady reports whether the readiness probes succeed.
func (s *Server) isReady(ctx context.Context) bool {
	return !s.stopping.Load() && s.config.Health.Health(ctx).Ready
}

// getHealth serves the node's health. The status is 200 unless the node rejects requests, so that problems which only
// concern an operator do not fail a container's health check.
func (s *Server) getHealth(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	h := s.config.Health.Health(r.Context())
	status := http.StatusOK
	if h.Rejects {
		status = http.StatusServiceUnavailable
	}
	var now time.Time
	if s.started.Load() {
		now = s.ports.Now()
	}
	if !isBearer(r) {
		h.Status = "pass" // the status that InfluxDB clients expect
		if h.Rejects {
			h.Status = "fail"
		}
	}
	x.Header().Set("X-RaftMetrics-Scopes", x.Caller.Scopes())
	if restricted := x.Caller.RestrictedScopes(); restricted != "" {
		x.Header().Set("X-RaftMetrics-Restricted-Scopes", restricted)
	}
	x.SendJSON(r, status, appendHealth(nil, h, now))
	return nil
}

// getMetrics serves the node's own metrics.
func (s *Server) getMetrics(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	s.config.Metrics.ServeHTTP(x, r)
	return nil
}

// appendHealth appends a node's health, with impeded_shards and problems only if there are any.
func appendHealth(b []byte, h inbound.Health, now time.Time) []byte {
	b = append(b, `{"status":`...)
	b = response.AppendText(b, string(h.Status))
	b = append(b, `,"message":`...)
	b = response.AppendText(b, h.Message)
	b = append(b, `,"node_id":`...)
	b = response.AppendText(b, h.NodeID)
	b = append(b, `,"role":`...)
	b = response.AppendText(b, h.Role)
	if h.Version != "" {
		b = append(b, `,"version":`...)
		b = response.AppendText(b, h.Version)
	}
	if h.Cluster != "" {
		b = append(b, `,"cluster_id":`...)
		b = response.AppendText(b, h.Cluster)
	}
	b = append(b, `,"shards":`...)
	b = strconv.AppendInt(b, int64(h.Shards), 10)
	b = append(b, `,"under_replicated":`...)
	b = strconv.AppendInt(b, int64(h.UnderReplicated), 10)
	if len(h.Impeded) > 0 {
		b = append(b, `,"impeded_shards":[`...)
		for i, id := range h.Impeded {
			if i > 0 {
				b = append(b, ',')
			}
			b = strconv.AppendUint(b, uint64(id), 10)
		}
		b = append(b, ']')
	}
	for i, p := range h.Problems {
		if i == 0 {
			b = append(b, `,"problems":[`...)
		} else {
			b = append(b, ',')
		}
		b = append(b, `{"code":`...)
		b = response.AppendText(b, p.Code)
		b = append(b, `,"message":`...)
		b = response.AppendText(b, p.Message)
		b = append(b, `,"since":"`...)
		b = p.Since.UTC().AppendFormat(b, time.RFC3339)
		b = append(b, `"}`...)
	}
	if len(h.Problems) > 0 {
		b = append(b, ']')
	}
	if !now.IsZero() {
		b = now.UTC().AppendFormat(append(b, `,"time":"`...), "2006-01-02T15:04:05.999999Z07:00")
		b = append(b, '"')
	}
	return append(b, '}')
}
