// Command send sends the orders on standard input to RaftMetrics, and prints the total.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	batchSize      = 1000
	attemptTimeout = 30 * time.Second
	retryTimeout   = 5 * time.Minute
)

// An event with its own ID and time counts once, however often it is sent.
type event struct {
	Metric string            `json:"metric_name"`
	ID     string            `json:"id"`
	Time   time.Time         `json:"timestamp,omitzero"`
	Value  float64           `json:"value"`
	Tags   map[string]string `json:"tags"`
}

// result has what this program reads of a response.
type result struct {
	Errors       []struct{ ID, Reason string }
	Aggregations struct{ Count, Sum float64 }
}

// client is not safe for concurrent use.
type client struct {
	nodes []string // the first one is in use
	token string
}

// attempt makes a request once. After a transient failure, it also returns how long to wait.
func (c *client) attempt(ctx context.Context, method, path string, body []byte) (r result, _ time.Duration, _ error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, c.nodes[0]+path, bytes.NewReader(body))
	if err != nil {
		return r, 0, err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return r, time.Second, err
	}
	text, err := io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return r, time.Second, err
	}
	var pause time.Duration
	switch status := response.StatusCode; {
	case status < http.StatusMultipleChoices:
		err = json.Unmarshal(text, &r)
		return r, 0, err
	case status == http.StatusUnprocessableEntity:
		var partial struct{ Error result }
		if json.Unmarshal(text, &partial) == nil && partial.Error.Errors != nil { // The other events are stored.
			return partial.Error, 0, nil
		}
	case status >= http.StatusInternalServerError,
		status == http.StatusRequestTimeout,
		status == http.StatusTooManyRequests:
		seconds, _ := strconv.Atoi(response.Header.Get("Retry-After")) // 0 without one
		pause = time.Duration(max(1, seconds)) * time.Second
	}
	return r, pause, fmt.Errorf("%d %s", response.StatusCode, bytes.TrimSpace(text))
}

// call returns the response to a request. After a transient failure, it tries the next node.
func (c *client) call(ctx context.Context, method, path string, body []byte) (result, error) {
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	for {
		r, pause, err := c.attempt(ctx, method, path, body)
		if pause == 0 {
			return r, err
		}
		fmt.Fprintf(os.Stderr, "retrying after %s: %v\n", c.nodes[0], err)
		c.nodes = append(c.nodes[1:], c.nodes[0])
		select {
		case <-time.After(pause + rand.N(time.Second)):
		case <-ctx.Done():
			return r, fmt.Errorf("giving up: %w", err)
		}
	}
}

// send stores a batch, and returns how many of its events were rejected.
func (c *client) send(ctx context.Context, events []event) (rejected int, err error) {
	body, err := json.Marshal(events)
	if err != nil {
		return 0, err
	}
	r, err := c.call(ctx, http.MethodPost, "/metrics", body)
	for _, e := range r.Errors {
		fmt.Fprintf(os.Stderr, "rejected %s: %s\n", e.ID, e.Reason)
	}
	return len(r.Errors), err
}

// readBatch returns the next orders as events, and none at the end.
func readBatch(orders *json.Decoder) (batch []event, err error) {
	for len(batch) < batchSize {
		var order struct {
			Number   json.Number
			Time     time.Time
			Customer string
			Cents    *float64
		}
		if err := orders.Decode(&order); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		if order.Number == "" || order.Cents == nil {
			return nil, errors.New("an order has no number or no amount")
		}
		batch = append(batch, event{
			Metric: "order_cents", ID: order.Number.String(), Time: order.Time, Value: *order.Cents,
			Tags: map[string]string{"customer": order.Customer},
		})
	}
	return batch, nil
}

func run(ctx context.Context) (rejected int, err error) {
	c := client{nodes: strings.Split(os.Getenv("RAFTMETRICS_NODES"), ","), token: os.Getenv("AUTH_TOKEN")}
	for _, node := range c.nodes {
		if !strings.HasPrefix(node, "http://") && !strings.HasPrefix(node, "https://") {
			return 0, errors.New("each of RAFTMETRICS_NODES must begin with http:// or https://")
		}
	}
	for orders := json.NewDecoder(os.Stdin); ; {
		batch, err := readBatch(orders)
		if err != nil {
			return 0, err
		}
		if len(batch) == 0 {
			break
		}
		n, err := c.send(ctx, batch)
		if err != nil {
			return 0, err
		}
		rejected += n
	}
	total, err := c.call(ctx, http.MethodGet, "/aggregate?metric=order_cents&agg=count,sum", nil)
	if err != nil {
		return 0, err
	}
	fmt.Printf("%.0f orders, %.0f cents\n", total.Aggregations.Count, total.Aggregations.Sum)
	return rejected, nil
}

func main() {
	rejected, err := run(context.Background())
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	if err != nil || rejected > 0 {
		os.Exit(1)
	}
}
