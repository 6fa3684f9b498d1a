package influx

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Clients look up their database, organization or bucket before they write. All share one store, so every name
// exists, and creating one is a no-op.
const (
	// defaultName is listed if the client names nothing.
	defaultName = "raftmetrics"
	// onlyID is the ID of every organization and bucket.
	onlyID = "0000000000000001"
	// QueryBytesMax bounds a query sent as a form, and the description of a bucket.
	QueryBytesMax = 64 << 10
)

// query serves the statements that clients of 1.x send before they write.
func (a *API) query(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if err := a.config.Bodies.ReadForm(x, r, QueryBytesMax); err != nil {
		return err
	}
	words := strings.Fields(strings.ToUpper(strings.TrimRight(r.Form.Get("q"), "; \t\r\n")))
	result := []byte(`{"results":[{"statement_id":0}]}`)
	switch {
	case slices.Equal(words, []string{"SHOW", "DATABASES"}):
		result = listDatabases(r.Form.Get("db"))
	case len(words) >= 3 && words[0] == "CREATE" && words[1] == "DATABASE":
	default:
		return fault.New(fault.Invalid, "unsupported_statement",
			"InfluxQL is not supported, except SHOW DATABASES and CREATE DATABASE; query with /aggregate, "+
				"/api/v1/query or /sql")
	}
	if err := x.Caller.Require(access.Write); err != nil {
		return err
	}
	x.SendJSON(r, http.StatusOK, result)
	return nil
}

// listDatabases returns the result of SHOW DATABASES, which includes the database that the client uses.
func listDatabases(used string) []byte {
	b := []byte(`{"results":[{"statement_id":0,"series":[{"name":"databases","columns":["name"],"values":[["` +
		defaultName + `"]`)
	if used != "" && used != defaultName {
		b = append(response.AppendText(append(b, ",["...), used), ']')
	}
	return append(b, "]}]}]}"...)
}

// rejectFlux has a route so that a query of a 2.x client does not count as a write to a wrong path.
func rejectFlux(*response.Exchange, *http.Request, map[string]string) error {
	return fault.New(fault.Invalid, "unsupported_statement",
		"Flux is not supported; read with GET /aggregate and GET /metrics/{name}")
}

type organization struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

func listOrganizations(x *response.Exchange, r *http.Request, _ map[string]string) error {
	found := organization{ID: onlyID, Name: cmp.Or(r.URL.Query().Get("org"), defaultName)}
	return x.SendValue(r, http.StatusOK, map[string][]organization{"orgs": {found}})
}

type bucket struct {
	ID             string      `json:"id"`
	OrgID          string      `json:"orgID"`
	Name           string      `json:"name"`
	RetentionRules [0]struct{} `json:"retentionRules"` // only the cluster's policy expires samples
}

func bucketNamed(name string) bucket { return bucket{ID: onlyID, OrgID: onlyID, Name: name} }

func listBuckets(x *response.Exchange, r *http.Request, _ map[string]string) error {
	found := bucketNamed(cmp.Or(r.URL.Query().Get("name"), defaultName))
	return x.SendValue(r, http.StatusOK, map[string][]bucket{"buckets": {found}})
}

func (a *API) createBucket(x *response.Exchange, r *http.Request, _ map[string]string) error {
	body, done := a.config.Bodies.SmallBody(x, r, QueryBytesMax)
	defer done()
	var wanted struct {
		Name string `json:"name"`
	}
	err := json.NewDecoder(body).Decode(&wanted)
	if errors.Is(err, admission.ErrTooManyBytes) {
		return err
	}
	if err != nil || wanted.Name == "" {
		return fault.New(fault.Invalid, "invalid_json", "the body is not a JSON object with the name of a bucket")
	}
	return x.SendValue(r, http.StatusCreated, bucketNamed(wanted.Name))
}
