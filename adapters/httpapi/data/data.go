// Package data serves the part of the native API that writes, queries, exports and deletes samples.
package data

import (
	"net/http"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplejson"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/reading"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/writing"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Config configures an API. All fields but Series are required.
type Config struct {
	Bodies       *admission.Bodies
	ReadBodies   *admission.Bodies // of queries
	Series       *seriescache.Index
	QueryTimeout time.Duration
	RemoteWrite  RemoteWriteDecoder // for imports of a Prometheus' history
}

// RemoteWriteDecoder is prometheus.API.
type RemoteWriteDecoder interface {
	// DecodeWrite passes the samples of a request to record, in parts, and reports the invalid ones to reject.
	DecodeWrite(
		x *response.Exchange, r *http.Request, record func(inbound.RecordRequest) error, reject func(int, error),
	) error
}

// Ports are the use cases behind the API.
type Ports struct {
	Writer     *writing.Writer
	Reads      reading.Tracker
	Queries    inbound.Queries
	Statements inbound.Statements
	Deletions  inbound.Deletions
	Now        func() time.Time
}

// API serves the requests about samples.
type API struct {
	config Config
	ports  Ports     // set once, before an endpoint runs
	writes sync.Pool // of *writeScratch
}

// New returns an API without ports.
func New(config Config) (*API, error) {
	cache, err := seriescache.New(seriescache.Config{BytesMax: seriescache.FrontBytesMax})
	if err != nil {
		return nil, err
	}
	a := &API{config: config}
	a.writes.New = func() any { return &writeScratch{decoder: samplejson.NewDecoder(cache, config.Series)} }
	return a, nil
}

// SetPorts connects the use cases.
func (a *API) SetPorts(ports Ports) { a.ports = ports }

// Routes returns the route table. ready wraps endpoints that need the ports.
func (a *API) Routes(ready func(routes.Endpoint) routes.Endpoint) routes.Table {
	return routes.Table{
		"/metrics/{name}": {Methods: routes.Get(access.Read, ready(a.getLatest)).
			Delete(access.Admin, ready(a.deleteMetric))},
		"/aggregate": {Methods: routes.Get(access.Read, ready(a.getAggregate))},
		"/series":    {Methods: routes.Get(access.Read, ready(a.getSeries))},
		"/samples": {Methods: routes.Get(access.Read, ready(a.getSamples)).
			Post(access.Admin, ready(a.postSamples)), Tabular: true},
		"/sql": {Methods: routes.Get(access.Read, ready(a.getSQL)).
			Post(access.Read, ready(a.postSQL)), Tabular: true},
		"/import":     {Methods: routes.Post(access.Write, ready(a.postImport))},
		"/series/top": {Methods: routes.Get(access.ReadAll, ready(a.getSeriesTop))},
	}
}
