package httpapi

import (
	"context"
	"net/http"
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
