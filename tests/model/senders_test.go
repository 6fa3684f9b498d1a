package model

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// separateSenders has two replicas without an ID export through one Collector. Each must get a series of its own. An
// administrator then removes their entry.
func (w *world) separateSenders() error {
	job, now := w.unique("replicas"), w.now()
	var resources []string
	for replica, total := range []int{500, 100_000} {
		resources = append(resources, fmt.Sprintf(
			`{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":%q}}]},"scopeMetrics":[{"metrics":[`+
				`{"name":"served","sum":{"aggregationTemporality":2,"isMonotonic":true,"dataPoints":[`+
				`{"startTimeUnixNano":"%d","timeUnixNano":"%d","asInt":%d}]}}]}]}`,
			job,
			now.Add(-time.Duration(1+replica)*time.Hour).UnixNano(),
			now.UnixNano(),
			total,
		))
	}
	export := `{"resourceMetrics":[` + strings.Join(resources, ",") + "]}"
	if err := w.change(local, func(ctx context.Context, c *node.Client) error {
		_, err := send(ctx, c, http.MethodPost, otlpPath, export, "Content-Type", jsonType)
		return err
	}); err != nil {
		return err
	}
	id := ""
	if err := w.change(local, func(ctx context.Context, c *node.Client) (err error) {
		id, err = separationOf(ctx, c, job, now)
		return err
	}); err != nil {
		return err
	}
	err := w.change(local, call(http.MethodDelete, "/senders/"+id, ""))
	if hasStatus(err, http.StatusNotFound) { // An earlier attempt has removed it.
		return nil
	}
	return err
}

// separationOf checks the samples of separateSenders, and returns the ID of their entry.
func separationOf(ctx context.Context, c *node.Client, job string, at time.Time) (string, error) {
	var stored node.Aggregate
	err := c.Get(ctx, "/aggregate", &stored, "metric", "served_total", "tag.job", job, "agg", "sum",
		"from", at.Add(-time.Second).Format(time.RFC3339))
	if err != nil {
		return "", err
	}
	if sum := stored.Aggregations["sum"]; sum == nil || *sum != 100_500 {
		return "", fmt.Errorf("a sample of %s has replaced the other one", job)
	}
	body, err := send(ctx, c, http.MethodGet, "/senders", "")
	if err != nil {
		return "", err
	}
	var list struct{ Senders []struct{ ID, Job string } }
	if err := json.Unmarshal([]byte(body), &list); err != nil {
		return "", err
	}
	for _, entry := range list.Senders {
		if entry.Job == job {
			return entry.ID, nil
		}
	}
	return "", fmt.Errorf("GET /senders lacks %s: %s", job, body)
}
