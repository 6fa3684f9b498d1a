package httpapi

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"runtime/debug"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// ServeHTTP serves one request. It matches the route, checks the token and the limits, calls the endpoint, and logs and
// counts the response.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Compare what the client sent: r.URL.Path is decoded, and a proxy that hides the path may compare the encoded
	// form.
	if s.config.NodeLink != nil && r.RequestURI == NodeLinkPath {
		s.config.NodeLink.ServeHTTP(w, r)
		return
	}
	began := time.Now()
	delete(r.Header, "Cookie") // unused, and HTTP/2 can expand a few bytes to a megabyte of it
	pattern, found, vars := s.match(r)
	x := &response.Exchange{ResponseWriter: w, Route: pattern, Dialect: found.Dialect, ID: s.ids.Of(r)}
	x.Pretty = found.Dialect == nil && response.TakePretty(r)
	maps.Copy(x.Header(), defaultHeaders)
	x.Header().Set(response.HeaderRequestID, x.ID)
	defer s.discards.Run(x, r.Body)
	defer s.finish(x, r, found, began)
	if err := s.dispatch(x, r, found, vars); err != nil {
		dropStreamBody(r)
		x.SendFault(r, err)
	}
}

// dropStreamBody discards the unread body of an HTTP/2 request. net/http would buffer 1 MiB for each connection,
// outside the budget for bodies, for as long as a client without a token delays reading the response.
func dropStreamBody(r *http.Request) {
	if r.ProtoMajor > 1 {
		_ = r.Body.Close() // cannot fail
	}
}

var errHTTPSRequired = fault.New(fault.Invalid, "https_required",
	"this server speaks HTTPS; use a URL that begins with https://")

// dispatch is the part of ServeHTTP that authorizes the request and calls the endpoint.
func (s *Server) dispatch(x *response.Exchange, r *http.Request, found routes.Route, vars map[string]string) error {
	if admission.IsPlaintextRejected(r.Context()) {
		return errHTTPSRequired
	}
	if err := s.checkCrossOrigin(r); err != nil {
		return err
	}
	if found.Open {
		// unauthenticated clients may never read the response, so they do not count against the request and connection
		// limits
		dropStreamBody(r)
		op, err := operationOf(found, x, r.Method)
		if err != nil {
			x.Caller, x.Authenticated = s.caller(r, found) // it may be a sender with the console's URL
			return explainWrongPath(x, r, err)
		}
		return op.Handler(x, r, vars)
	}
	x.Caller, x.Authenticated = s.caller(r, found)
	if !x.Authenticated {
		x.Header().Set("WWW-Authenticate", `Bearer realm="raftmetrics"`)
		offersBasic := found.Dialect != nil || found.Tabular
		if offersBasic && r.Header.Get("Authorization") == "" && r.Header.Get("Sec-Fetch-Site") == "" {
			// a browser would prompt for a password
			x.Header().Add("WWW-Authenticate", `Basic realm="raftmetrics"`)
		}
		return unauthenticated(found.Dialect, x.Caller)
	}
	done, served := admission.MarkServing(r.Context())
	defer done()
	if !served {
		x.Header().Set("Connection", "close")
		return admission.ErrTooManyConnections
	}
	if x.Caller.IsPublic() && isForwarded(r.Header) {
		return errProxied
	}
	if x.Caller.IsPublic() && !isLocalName(r.Host) {
		return errHostName
	}
	op, err := operationOf(found, x, r.Method)
	if err != nil {
		return explainWrongPath(x, r, err)
	}
	if found.Influx != nil && !isBearer(r) && !x.Caller.May(op.Scope) {
		op = routes.Operation{Scope: access.Write, Handler: found.Influx}
	}
	if op.Scope == access.Admin || op.Scope == access.Silence {
		beginAudit(x, r.Method, vars)
	}
	if err := x.Caller.Require(op.Scope); err != nil {
		return err
	}
	x.Caller.RecordUse()
	// At the limit, evict a request whose body has stalled. It is about to return, so this one can take its slot.
	if !s.requests.Enter(s.config.RequestsInFlightMax) && (!s.evictStalled() || !s.requests.Enter(-1)) {
		return admission.ErrTooManyRequests
	}
	defer s.requests.Leave()
	if !found.Probe {
		leave, err := x.Caller.Enter()
		if err != nil {
			return err
		}
		defer leave()
	}
	r = r.WithContext(inbound.WithPermission(r.Context(), x.Caller.Permission()))
	if op.Scope == access.Write || found.Probe {
		return op.Handler(x, r, vars)
	}
	return s.admit(x, r, op.Handler, vars)
}

func (s *Server) evictStalled() bool { return s.readBodies.EvictStalled() || s.bodies.EvictStalled() }

// admit calls an endpoint once the weight of the URL is admitted. The endpoint adds that of a body to x.Ticket.
func (s *Server) admit(x *response.Exchange, r *http.Request, serve routes.Endpoint, vars map[string]string) error {
	ctx, ticket := s.config.Gate.Open(r.Context(), admit.Options{
		WaitMax: s.config.QueryTimeout, Interrupt: x.Interrupt,
	})
	defer ticket.Close()
	x.Ticket = ticket
	if err := admission.AdmitParams(x, r.URL.RawQuery); err != nil {
		return err
	}
	return ticket.Explain(serve(x, r.WithContext(ctx), vars))
}

// finish turns a panic into an error response, then writes the access log and notifies the observer.
func (s *Server) finish(x *response.Exchange, r *http.Request, found routes.Route, began time.Time) {
	recovered := recover()
	if err, ok := recovered.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		panic(recovered)
	}
	if recovered != nil {
		s.config.Logger.Error().Str("request_id", x.ID).Str("panic", fmt.Sprint(recovered)).
			Str("stack", string(debug.Stack())).Msg("request panicked")
		if x.Status != 0 { // the response has started: abort the connection so that the client sees the failure
			panic(http.ErrAbortHandler)
		}
		x.SendFault(r, fault.New(fault.Internal, "internal", "panicked"))
	}
	if x.Status == 0 { // an endpoint that wrote nothing sent an empty 200
		x.Status = http.StatusOK
	}
	duration := time.Since(began)
	s.logAccess(x, r, found, duration)
	s.logAudit(x, r)
	s.config.Observer.RequestDone(methodLabel(r.Method), x.Route, x.Status, x.Code(), x.Sent, duration)
	if x.Aborted {
		panic(http.ErrAbortHandler)
	}
}

// methodLabel maps unknown methods to "other", to keep client input out of logs and metrics.
func methodLabel(method string) string {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete,
		http.MethodOptions:
		return method
	}
	return "other"
}
