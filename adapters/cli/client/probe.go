package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	probeTimeout  = 3 * time.Second
	probeBytesMax = 64 << 10
)

// Probe sends GET /health to the server, copies the response to out, and returns an error unless the status is 200.
// Without a token it sends GET /readyz.
func Probe(ctx context.Context, server Server, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	c := New(server)
	defer c.Close()
	path := "/health"
	if server.Token == "" {
		path = "/readyz"
	}
	status, err := c.Do(ctx, Request{Path: path, Accept: AnyStatus}, func(body io.Reader) error {
		_, err := io.Copy(out, io.LimitReader(body, probeBytesMax))
		return err
	})
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("not healthy: %d %s", status, http.StatusText(status))
	}
	return err
}
