package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"time"
)

// FillWithDemo has binary write the demo's real metrics, which end now, to the server at url.
func FillWithDemo(ctx context.Context, binary, url string) error {
	cmd := exec.CommandContext(ctx, binary, "demo", "--server", url)
	cmd.Env = []string{"AUTH_TOKEN=" + Token}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("fill with the demo's data: %w\n%s", err, out)
	}
	return nil
}

// Client talks to a server as any HTTP client would.
type Client struct {
	url  string
	http *http.Client
}

// Response is a server's HTTP response.
type Response struct {
	Status int
	Header http.Header
	Body   string
}

// StatusError is a response with an unexpected status.
type StatusError struct {
	Response

	Request string // the method and the path
}

func (e *StatusError) Error() string {
	return fmt.Sprintf("%s returned %d: %s", e.Request, e.Status, e.Body)
}

// NewClient returns a client of p that keeps up to connections open.
func (p *Process) NewClient(connections int) *Client { return NewClient(p.URL, connections) }

// NewClient returns a client of the server at url that keeps up to connections open.
func NewClient(url string, connections int) *Client {
	return &Client{url: url, http: &http.Client{
		Timeout: time.Minute,
		Transport: &http.Transport{
			MaxConnsPerHost: connections, MaxIdleConnsPerHost: connections, MaxIdleConns: connections,
			DisableCompression: true,
		},
	}}
}

// URL returns the server's URL.
func (c *Client) URL() string { return c.url }

// WithTimeout returns a client with the same connections whose requests may take so long.
func (c *Client) WithTimeout(most time.Duration) *Client {
	return &Client{url: c.url, http: &http.Client{Timeout: most, Transport: c.http.Transport}}
}

// Close closes the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Do sends a request with the token; header holds further name, value pairs, which win.
func (c *Client) Do(ctx context.Context, method, path, body string, header ...string) (response Response, err error) {
	req, err := http.NewRequestWithContext(ctx, method, c.url+path, strings.NewReader(body))
	if err != nil {
		return Response{}, err
	}
	req.Header.Set("Authorization", "Bearer "+Token)
	if body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	if req.Header.Get("Authorization") == "" {
		req.Header.Del("Authorization")
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return Response{}, err
	}
	defer func() { err = errors.Join(err, resp.Body.Close()) }()
	var content bytes.Buffer
	if _, err := io.Copy(&content, resp.Body); err != nil {
		return Response{}, err
	}
	return Response{Status: resp.StatusCode, Header: resp.Header, Body: content.String()}, nil
}

// Get decodes the response to path into value. query holds name, value pairs. Any status but 200 is an error.
func (c *Client) Get(ctx context.Context, path string, value any, query ...string) error {
	values := url.Values{}
	for i := 0; i+1 < len(query); i += 2 {
		values.Add(query[i], query[i+1])
	}
	a, err := c.Do(ctx, http.MethodGet, path+"?"+values.Encode(), "")
	if err != nil {
		return err
	}
	if a.Status != http.StatusOK {
		return &StatusError{Request: "GET " + path, Response: a}
	}
	return json.Unmarshal([]byte(a.Body), value)
}

// Aggregations are the values of an aggregate response; nil means null.
type Aggregations map[string]*float64

// Window is one window of an aggregate response.
type Window struct {
	Start        time.Time    `json:"start"`
	End          time.Time    `json:"end"`
	Aggregations Aggregations `json:"aggregations"`
}

// Aggregate is the response of GET /aggregate.
type Aggregate struct {
	Metric       string       `json:"metric"`
	Aggregations Aggregations `json:"aggregations"`
	Window       string       `json:"window"`
	Windows      []Window     `json:"windows"`
}
