package client

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
)

// Page is a response of GET /samples.
type Page struct {
	Body   io.Reader
	Header http.Header
	Next   string // the cursor of the next page; empty after the last one
}

// EachPage passes the pages of GET /samples to use. A limit of 0 requests everything as one page.
func (c *Client) EachPage(ctx context.Context, query url.Values, limit int, use func(Page) error) error {
	var page Page
	r := Request{Path: "/samples", Query: maps.Clone(query), Header: func(h http.Header) {
		page = Page{Header: h, Next: h.Get("X-RaftMetrics-Next")}
	}}
	if limit > 0 {
		r.Query.Set("limit", strconv.Itoa(limit))
	}
	for {
		_, err := c.Do(ctx, r, func(body io.Reader) error {
			page.Body = body
			return use(page)
		})
		if err != nil || page.Next == "" {
			return err
		}
		r.Query.Set("cursor", page.Next)
		if page.Header.Get("X-RaftMetrics-IDs") != "" { // Later tables need the column, too.
			r.Query.Set("ids", "true")
		}
	}
}
