package influx

import (
	"net/http"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// version tells clients which protocols the server supports. Some reject a server without a version.
	version = "1.8.0-raftmetrics"
	// QueryBytesMax bounds a query sent as a form.
	QueryBytesMax = 64 << 10
)

// ping serves the request with which Influx clients probe for a server. It reveals no more than /livez.
func (a *API) ping(x *response.Exchange, _ *http.Request, _ map[string]string) error {
	x.Header().Set("X-Influxdb-Version", version)
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// query serves the statements that clients send before they write. There are no databases: any name is accepted, and
// creating one is a no-op.
func (a *API) query(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if err := a.config.Bodies.ReadForm(x, r, QueryBytesMax); err != nil {
		return err
	}
	words := strings.Fields(strings.ToUpper(strings.TrimRight(r.Form.Get("q"), "; \t\r\n")))
	result := `{"results":[{"statement_id":0}]}`
	switch {
	case slices.Equal(words, []string{"SHOW", "DATABASES"}):
		result = `{"results":[{"statement_id":0,"series":[{"name":"databases","columns":["name"],"values":[["raftmetrics"]]}]}]}`
	case len(words) >= 3 && words[0] == "CREATE" && words[1] == "DATABASE":
	default:
		return fault.New(fault.Invalid, "unsupported_statement",
			"InfluxQL is not supported, except SHOW DATABASES and CREATE DATABASE, "+
				"for there is one database, which takes any name; read with GET /aggregate and GET /metrics/{name}")
	}
	if err := x.Caller.Require(access.Write); err != nil {
		return err
	}
	x.SendJSON(r, http.StatusOK, []byte(result))
	return nil
}
