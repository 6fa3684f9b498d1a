// Package client is the HTTP client that the commands use.
package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// serverTimeoutDefault is the longest that a server takes for a request without the parameter timeout, as for a
	// flush.
	serverTimeoutDefault = 15 * time.Minute
	// responseMargin is how much longer the client waits, so that the server's own error arrives first.
	responseMargin = time.Minute
	// errorBytesMax bounds how much of an error response is read.
	errorBytesMax = 64 << 10
)

// Server describes how to connect to a server.
type Server struct {
	URL   string
	Token string
	// TokenFor returns a token with a scope that Token lacks, or "". It may be nil.
	TokenFor func(scope string) string
	TLS      *tls.Config // for https URLs; nil uses Go's defaults
}

// Request describes an HTTP request.
type Request struct {
	Method      string // GET if empty
	Path        string // escaped
	Query       url.Values
	Body        []byte
	ContentType string // of Body; JSON if empty
	Encoding    string // of Body, such as snappy; none if empty
	Key         string // Idempotency-Key, if not empty
	Accept      int    // a status of 300 or more that is not an error; 0: none, AnyStatus: all
	// Header is called with the header of a successful response. It may be nil.
	Header func(http.Header)
}

// responseWait returns how long the start of the response may take.
func (r Request) responseWait() time.Duration {
	asked, _ := time.ParseDuration(r.Query.Get("timeout")) // Without one the server's default holds.
	return max(asked, serverTimeoutDefault) + responseMargin
}

var errNoResponse = errors.New("it has accepted the request, but sent no response in time")

// AnyStatus is the Request.Accept that passes every error response to the caller.
const AnyStatus = -1

// Client sends requests to one server and reuses its connections. It is safe for concurrent use.
type Client struct {
	server Server
	token  atomic.Pointer[string] // the token that was selected last
	http   *http.Client
}

// New returns a client for server. The caller must call Close.
func New(server Server) *Client {
	c := &Client{server: server, http: &http.Client{
		Transport:     &http.Transport{DisableCompression: true, TLSClientConfig: server.TLS},
		CheckRedirect: keepMethod,
	}}
	c.token.Store(&server.Token)
	return c
}

// NewPrometheus is New for the URL of a Prometheus, which the user has given in field.
func NewPrometheus(field string, server Server) (*Client, error) {
	if !strings.Contains(server.URL, "://") {
		server.URL = "http://" + server.URL
	}
	if u, err := url.Parse(server.URL); err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return nil, fault.Field(field, "is no URL", "that of Prometheus, such as http://localhost:9090")
	}
	return New(server), nil
}

// URL returns the server's base URL, without a trailing slash.
func (c *Client) URL() string { return strings.TrimSuffix(c.server.URL, "/") }

// Close closes the connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Get sends GET path and passes the response body to use.
func (c *Client) Get(ctx context.Context, path string, use func(io.Reader) error) error {
	_, err := c.Do(ctx, Request{Path: path}, use)
	return err
}

// Fetch is like Do, but returns the whole response body.
func (c *Client) Fetch(ctx context.Context, r Request) (response []byte, err error) {
	_, err = c.Do(ctx, r, func(body io.Reader) (err error) {
		response, err = io.ReadAll(body)
		return err
	})
	return response, err
}

// Do sends a request, passes the response body to use, and returns the status. For an error status it returns a fault
// with the server's message instead. The fault is of kind Invalid if the request was invalid. A success
// that is not the response of the API is a fault too, with CodeBadResponse.
func (c *Client) Do(ctx context.Context, r Request, use func(io.Reader) error) (status int, err error) {
	first := *c.token.Load()
	status, err = c.try(ctx, r, first, use)
	if scope := MissingScope(err); scope != "" && c.server.TokenFor != nil {
		if token := c.server.TokenFor(scope); token != "" && token != first {
			c.token.Store(&token)
			return c.try(ctx, r, token, use)
		}
	}
	return status, err
}

// detailScope is the error detail with the scope that the token lacks.
const detailScope = "scope"

// MissingScope returns the scope for lack of which the server rejected a request, or "".
func MissingScope(err error) string {
	if err == nil || fault.KindOf(err) != fault.Forbidden {
		return ""
	}
	for _, d := range fault.From(err).Details() {
		if scope, ok := d.Value.(string); ok && d.Name == detailScope {
			return scope
		}
	}
	return ""
}

// try sends the request once.
func (c *Client) try(ctx context.Context, r Request, token string, use func(io.Reader) error) (status int, err error) {
	waiting, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r.Method = cmp.Or(r.Method, http.MethodGet)
	req, err := c.request(waiting, r, token)
	if err != nil {
		return 0, err
	}
	overdue := time.AfterFunc(r.responseWait(), func() { cancel(errNoResponse) })
	resp, err := c.http.Do(req)
	overdue.Stop()
	if err != nil {
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
		if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
			return 0, fault.Newf(fault.Unavailable, "untrusted_server",
				"the certificate of %s is not trusted: %v; %s", c.URL(), cause(err), certificateRemedy(err))
		}
		if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" { // a TLS alert
			return 0, fault.Newf(fault.Unavailable, "tls_rejected",
				"%s rejected the connection: %v; pass a certificate that it trusts with --client-cert and --client-key",
				c.URL(), alert.Err)
		}
		return 0, fault.Newf(fault.Unavailable, "no_server",
			"no server responds at %s: %v; start one with `raftmetrics`, or select another one with --server",
			c.URL(), cause(err))
	}
	defer func() { err = errors.Join(err, resp.Body.Close()) }()
	if err := r.check(resp); err != nil {
		return resp.StatusCode, err
	}
	if r.Header != nil {
		r.Header(resp.Header)
	}
	return resp.StatusCode, use(resp.Body)
}

// certificateRemedy says what to do about a certificate that failed verification.
func certificateRemedy(err error) string {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return "renew the certificate, or correct this machine's clock"
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return "use one of its names in --server, or issue a certificate for this one"
	}
	return "pass the certificate of its CA with --ca"
}

func (c *Client) request(ctx context.Context, r Request, token string) (*http.Request, error) {
	target := c.URL() + r.Path
	if len(r.Query) > 0 {
		target += "?" + r.Query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, r.Method, target, bytes.NewReader(r.Body))
	if err != nil {
		return nil, fault.Field("--server", "is "+strconv.Quote(c.server.URL), "a URL such as http://localhost:8080")
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	if len(r.Body) > 0 {
		if r.ContentType == "" {
			r.ContentType = "application/json"
		}
		req.Header.Set("Content-Type", r.ContentType)
	}
	if r.Encoding != "" {
		req.Header.Set("Content-Encoding", r.Encoding)
	}
	if r.Key != "" {
		req.Header.Set("Idempotency-Key", r.Key)
	}
	return req, nil
}

// cause strips the method and URL from an error of http.Client, since the user did not write them.
func cause(err error) error {
	if of, ok := errors.AsType[*url.Error](err); ok {
		return of.Err
	}
	return err
}

// kinds maps the statuses that commands distinguish to error kinds. All others are Internal.
var kinds = map[int]fault.Kind{
	http.StatusBadRequest:         fault.Invalid,
	http.StatusUnauthorized:       fault.Unauthenticated,
	http.StatusForbidden:          fault.Forbidden,
	http.StatusNotFound:           fault.NotFound,
	http.StatusConflict:           fault.Conflict,
	http.StatusTooManyRequests:    fault.Exhausted,
	http.StatusServiceUnavailable: fault.Unavailable,
	http.StatusGatewayTimeout:     fault.Timeout,
}

// IsAbsent reports whether the server says that the subject of a request does not exist. The 404 of a proxy, or that of
// a wrong path prefix, says nothing about it.
func IsAbsent(err error) bool {
	return fault.KindOf(err) == fault.NotFound &&
		!slices.Contains([]string{"", "route_not_found"}, fault.From(err).Code())
}

// DetailSamples is the error detail with the number of affected samples.
const DetailSamples = "samples"

// faultOf parses an error response: {"error":{"code","message"}}, {"code","message"} for line protocol, or
// {"errorType","error":"message"} for Prometheus.
func faultOf(resp *http.Response) error {
	text, _ := io.ReadAll(io.LimitReader(resp.Body, errorBytesMax)) // a partial body is still useful
	type report struct {
		Code, Message, Scope string
		// These are the PromQL that an error advises, and its times.
		Query, Time, Start, End, Step string
		Samples                       json.RawMessage // a count, or the positions of rejected samples
	}
	var response struct {
		Error     json.RawMessage
		ErrorType string
		report
	}
	found := report{}
	if json.Unmarshal(text, &response) == nil && json.Unmarshal(response.Error, &found) != nil {
		found = response.report
		if json.Unmarshal(response.Error, &found.Message) == nil {
			found.Code = response.ErrorType
		}
	}
	if found.Message == "" {
		found.Message = resp.Status + " " + strings.TrimSpace(string(text))
	}
	kind := kinds[resp.StatusCode]
	if kind == fault.Unauthenticated {
		found.Message += "; on the command line, use --token or AUTH_TOKEN"
	}
	e := fault.New(kind, found.Code, found.Message)
	if found.Scope != "" {
		e = e.WithDetail(detailScope, found.Scope)
	}
	for _, detail := range [][2]string{
		{aggregate.DetailQuery, found.Query},
		{aggregate.DetailTime, found.Time},
		{aggregate.DetailStart, found.Start},
		{aggregate.DetailEnd, found.End},
		{aggregate.DetailStep, found.Step},
	} {
		if name, value := detail[0], detail[1]; value != "" {
			e = e.WithDetail(name, value)
		}
	}
	if samples, err := strconv.ParseInt(string(found.Samples), 10, 64); err == nil && samples > 0 {
		e = e.WithDetail(DetailSamples, samples)
	}
	if seconds, err := strconv.Atoi(resp.Header.Get("Retry-After")); err == nil {
		e = e.WithRetryAfter(time.Duration(seconds) * time.Second)
	}
	return e
}
