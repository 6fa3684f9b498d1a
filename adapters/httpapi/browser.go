package httpapi

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// defaultHeaders are set on every response, unless the endpoint overrides them. They disable all browser features that
// an API response does not need. All responses share the value slices.
var defaultHeaders = http.Header{
	"Cache-Control":                {"no-store"},
	"Content-Security-Policy":      {"default-src 'none'; frame-ancestors 'none'"},
	"Cross-Origin-Resource-Policy": {"same-origin"},
	"Referrer-Policy":              {"no-referrer"},
	"X-Content-Type-Options":       {"nosniff"},
}

var (
	errCrossOrigin = fault.New(fault.Forbidden, "cross_origin",
		"a browser sent this request for a page of another site; such requests need the header Authorization: "+
			"Bearer <token>")
	errHostName = fault.New(fault.Forbidden, "host_not_allowed",
		"the development token is public, so it is accepted only for localhost, an IP address or a name without a "+
			"dot; set AUTH_TOKEN")
	// A proxy may rewrite Host, so isLocalName does not keep its clients out.
	errProxied = fault.New(fault.Forbidden, "proxy_not_allowed",
		"the development token is public, so it is not accepted through a proxy; restart the node with an "+
			"AUTH_TOKEN of your own, and send that")
)

// checkCrossOrigin rejects a request that a browser sent for a cross-origin page without a CORS preflight. Browsers
// attach Basic credentials and client certificates automatically. Bearer and Token headers are set by the page, which
// requires a preflight.
func (s *Server) checkCrossOrigin(r *http.Request) error {
	if scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") ||
		strings.EqualFold(scheme, "Token") {
		return nil
	}
	if err := s.crossOrigin.Check(r); err != nil {
		return errCrossOrigin.WithCause(err)
	}
	return nil
}

// isLocalName reports whether the Host of a request can only refer to a machine on the client's own network. Any other
// name is open to DNS rebinding: a page's owner can point it at this server, and the browser then treats both as the
// same site.
func isLocalName(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || !strings.Contains(host, ".")
}

// proxyHeaders are the headers that reverse proxies add.
var proxyHeaders = []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"}

func isForwarded(header http.Header) bool {
	return slices.ContainsFunc(proxyHeaders, func(name string) bool { return len(header[name]) > 0 })
}
