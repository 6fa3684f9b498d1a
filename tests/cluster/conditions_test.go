package cluster

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// shardGauge returns a node's values of a metric with the label shard, by shard.
func shardGauge(ctx context.Context, n *fleet.Node, name string) (values [shards]float64, _ error) {
	response, err := n.Client.Do(ctx, http.MethodGet, "/metrics", "")
	if err != nil {
		return values, err
	}
	for id := range values {
		series := fmt.Sprintf(`%s{shard="%d"}`, name, id)
		_, rest, _ := strings.Cut(response.Body, "\n"+series+" ")
		value, _, _ := strings.Cut(rest, "\n")
		if values[id], err = strconv.ParseFloat(value, 64); err != nil {
			return values, fmt.Errorf("read %s of %s: %w", series, n.Name, err)
		}
	}
	return values, nil
}

// awaitNewEntries waits until each replica of a node has applied some more log entries. It needs a load.
func awaitNewEntries(t *testing.T, n *fleet.Node) {
	t.Helper()
	const appliedIndex, entries = "raftmetrics_shard_applied_index", 20
	var before [shards]float64
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) (err error) {
		before, err = shardGauge(ctx, n, appliedIndex)
		return err
	}))
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
		applied, err := shardGauge(ctx, n, appliedIndex)
		if err != nil {
			return err
		}
		for id := range applied {
			if want := before[id] + entries; applied[id] < want {
				return fmt.Errorf("%s has applied shard %d up to %v, want %v", n.Name, id, applied[id], want)
			}
		}
		return nil
	}))
}

// awaitNoShardServes waits until a node has noticed that it has no quorum.
func awaitNoShardServes(t *testing.T, n *fleet.Node) {
	t.Helper()
	must(t, fleet.Await(t.Context(), recoveryMax, func(ctx context.Context) error {
		serving, err := shardGauge(ctx, n, "raftmetrics_shard_serving")
		if err == nil && serving != [shards]float64{} {
			err = fmt.Errorf("the shards that serve on %s are %v", n.Name, serving)
		}
		return err
	}))
}

// awaitInactive waits until no leader counts a stopped node as an active follower, for which it would retain more log.
func awaitInactive(t *testing.T, f *fleet.Fleet, stopped *fleet.Node) {
	t.Helper()
	const inactiveAfter = 2 * time.Second // two election timeouts
	for _, n := range f.Others(stopped) {
		must(t, fleet.Await(t.Context(), recoveryMax, func(ctx context.Context) error {
			v, err := n.View(ctx)
			if err != nil {
				return err
			}
			for _, peer := range v.Nodes {
				if peer.ID == stopped.Name && peer.LastHeardMillis > inactiveAfter.Milliseconds() {
					return nil
				}
			}
			return fmt.Errorf("%s has recently heard from %s: %+v", n.Name, stopped.Name, v.Nodes)
		}))
	}
}
