package httpapi

import (
	"net/http"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// getLive answers as long as the process can.
func (s *Server) getLive(x *response.Exchange, r *http.Request, _ map[string]string) error {
	x.SendText(r, http.StatusOK, "live")
	return nil
}

// getReady reports whether to send requests to this node. A degraded node stays ready as long as it serves some shards,
// unless other nodes serve more.
func (s *Server) getReady(x *response.Exchange, r *http.Request, _ map[string]string) error {
	h := s.config.Health.Health(r.Context())
	switch {
	case s.stopping.Load():
		x.SendText(r, http.StatusServiceUnavailable, string(inbound.Stopping))
	case h.Ready:
		x.SendText(r, http.StatusOK, "ready")
	default:
		x.SendText(r, http.StatusServiceUnavailable, string(h.Status))
	}
	return nil
}

// getHealth shows the node's health. Its status is 200 as long as no request is refused, so that problems of which only
// an operator should know do not make a container count as failed.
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
	if scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " "); !strings.EqualFold(scheme, "Bearer") {
		h.Status = "pass" // what clients of InfluxDB wait for
		if h.Rejects {
			h.Status = "fail"
		}
	}
	x.SendJSON(r, status, appendHealth(nil, h, now))
	return nil
}

// getMetrics shows the node's own metrics.
func (s *Server) getMetrics(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	s.config.Metrics.ServeHTTP(x, r)
	return nil
}
