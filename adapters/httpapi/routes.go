package httpapi

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/gorilla/mux"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/prometheus"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// routeNone is the route label of requests that match no route, and of writes to a wrong path.
const routeNone = "none"

// route builds the table of all routes, from the server's own and those of the APIs.
func (s *Server) route() {
	s.routes = routes.Table{
		"/":          {Methods: routes.Get(access.Anyone, s.getHome), Open: true, Quiet: true},
		"/ui":        {Methods: routes.Get(access.Anyone, s.getHome), Open: true, Quiet: true},
		"/ui/":       {Methods: routes.Get(access.Anyone, s.getConsole), Open: true, Quiet: true},
		"/graph":     {Methods: routes.Get(access.Anyone, s.getGraph), Open: true, Quiet: true},
		"/ui/{file}": {Methods: routes.Get(access.Anyone, s.getConsole), Open: true, Quiet: true},

		"/ui/{folder}/{file}":             {Methods: routes.Get(access.Anyone, s.getConsole), Open: true, Quiet: true},
		"/ui/{folder}/{subfolder}/{file}": {Methods: routes.Get(access.Anyone, s.getConsole), Open: true, Quiet: true},
		"/ui/{hash}/{folder}/{subfolder}/{file}": {
			Methods: routes.Get(access.Anyone, s.getConsole), Open: true, Quiet: true,
		},

		"/openapi.yaml": {Methods: routes.Get(access.Anyone, s.getOpenAPI), Open: true, Quiet: true},
		"/livez":        {Methods: routes.Get(access.Anyone, liveness("live")), Open: true, Quiet: true},
		"/readyz":       {Methods: routes.Get(access.Anyone, s.readiness("ready")), Open: true, Quiet: true},
		"/-/healthy":    {Methods: routes.Get(access.Anyone, liveness(healthyText)), Open: true, Quiet: true},
		"/-/ready":      {Methods: routes.Get(access.Anyone, s.readiness(readyText)), Open: true, Quiet: true},
		"/health": {
			Methods: routes.Get(access.Read, s.getHealth), Influx: s.influx.Health, Quiet: true, Probe: true,
		},
		"/metrics": {Methods: routes.Get(access.ReadAll, s.getMetrics).
			Post(access.Write, s.needsPorts(s.data.PostMetrics)), Quiet: true},

		"/debug/pprof/{profile}": {Methods: routes.Get(access.Admin, s.getProfile)},
		"/tokens":                {Methods: routes.Get(access.Admin, s.getTokens)},
	}
	maps.Copy(s.routes, s.data.Routes(s.needsPorts))
	maps.Copy(s.routes, s.admin.Routes(s.needsPorts))
	maps.Copy(s.routes, s.influx.Routes(s.needsPorts))
	maps.Copy(s.routes, s.prometheus.Routes(s.needsPorts))
	maps.Copy(s.routes, s.alertmanager.Routes(s.needsPorts))
	// Paths are matched encoded and uncleaned, so that a name can contain any character: a/b is a%2Fb, and ".." is a
	// valid name. The router tries its patterns one by one, so it gets only those with variables; match looks up the
	// others.
	s.router = mux.NewRouter().UseEncodedPath().SkipClean(true)
	for _, pattern := range slices.Sorted(maps.Keys(s.routes)) {
		if strings.Contains(pattern, "{") {
			s.router.Path(pattern).Name(pattern)
		}
	}
}

// match finds the route of a request. Paths without variables are looked up in the table, which is safe because an
// encoded path cannot contain the braces of a pattern.
func (s *Server) match(r *http.Request) (pattern string, found routes.Route, vars map[string]string) {
	path := r.URL.EscapedPath()
	if len(path) > pathBytesMax {
		return routeNone, routes.Route{}, nil
	}
	return s.matchPath(path)
}

func (s *Server) matchPath(path string) (pattern string, found routes.Route, vars map[string]string) {
	// Clients append paths to addresses that end with a slash. Further on, two slashes are an empty name.
	for strings.HasPrefix(path, "//") {
		path = path[1:]
	}
	if found, exact := s.routes[path]; exact {
		return path, found, nil
	}
	if rest, found := prometheus.WithoutPrefix(path); found {
		return s.matchPath(rest)
	}
	plain, _ := url.PathUnescape(path) // EscapedPath returns only valid escapes
	r := &http.Request{URL: &url.URL{Path: plain, RawPath: path}}
	var m mux.RouteMatch
	if !s.router.Match(r, &m) || m.Route == nil {
		return routeNone, routes.Route{}, nil
	}
	pattern = m.Route.GetName()
	return pattern, s.routes[pattern], m.Vars
}

// operationOf returns the route's operation for method, or an error that lists the allowed methods.
func operationOf(rt routes.Route, x *response.Exchange, method string) (routes.Operation, error) {
	if rt.Methods == nil {
		return routes.Operation{}, fault.New(fault.NotFound, "route_not_found",
			"this path does not exist; GET /openapi.yaml lists all paths; if a name contains a /, send it as %2F")
	}
	if o, ok := rt.Methods.Find(method); ok {
		return o, nil
	}
	allowed := make([]string, 0, len(rt.Methods)+1)
	for m := range rt.Methods {
		allowed = append(allowed, m)
		if m == http.MethodGet {
			allowed = append(allowed, http.MethodHead)
		}
	}
	slices.Sort(allowed)
	list := strings.Join(allowed, ", ")
	x.Header().Set("Allow", list)
	return routes.Operation{}, fault.New(fault.Invalid, response.CodeMethodNotAllowed,
		"this path does not support the method; use "+list)
}
