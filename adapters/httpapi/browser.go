package httpapi

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// defaultHeaders are those of every answer that sets no others. They forbid browsers everything that an answer of the API
// does not need. Answers share the values.
var defaultHeaders = http.Header{
	"Cache-Control":                {"no-store"},
	"Content-Security-Policy":      {"default-src 'none'; frame-ancestors 'none'"},
	"Cross-Origin-Resource-Policy": {"same-origin"},
	"Referrer-Policy":              {"no-referrer"},
	"X-Content-Type-Options":       {"nosniff"},
}

var (
	errCrossOrigin = fault.New(fault.Forbidden, "cross_origin", "a browser sent this request for a page of another site; such requests need the header Authorization: Bearer <token>")
	errHostName    = fault.New(fault.Forbidden, "host_not_allowed",
		"the development token is public, so it is accepted only for localhost, an IP address or a name without a dot; set AUTH_TOKEN")
)

// fromOtherSite returns an error if a browser sent r for a page of another site that needed no permission for it. Browsers
// send Basic and certificates by themselves. Bearer and Token are from the page, which has to ask this server first.
func (s *Server) fromOtherSite(r *http.Request) error {
	if scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") || strings.EqualFold(scheme, "Token") {
		return nil
	}
	if err := s.crossOrigin.Check(r); err != nil {
		return errCrossOrigin.WithCause(err)
	}
	return nil
}

// isLocalName reports whether the Host of a request can only be a machine of the client's own network. Any other name may
// belong to a page whose owner lets it resolve to this server, and to the browser they are then the same site.
func isLocalName(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || !strings.Contains(host, ".")
}

// proxyHeaders are those that reverse proxies add.
var proxyHeaders = []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"}

func isForwarded(header http.Header) bool {
	return slices.ContainsFunc(proxyHeaders, func(name string) bool { return len(header[name]) > 0 })
}

// DevelopmentTokenExposed reports whether a request with the development token has come through a proxy. A proxy may
// rewrite Host, so isLocalName does not keep its clients out.
func (s *Server) DevelopmentTokenExposed() bool { return s.exposed.Load() }
