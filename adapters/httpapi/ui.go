package httpapi

import (
	"net/http"
	"net/url"
	"path"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/console"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// getConsole serves a file of the web console. It needs no token: the page prompts for one when it calls the API.
func (s *Server) getConsole(x *response.Exchange, r *http.Request, vars map[string]string) error {
	name := path.Join(vars["hash"], vars["folder"], vars["subfolder"], vars["file"])
	if name == "" {
		name = console.Page
	}
	file, ok := s.console[name]
	if !ok {
		return fault.New(fault.NotFound, "route_not_found", "the console has no such file; it begins at /ui/")
	}
	h := x.Header()
	h.Set("Content-Security-Policy", console.ContentSecurityPolicy)
	h.Set("ETag", file.ETag)
	h.Set("Cache-Control", "no-cache") // may be cached, but must be revalidated
	if file.Immutable {
		h.Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	if r.Header.Get("If-None-Match") == file.ETag {
		x.WriteHeader(http.StatusNotModified)
		return nil
	}
	x.Send(r, http.StatusOK, file.ContentType, file.Body)
	return nil
}

// getGraph redirects links to Prometheus' graph page, which notifications contain, to the same expression in the
// console.
func (s *Server) getGraph(x *response.Exchange, r *http.Request, _ map[string]string) error {
	query := url.Values{"mode": {"promql"}, "promql": {r.URL.Query().Get("g0.expr")}}
	redirect(x, "ui/#/explore?"+query.Encode())
	return nil
}

// getHome redirects browsers to the console. They keep the fragment, as in Alertmanager's links to /#/alerts.
func (s *Server) getHome(x *response.Exchange, _ *http.Request, _ map[string]string) error {
	redirect(x, "ui/")
	return nil
}

// redirect sends a relative location, which stays below a proxy's path prefix. http.Redirect would make it absolute.
func redirect(x *response.Exchange, location string) {
	x.Header().Set("Location", location)
	x.WriteHeader(http.StatusFound)
}
