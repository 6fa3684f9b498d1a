package prometheus

import (
	"context"
	"maps"
	"net/http"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// Process is the node's process in the role of a Prometheus server. It is safe for concurrent use, and returns no
// secrets.
type Process interface {
	// Status returns how the process was started, and how its configuration loads.
	Status() ProcessStatus
	// Configuration returns the parts of prometheus.yml that are in use, with their defaults.
	Configuration() (string, error)
	// ExternalLabels returns the external labels in use.
	ExternalLabels() labels.Labels
	// Reload reads the options and their files again. It returns what could not be applied; the rest is in use.
	Reload(ctx context.Context) error
}

// ProcessStatus describes a Process.
type ProcessStatus struct {
	Started time.Time
	Loaded  time.Time // when the configuration in use was read
	Valid   bool      // all of the configuration could be applied
	// Flags are the options that Prometheus has a flag for, by the name of that flag.
	Flags map[string]string
	// Retention is the cluster's default retention; 0: forever.
	Retention time.Duration
}

// retention formats the retention. Clients take 0 for Prometheus' default of 15 days, so forever is its maximum.
func (s *ProcessStatus) retention() string {
	if s.Retention == 0 {
		return "100y"
	}
	return model.Duration(s.Retention).String()
}

// flags serves the flags with which a Prometheus would behave like this node.
func (a *API) flags(x *response.Exchange, r *http.Request, _ map[string]string) error {
	status := a.config.Process.Status()
	flags := map[string]string{
		"storage.tsdb.retention.time": status.retention(), "storage.tsdb.retention.size": "0B",
		"query.lookback-delta": "5m", "web.enable-lifecycle": "true", "web.enable-admin-api": "true",
		"web.enable-remote-write-receiver": "true", "web.enable-otlp-receiver": "true",
	}
	maps.Copy(flags, status.Flags)
	return sendData(x, r, flags)
}

// runtimeInfo serves properties of the process. It omits corruptionCount, which is about Prometheus' WAL.
func (a *API) runtimeInfo(x *response.Exchange, r *http.Request, _ map[string]string) error {
	status := a.config.Process.Status()
	directory, _ := os.Getwd() // empty if unknown
	host, _ := os.Hostname()   // likewise
	return sendData(x, r, map[string]any{
		"startTime": status.Started.UTC(), "serverTime": a.ports.Now().UTC(), "CWD": directory, "hostname": host,
		"reloadConfigSuccess": status.Valid, "lastConfigTime": status.Loaded.UTC(),
		"goroutineCount": runtime.NumGoroutine(), "GOMAXPROCS": runtime.GOMAXPROCS(0),
		"GOMEMLIMIT": debug.SetMemoryLimit(-1), "GOGC": os.Getenv("GOGC"), "GODEBUG": os.Getenv("GODEBUG"),
		"storageRetention": status.retention(),
	})
}

// configuration serves prometheus.yml as it is in use.
func (a *API) configuration(x *response.Exchange, r *http.Request, _ map[string]string) error {
	text, err := a.config.Process.Configuration()
	if err != nil {
		return err
	}
	return sendData(x, r, map[string]string{"yaml": text})
}

const (
	// changeTimeout bounds a reload, or a change of a rule group.
	changeTimeout = 30 * time.Second
	// codeReloadFailed has status 500, as in Prometheus.
	codeReloadFailed = "reload_failed"
)

// reload does what SIGHUP does, and reports the outcome.
func (a *API) reload(x *response.Exchange, r *http.Request, _ map[string]string) error {
	ctx, cancel := admission.Bounded(r, 0, changeTimeout)
	defer cancel()
	err := a.config.Process.Reload(ctx)
	switch {
	case err == nil:
		x.WriteHeader(http.StatusOK)
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return fault.New(fault.Invalid, codeReloadFailed, "failed to reload config: "+target.ErrorText(err.Error()))
}
