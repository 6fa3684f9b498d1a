package client

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// CodeBadResponse is the error code for a response that is not the API's, such as a page or a redirect of a proxy.
const CodeBadResponse = "bad_response"

const (
	redirectsMax = 10
	// inspectedBytesMax bounds the start of a response that is held in memory to recognize it.
	inspectedBytesMax = 16 << 20
)

// keepMethod is the policy for redirects. After 301, 302 and 303, Go would send a GET, whose success means nothing.
func keepMethod(next *http.Request, via []*http.Request) error {
	switch {
	case next.Method != via[0].Method:
		return http.ErrUseLastResponse
	case len(via) >= redirectsMax:
		return errors.New("too many redirects")
	}
	return nil
}

// check returns an error unless resp is for the caller to read.
func (r Request) check(resp *http.Response) error {
	isSuccess := resp.StatusCode < http.StatusMultipleChoices
	if target, err := resp.Location(); err == nil && !isSuccess && resp.StatusCode < http.StatusBadRequest {
		return fault.Newf(fault.Internal, CodeBadResponse,
			"%s %s was not carried out: a redirect (%d) to %s would turn it into GET; "+
				"use the server's own address in --server, or let the proxy redirect with 308",
			r.Method, r.Path, resp.StatusCode, withoutSecrets(target))
	}
	switch {
	case !isSuccess && r.Accept == AnyStatus:
		return nil
	case !isSuccess && resp.StatusCode != r.Accept:
		return faultOf(resp)
	}
	body := &rereader{ReadCloser: resp.Body}
	resp.Body = body
	isExpected := r.shape()(resp, io.LimitReader(body, inspectedBytesMax))
	body.isRewound = true
	switch {
	case isExpected:
		return nil
	case body.err != nil:
		return body.err
	case !isSuccess:
		return faultOf(resp)
	}
	return fault.Newf(fault.Internal, CodeBadResponse,
		"the response to %s %s is not the API's: status %d, type %.60q; check --server, and whether a proxy or a "+
			"login page responds in its place",
		r.Method, withoutSecrets(resp.Request.URL), resp.StatusCode, cmp.Or(mediaType(resp), "none"))
}

func withoutSecrets(u *url.URL) string {
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}

func mediaType(resp *http.Response) string {
	media, _, _ := strings.Cut(resp.Header.Get("Content-Type"), ";")
	return strings.ToLower(strings.TrimSpace(media))
}

// rereader is a body that returns its start again once it is rewound.
type rereader struct {
	io.ReadCloser

	start     bytes.Buffer
	err       error // of reading the start, other than io.EOF
	isRewound bool
}

// Read implements io.Reader.
func (r *rereader) Read(b []byte) (int, error) {
	switch {
	case r.isRewound && r.start.Len() > 0:
		return r.start.Read(b)
	case r.err != nil:
		return 0, r.err
	case r.isRewound:
		return r.ReadCloser.Read(b)
	}
	n, err := r.ReadCloser.Read(b)
	r.start.Write(b[:n])
	if !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}
