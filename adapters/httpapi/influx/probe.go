package influx

import (
	"net/http"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// version tells clients which protocols the server supports. Some reject a server without a version.
const version = "1.8.0-raftmetrics"

var errNotReady = fault.New(fault.Unavailable, "starting", "this node is not ready; try again, or use another node")

// ping serves the request with which Influx clients probe for a server. It reveals no more than /livez.
func (a *API) ping(x *response.Exchange, r *http.Request, _ map[string]string) error {
	x.Header().Set("X-Influxdb-Version", version)
	query := r.URL.Query()
	isVerbose := !slices.Contains([]string{"", "0", "false"}, query.Get("verbose"))
	// Programs rely on 204 for verbose alone. The devices that need 200 send their login, which is not checked here.
	if isVerbose && (query.Has("u") || query.Has("p")) {
		x.SendJSON(r, http.StatusOK, []byte(`{"version":"`+version+`"}`))
		return nil
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// Health serves /health to a client that may not read. It reveals no more than /readyz.
func (a *API) Health(x *response.Exchange, r *http.Request, _ map[string]string) error {
	status, fields := http.StatusOK, `"status":"pass","message":"ready for writes"`
	if !a.config.IsReady(r.Context()) {
		status, fields = http.StatusServiceUnavailable, `"status":"fail","message":"not ready"`
	}
	x.SendJSON(r, status, []byte(`{"name":"`+defaultName+`",`+fields+`,"version":"`+version+`"}`))
	return nil
}

// ready serves the readiness probe of InfluxDB 2.x.
func (a *API) ready(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if !a.config.IsReady(r.Context()) {
		return errNotReady
	}
	x.SendJSON(r, http.StatusOK, []byte(`{"status":"ready"}`))
	return nil
}
