package client

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// DeletionPreview is the server's response to the dry run of a deletion. The API of Prometheus puts it into Data.
type DeletionPreview struct {
	Data      *DeletionPreview
	From, To  string
	Selectors []struct {
		Selector        string
		Series, Samples int
		Exact           bool
		Metrics         []struct {
			Name            string
			Series, Samples int
		}
	}
}

// PreviewWait bounds the queries of a preview that may wait for the archive's store, which deletions do not need.
const PreviewWait = 3 * time.Second

// MetricDeletion returns the request that deletes what a query selects of a metric.
func MetricDeletion(name string, query url.Values) Request {
	return Request{Method: http.MethodDelete, Path: "/metrics/" + url.PathEscape(name), Query: query}
}

// PreviewDeletion returns the preview of a deletion with one selector.
func (c *Client) PreviewDeletion(ctx context.Context, req Request) (*DeletionPreview, error) {
	req.Query = maps.Clone(req.Query)
	req.Query.Set("dry_run", "true")
	response, err := FetchJSON[DeletionPreview](ctx, c, req)
	if err != nil {
		return nil, err
	}
	preview := cmp.Or(response.Data, &response)
	if len(preview.Selectors) != 1 {
		return nil, fault.New(fault.Internal, CodeBadResponse,
			"the server's response is not the preview of a deletion")
	}
	return preview, nil
}
