package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// DecodeInto decodes a response into value, unless it is empty.
func DecodeInto(value any) func(io.Reader) error {
	return func(body io.Reader) error {
		if err := json.NewDecoder(body).Decode(value); err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read the server's response: %w", err)
		}
		return nil
	}
}

// Now returns the cluster's time, because this machine's clock may differ.
func (c *Client) Now(ctx context.Context) (time.Time, error) {
	var health struct{ Time time.Time }
	_, err := c.Do(ctx, Request{Path: "/health", Accept: http.StatusServiceUnavailable}, DecodeInto(&health))
	if err == nil && health.Time.IsZero() {
		return time.Now().UTC(), nil
	}
	return health.Time, err
}

// MillisOf returns the time of a point in a response of Prometheus' API, in Unix milliseconds.
func MillisOf(point [2]any) int64 {
	seconds, _ := point[0].(float64)
	return int64(math.Round(seconds * 1000))
}

// ParseTime parses the value of a time flag the way the server parses its parameters. A nil zone is UTC.
func (c *Client) ParseTime(
	ctx context.Context, flag, value string, zone *time.Location,
) (at metric.Timestamp, err error) {
	var now time.Time
	if calendar.IsRelativeTime(value) {
		if now, err = c.Now(ctx); err != nil {
			return 0, err
		}
	}
	return calendar.ParseTimeIn("--"+flag, value, now, flag == "to", calendar.NewZone(cmp.Or(zone, time.UTC)))
}

// FetchJSON sends a request and decodes the response.
func FetchJSON[T any](ctx context.Context, c *Client, r Request) (response T, err error) {
	_, err = c.Do(ctx, r, DecodeInto(&response))
	return response, err
}
