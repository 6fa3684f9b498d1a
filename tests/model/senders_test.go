package model

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// separateSenders has two replicas without an ID export through one Collector. Each must get a series of its own. An
// administrator then removes their entry, after which they must keep those series.
func (w *world) separateSenders() error {
	job, now := w.unique("replicas"), w.now()
	if err := w.exportReplicas(job, now, now); err != nil {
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
	if mentions(err, "upgrade_needed") && w.level < int(cluster.SendersLevel) {
		return nil
	}
	isRemoved := err == nil || hasStatus(err, http.StatusNotFound) // by this attempt or an earlier one
	if !isRemoved {
		return err
	}
	if w.level < int(cluster.SendersLevel) { // A node of the last release may have removed it without a remnant.
		return nil
	}
	if err := w.exportReplicas(job, now, now.Add(time.Millisecond)); err != nil {
		return err
	}
	return w.change(local, func(ctx context.Context, c *node.Client) error {
		var stored node.Aggregate
		err := c.Get(ctx, "/aggregate", &stored, "metric", "served_total", "tag.job", job, "agg", "count,increase")
		if err != nil {
			return err
		}
		count, increase := stored.Aggregations["count"], stored.Aggregations["increase"]
		if count == nil || increase == nil || *count != 4 || *increase != 0 {
			return fmt.Errorf("the replicas of %s have not kept their series after the removal", job)
		}
		return nil
	})
}

// exportReplicas exports the unchanging totals of two replicas that started hours before a time.
func (w *world) exportReplicas(job string, first, at time.Time) error {
	var resources []string
	for replica, total := range []int{500, 100_000} {
		resources = append(resources, fmt.Sprintf(
			`{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":%q}}]},"scopeMetrics":[{"metrics":[`+
				`{"name":"served","sum":{"aggregationTemporality":2,"isMonotonic":true,"dataPoints":[`+
				`{"startTimeUnixNano":"%d","timeUnixNano":"%d","asInt":%d}]}}]}]}`,
			job,
			first.Add(-time.Duration(1+replica)*time.Hour).UnixNano(),
			at.UnixNano(),
			total,
		))
	}
	export := `{"resourceMetrics":[` + strings.Join(resources, ",") + "]}"
	return w.change(local, func(ctx context.Context, c *node.Client) error {
		_, err := send(ctx, c, http.MethodPost, otlpPath, export, "Content-Type", jsonType)
		return err
	})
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
