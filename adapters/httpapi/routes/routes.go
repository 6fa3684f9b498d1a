// Package routes describes the API's paths: their methods, the scope that each requires, and the clients that they
// serve.
package routes

import (
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
)

// Endpoint serves one method of a route. It writes the response to x, or returns an error to respond with. vars are the
// path variables.
type Endpoint func(x *response.Exchange, r *http.Request, vars map[string]string) error

// Operation is one method of a route.
type Operation struct {
	Scope   access.Scope // required of the caller's token
	Handler Endpoint
}

// Operations are the methods of a route. GET also serves HEAD. They are built by functions, so that none can lack a
// scope.
type Operations map[string]Operation

// Route is a path pattern with its methods.
type Route struct {
	Methods Operations
	Open    bool              // needs no token and does not count as a request in flight
	Dialect *response.Dialect // nil for native API clients
	Tabular bool              // read by spreadsheets and the like, which send a password only after a Basic challenge
	Quiet   bool              // polled every few seconds, so responses are logged at debug level
	Probe   bool              // a health check, exempt from the token's concurrency limit
	// Influx is set for a native read that InfluxDB clients also call, with their authentication schemes. It serves
	// those whose token may only write.
	Influx Endpoint
}

// Table maps patterns to routes.
type Table map[string]Route

// Get returns operations with GET.
func Get(scope access.Scope, handler Endpoint) Operations {
	return Operations{http.MethodGet: {scope, handler}}
}

// Post returns operations with POST.
func Post(scope access.Scope, handler Endpoint) Operations { return Operations{}.Post(scope, handler) }

// Delete returns operations with DELETE.
func Delete(scope access.Scope, handler Endpoint) Operations {
	return Operations{}.Delete(scope, handler)
}

// Both returns operations for a read that clients may send as GET, or as POST with the parameters in the body.
func Both(scope access.Scope, handler Endpoint) Operations {
	return Get(scope, handler).Post(scope, handler)
}

// Find returns the operation that serves a method.
func (o Operations) Find(method string) (Operation, bool) {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	op, found := o[method]
	return op, found
}

// Post adds POST.
func (o Operations) Post(scope access.Scope, handler Endpoint) Operations {
	o[http.MethodPost] = Operation{scope, handler}
	return o
}

// Put adds PUT.
func (o Operations) Put(scope access.Scope, handler Endpoint) Operations {
	o[http.MethodPut] = Operation{scope, handler}
	return o
}

// Delete adds DELETE.
func (o Operations) Delete(scope access.Scope, handler Endpoint) Operations {
	o[http.MethodDelete] = Operation{scope, handler}
	return o
}
