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

// route builds the table of all routes.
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
			Post(access.Write, s.needsPorts(s.postMetrics)), Quiet: true},
		"/metrics/{name}": {Methods: routes.Get(access.Read, s.needsPorts(s.getLatest)).
			Delete(access.Admin, s.needsPorts(s.deleteMetric))},
		"/aggregate": {Methods: routes.Get(access.Read, s.needsPorts(s.getAggregate))},
		"/series":    {Methods: routes.Get(access.Read, s.needsPorts(s.getSeries))},
		"/samples": {Methods: routes.Get(access.Read, s.needsPorts(s.getSamples)).
			Post(access.Admin, s.needsPorts(s.postSamples)), Tabular: true},
		"/sql": {Methods: routes.Get(access.Read, s.needsPorts(s.getSQL)).
			Post(access.Read, s.needsPorts(s.postSQL)), Tabular: true},
		"/import":     {Methods: routes.Post(access.Write, s.needsPorts(s.postImport))},
		"/series/top": {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getSeriesTop))},

		"/queries":      {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getQueries))},
		"/queries/{id}": {Methods: routes.Delete(access.Admin, s.needsPorts(s.deleteQuery))},

		"/senders":      {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getSeparations))},
		"/senders/{id}": {Methods: routes.Delete(access.Admin, s.needsPorts(s.deleteSeparation))},

		"/rules": {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getRuleFiles))},
		"/rules/{name}": {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getRuleFile)).
			Put(access.Admin, s.needsPorts(s.putRuleFile)).
			Delete(access.Admin, s.needsPorts(s.deleteRuleFile))},
		"/rules/{name}/groups":   {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getRuleGroups))},
		"/rules/{name}/edit":     {Methods: routes.Post(access.Admin, s.needsPorts(s.postRuleEdit))},
		"/rules/{name}/evaluate": {Methods: routes.Post(access.Admin, s.needsPorts(s.postBackfill))},

		"/dashboards": {Methods: routes.Get(access.Read, s.needsPorts(s.getDashboards)).
			Post(access.Admin, s.needsPorts(s.postDashboard))},
		"/dashboards/{name}": {Methods: routes.Get(access.Read, s.needsPorts(s.getDashboard)).
			Put(access.Admin, s.needsPorts(s.putDashboard)).
			Delete(access.Admin, s.needsPorts(s.deleteDashboard))},

		"/debug/pprof/{profile}": {Methods: routes.Get(access.Admin, s.getProfile)},

		"/tokens": {Methods: routes.Get(access.Admin, s.getTokens)},

		"/alerts/notifications": {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getNotifications))},

		"/alerts/test": {Methods: routes.Post(access.Admin, s.needsPorts(s.postTestAlert))},

		"/summary/alerts":  {Methods: routes.Get(access.Read, s.needsPorts(s.getAlertSummary))},
		"/summary/targets": {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getTargetSummary))},
		"/summary/ingest":  {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getIngestSummary))},

		"/cluster":            {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getCluster))},
		"/cluster/nodes":      {Methods: routes.Post(access.Admin, s.needsPorts(s.postNode))},
		"/cluster/nodes/{id}": {Methods: routes.Delete(access.Admin, s.needsPorts(s.deleteNode))},
		"/cluster/key":        {Methods: routes.Post(access.Admin, s.needsPorts(s.postKey))},
		"/cluster/rebalance":  {Methods: routes.Post(access.Admin, s.needsPorts(s.postRebalance))},
		"/cluster/upgrade":    {Methods: routes.Post(access.Admin, s.needsPorts(s.postUpgrade))},
		"/cluster/retention": {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getRetention)).
			Put(access.Admin, s.needsPorts(s.putRetention))},
		"/cluster/flush":  {Methods: routes.Post(access.Admin, s.needsPorts(s.postFlush))},
		"/cluster/backup": {Methods: routes.Get(access.Admin, s.needsPorts(s.getBackup))},
		"/cluster/verify": {Methods: routes.Get(access.Admin, s.needsPorts(s.getVerify))},

		"/cluster/backup/increment": {Methods: routes.Post(access.Admin, s.needsPorts(s.postIncrement))},

		"/cluster/archive": {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getArchive)).
			Put(access.Admin, s.needsPorts(s.putArchive)).Delete(access.Admin, s.needsPorts(s.deleteArchive))},
		"/cluster/archive/verify": {Methods: routes.Post(access.Admin, s.needsPorts(s.postArchiveVerify))},
		"/cluster/archive/adopt":  {Methods: routes.Post(access.Admin, s.needsPorts(s.postArchiveAdopt))},
		"/cluster/archive/forget": {Methods: routes.Post(access.Admin, s.needsPorts(s.postArchiveForget))},
		"/cluster/archive/detach": {Methods: routes.Post(access.Admin, s.needsPorts(s.postArchiveDetach))},
		"/cluster/archive/reopen": {Methods: routes.Post(access.Admin, s.needsPorts(s.postArchiveReopen))},

		"/cluster/retention/preview": {Methods: routes.Post(access.ReadAll, s.needsPorts(s.postPreview))},
		"/cluster/retention/confirm": {Methods: routes.Get(access.ReadAll, s.needsPorts(s.getBacklog)).
			Post(access.Admin, s.needsPorts(s.postConfirm))},
	}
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
			"this path does not exist; GET /openapi.yaml lists those that do, and a / in a name is sent as %2F")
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
