package httpapi

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// unauthenticated returns the error for a request without a valid token. expired is the token's owner if the token has
// expired.
func unauthenticated(d *response.Dialect, expired access.Caller) error {
	if expired.Name() != "" {
		return fault.Newf(fault.Unauthenticated, "unauthenticated", "the token of %s has expired; request a new one",
			expired.Name())
	}
	header := "Bearer <token>"
	if d != nil {
		header = "Token <token>, or Basic with the token as password"
	}
	return fault.New(fault.Unauthenticated, "unauthenticated",
		"the request carries no valid token; send the header Authorization: "+header)
}

// caller authenticates r. It returns false if r has no valid token. Influx clients may use their own authentication
// schemes. So may any request that no endpoint serves, so that its error is about the path and not about the token.
func (s *Server) caller(r *http.Request, to routes.Route) (access.Caller, bool) {
	_, isServed := to.Methods.Find(r.Method)
	headers := r.Header.Values("Authorization")
	if len(headers) == 0 && (!isServed || (to.Dialect != nil && to.Dialect.PasswordInQuery)) {
		return s.config.Tokens.Find(queryPassword(r), s.now)
	}
	if len(headers) != 1 {
		return access.Caller{}, false
	}
	scheme, token, ok := strings.Cut(headers[0], " ")
	token = strings.Trim(token, " ")
	foreign := to.Influx != nil || to.Dialect != nil || !isServed
	switch {
	case !ok:
	case strings.EqualFold(scheme, "Bearer"):
		return s.config.Tokens.Find(token, s.now)
	case foreign && strings.EqualFold(scheme, "Token"):
		return s.findInfluxToken(token)
	case (foreign || isBasicRead(r, to)) && strings.EqualFold(scheme, "Basic"):
		_, password, _ := r.BasicAuth()
		return s.config.Tokens.Find(password, s.now)
	}
	return access.Caller{}, false
}

// findInfluxToken looks up a token, or user:password as InfluxDB 1.8 defines it. A token may contain a colon itself.
func (s *Server) findInfluxToken(text string) (access.Caller, bool) {
	caller, valid := s.config.Tokens.Find(text, s.now)
	if _, password, hasUser := strings.Cut(text, ":"); hasUser && caller.Name() == "" {
		return s.config.Tokens.Find(password, s.now)
	}
	return caller, valid
}

func isBearer(r *http.Request) bool {
	scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.EqualFold(scheme, "Bearer")
}

// isBasicRead reports whether r is a read that may use Basic authentication, as tools that take only a URL do. A
// request for a page of another origin may not: browsers add such credentials by themselves, also to a GET.
func isBasicRead(r *http.Request, to routes.Route) bool {
	op, _ := to.Methods.Find(r.Method)
	site := r.Header.Get("Sec-Fetch-Site")
	return (op.Scope == access.Read || op.Scope == access.ReadAll) && site != "cross-site" && site != "same-site"
}

// queryPassword returns the parameter p, in which InfluxDB 1.x clients send the password if they set no header.
func queryPassword(r *http.Request) string {
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return ""
	}
	return values.Get("p")
}

// now returns the cluster time, or the local time until the cluster time is known.
func (s *Server) now() time.Time {
	if s.started.Load() {
		return s.ports.Now()
	}
	return time.Now()
}
