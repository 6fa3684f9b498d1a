// Command send sends the orders on standard input to RaftMetrics, and prints the total.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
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
	Code   string
	Errors []struct {
		Index      int
		ID, Reason string
	}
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
	for _, warning := range response.Header.Values("X-RaftMetrics-Warning") {
		fmt.Fprintln(os.Stderr, "warning:", warning)
	}
	var pause time.Duration
	switch status := response.StatusCode; {
	case status < http.StatusMultipleChoices:
		err = json.Unmarshal(text, &r)
		return r, 0, err
	case status == http.StatusBadRequest, status == http.StatusUnprocessableEntity:
		var failure struct{ Error result }
		if json.Unmarshal(text, &failure) == nil && failure.Error.Errors != nil { // It names the events at fault.
			return failure.Error, 0, nil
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

// send stores the valid events of a batch, and returns how many others it has reported.
func (c *client) send(ctx context.Context, batch []event) (rejected int, err error) {
	var events [][]byte
	for _, e := range batch {
		encoded, err := json.Marshal(e)
		if err != nil { // as for NaN
			fmt.Fprintf(os.Stderr, "set aside %+v: %v\n", e, err)
			rejected++
			continue
		}
		events = append(events, encoded)
	}
	for len(events) > 0 {
		r, err := c.call(ctx, http.MethodPost, "/metrics", fmt.Appendf(nil, "[%s]", bytes.Join(events, []byte(","))))
		rejected += len(r.Errors)
		if r.Code != "invalid_batch" { // Unless the call has failed, the other events are stored.
			for _, e := range r.Errors {
				fmt.Fprintf(os.Stderr, "rejected %s: %s\n", e.ID, e.Reason)
			}
			return rejected, err
		}
		for _, e := range slices.Backward(r.Errors) { // Nothing is stored, so send the others again.
			fmt.Fprintf(os.Stderr, "set aside %s: %s\n", events[e.Index], e.Reason)
			events = slices.Delete(events, e.Index, e.Index+1)
		}
	}
	return rejected, nil
}

func eventOf(line []byte) (event, error) {
	var order struct {
		Number   json.Number
		Time     time.Time
		Customer string
		Cents    *float64
	}
	if err := json.Unmarshal(line, &order); err != nil {
		return event{}, err
	}
	if order.Number == "" || order.Cents == nil {
		return event{}, errors.New("the order has no number or no amount")
	}
	return event{
		Metric: "order_cents", ID: order.Number.String(), Time: order.Time, Value: *order.Cents,
		Tags: map[string]string{"customer": order.Customer},
	}, nil
}

// readBatch returns the next orders as events, and none at the end. It reports and counts the invalid lines.
func readBatch(lines *bufio.Scanner) (batch []event, invalid int) {
	for len(batch) < batchSize && lines.Scan() {
		line := bytes.TrimSpace(lines.Bytes())
		if e, err := eventOf(line); err == nil {
			batch = append(batch, e)
		} else if len(line) > 0 {
			fmt.Fprintf(os.Stderr, "set aside %s: %v\n", line, err)
			invalid++
		}
	}
	return batch, invalid
}

func run(ctx context.Context) (rejected int, err error) {
	c := client{nodes: strings.Split(os.Getenv("RAFTMETRICS_NODES"), ","), token: os.Getenv("AUTH_TOKEN")}
	for _, node := range c.nodes {
		if !strings.HasPrefix(node, "http://") && !strings.HasPrefix(node, "https://") {
			return 0, errors.New("each of RAFTMETRICS_NODES must begin with http:// or https://")
		}
	}
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, math.MaxInt)
	for {
		batch, invalid := readBatch(lines)
		rejected += invalid
		if len(batch) == 0 {
			break
		}
		n, err := c.send(ctx, batch)
		if err != nil {
			return 0, err
		}
		rejected += n
	}
	if err := lines.Err(); err != nil {
		return 0, err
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
