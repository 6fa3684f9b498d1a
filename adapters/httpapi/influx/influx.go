// Package influx serves InfluxDB 1.x and 2.x clients, which probe for a server and a database and then write line
// protocol.
package influx

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/format/lineprotocol"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/writing"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Config configures an API. All fields but Series are required.
type Config struct {
	Bodies *admission.Bodies
	Series *seriescache.Index // may be nil
	// Skipped is called with the number of string fields that a write skipped.
	Skipped func(fields int)
	// IsReady reports what /readyz does.
	IsReady func(context.Context) bool
}

// Ports are the use cases behind the API.
type Ports struct {
	Writer  *writing.Writer
	Senders inbound.Senders
	Now     func() time.Time
}

// API serves the requests of InfluxDB clients.
type API struct {
	config   Config
	ports    Ports     // set once, before an endpoint that needs them runs
	decoders sync.Pool // of *lineprotocol.Decoder
}

// New returns an API without ports.
func New(config Config) (*API, error) {
	groups, err := lineprotocol.NewCache(seriescache.Config{BytesMax: seriescache.FrontBytesMax})
	if err != nil {
		return nil, err
	}
	a := &API{config: config}
	a.decoders.New = func() any { return lineprotocol.NewDecoder(groups, config.Series) }
	return a, nil
}

// SetPorts connects the use cases.
func (a *API) SetPorts(ports Ports) { a.ports = ports }

// Routes returns the route table. ready wraps endpoints that need the ports.
func (a *API) Routes(ready func(routes.Endpoint) routes.Endpoint) routes.Table {
	return routes.Table{
		"/write":        {Methods: routes.Post(access.Write, ready(a.postLines)), Dialect: writeDialect1},
		"/api/v2/write": {Methods: routes.Post(access.Write, ready(a.postLines)), Dialect: writeDialect},
		"/query":        {Methods: routes.Get(access.Known, a.query).Post(access.Known, a.query), Dialect: dialect1},
		"/ping":         {Methods: routes.Get(access.Anyone, a.ping), Open: true, Quiet: true},
		"/ready":        {Methods: routes.Get(access.Known, a.ready), Dialect: Dialect, Quiet: true, Probe: true},
		"/api/v2/query": {Methods: routes.Post(access.Known, rejectFlux), Dialect: Dialect},
		"/api/v2/orgs":  {Methods: routes.Get(access.Known, listOrganizations), Dialect: Dialect},
		"/api/v2/buckets": {
			Methods: routes.Get(access.Known, listBuckets).Post(access.Write, a.createBucket), Dialect: Dialect,
		},
	}
}
