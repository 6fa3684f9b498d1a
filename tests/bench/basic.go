package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	basicShape = "basic"
	// basicSpan is how long each number of connections writes: first alone, and then beside readers.
	basicSpan = 3 * time.Second
	// readInterval is the pause between two requests of a reader.
	readInterval = 5 * time.Millisecond
)

// basicAPI sends the single requests of the shape basic. Each writer has a series, or key, of its own.
type basicAPI interface {
	write(ctx context.Context, client *node.Client, writer int) error
	latest(ctx context.Context, client *node.Client) error
	// count returns the number of all writes.
	count(ctx context.Context, client *node.Client) (int64, error)
}

// metricsAPI is the basicAPI of a node.
type metricsAPI struct{}

func (metricsAPI) write(ctx context.Context, client *node.Client, writer int) error {
	body := fmt.Sprintf(`{"metric_name":"cpu_usage","value":75.5,"tags":{"host":"web-%d"}}`, writer)
	response, err := client.Do(ctx, http.MethodPost, "/metrics", body)
	if err == nil && response.Status != http.StatusCreated {
		err = fmt.Errorf("a write got %d: %s", response.Status, response.Body)
	}
	return err
}

func (metricsAPI) latest(ctx context.Context, client *node.Client) error {
	return client.Get(ctx, "/metrics/cpu_usage", new(struct{}))
}

func (metricsAPI) count(ctx context.Context, client *node.Client) (int64, error) {
	var result struct{ Aggregations struct{ Count int64 } }
	err := client.Get(ctx, "/aggregate", &result, "metric", "cpu_usage")
	return result.Aggregations.Count, err
}

// measureBasic measures single requests on one system after the other: alone, beside panels, and during maintenance.
func measureBasic(ctx context.Context, o options, folder string, out io.Writer) error {
	for _, part := range []struct {
		name    string
		measure func(context.Context, options, string, io.Writer) error
	}{{"requests", measureAlone}, {"panels", measurePanels}, {"flushes", measureMaintenance}} {
		if o.chosen != "" && !slices.Contains(strings.Split(o.chosen, ","), part.name) {
			continue
		}
		if err := part.measure(ctx, o, folder, out); err != nil {
			return err
		}
	}
	return nil
}

// measureAlone prints the throughput, cost and latency of single requests.
func measureAlone(ctx context.Context, o options, folder string, out io.Writer) error {
	o.peer = "" // It acknowledges writes before they are durable.
	chosen := append(o.singleNodes(), o.threeNodes()...)
	if o.etcd != "" {
		chosen = append(chosen, etcdStarter("etcd", 1), etcdStarter("three etcd", clusterNodes))
	}
	_, _ = fmt.Fprintln(out, "| system \t| connections \t| writes a second \t| CPU µs a write "+latencyHeadings)
	_, _ = fmt.Fprintln(out, "|---\t|---\t|---\t|---\t|---\t|---\t|---\t|")
	for _, one := range chosen {
		if err := o.withSystems(ctx, folder, []starter{one}, func(t *trial) error {
			measure := func() error { return measureRequests(ctx, t.systems[0], cmp.Or(o.span, basicSpan), out) }
			if t.systems[0].isEtcd {
				return measure()
			}
			return t.profiled(ctx, basicShape, t.systems, measure)
		}); err != nil {
			return fmt.Errorf("%s: %w", one.name, err)
		}
	}
	return nil
}

// measureRequests prints a row for each number of connections.
func measureRequests(ctx context.Context, s *system, span time.Duration, out io.Writer) error {
	load, err := newBasicLoad(ctx, s)
	if err != nil {
		return err
	}
	pause := func(ctx context.Context) error { return fleet.Pause(ctx, span) }
	for _, connections := range []int{1, 16, 256} {
		cpu, began := s.cpu(), time.Now()
		alone, err := load.run(ctx, basicClients{writers: connections}, pause)
		if err != nil {
			return err
		}
		writes := float64(len(alone.write))
		rate, cost := writes/time.Since(began).Seconds(), float64((s.cpu()-cpu).Microseconds())/writes
		mixed, err := load.run(ctx, basicClients{writers: connections, hasReaders: true}, pause)
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(out, "| %s \t| %d \t| %.0f \t| %.0f %v\n", s.name, connections, rate, cost, mixed)
	}
	return nil
}
