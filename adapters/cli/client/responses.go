package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"time"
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
