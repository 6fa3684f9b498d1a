package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/month"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// balancedLoads is how often a dashboard is loaded: once new, and then as refreshes.
const balancedLoads = 6

// measureBalancer loads a new dashboard several times through the shipped load balancer, and through one node.
func (t *refreshTrial) measureBalancer(ctx context.Context) error {
	for i, s := range t.systems {
		if s.cluster == nil {
			continue
		}
		haproxy, url, err := t.startBalancer(ctx, s)
		if err != nil {
			return err
		}
		err = t.compareBalanced(ctx, i, url)
		haproxy.Kill()
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

func (t *refreshTrial) compareBalanced(ctx context.Context, system int, balancer string) error {
	s := t.systems[system]
	for _, url := range s.urls { // Each node then has the samples in its cache.
		if _, _, err := t.loadRepeatedly(ctx, s, url, 2); err != nil {
			return err
		}
	}
	for range t.rounds {
		want, direct, errDirect := t.loadRepeatedly(ctx, s, s.urls[0], balancedLoads)
		got, balanced, errBalanced := t.loadRepeatedly(ctx, s, balancer, balancedLoads)
		if err := errors.Join(errDirect, errBalanced); err != nil {
			return err
		}
		if err := comparePanels(got, want, month.Exact); err != nil {
			return err
		}
		t.note("six loads through one node: CPU ms", system, float64(direct)/milliseconds)
		t.note("six loads through the balancer: CPU ms", system, float64(balanced)/milliseconds)
	}
	return nil
}

// loadRepeatedly loads a new variant of the week's dashboard. It returns the last results, and the total CPU time.
func (t *refreshTrial) loadRepeatedly(
	ctx context.Context, s *system, url string, loads int,
) (results []month.Result, total time.Duration, err error) {
	panels := month.Week.Requests(t.incoming.End())
	for _, paths := range panels {
		for i := range paths {
			if paths[i], err = variantOf(paths[i]); err != nil {
				return nil, 0, err
			}
		}
	}
	browser := node.NewClient(url, browserConnections).WithTimeout(queryDurationMax)
	defer browser.Close()
	for range loads {
		var cpu time.Duration
		if results, cpu, err = s.loadPanels(ctx, browser, panels, unvaried); err != nil {
			return nil, 0, err
		}
		total += cpu
	}
	return results, total, nil
}

// startBalancer starts HAProxy with deploy/haproxy.cfg before the nodes of a system.
func (t *refreshTrial) startBalancer(ctx context.Context, s *system) (_ *node.Process, url string, _ error) {
	shipped, errRead := os.ReadFile("deploy/haproxy.cfg")
	address, errAddress := fleet.FreeAddress(ctx, "127.0.0.1")
	if err := errors.Join(errRead, errAddress); err != nil {
		return nil, "", err
	}
	config := strings.Replace(node.WithoutForwarding(string(shipped)), "bind :80", "bind "+address, 1)
	for i, n := range s.cluster.Nodes {
		config = strings.ReplaceAll(config, fmt.Sprintf("10.0.0.%d:8080", i+1), n.Address)
	}
	if strings.Count(config, "\n    server ")+1 != strings.Count(config, " 127.") {
		return nil, "", fmt.Errorf("not all addresses of the load balancer are those of this run:\n%s", config)
	}
	file := filepath.Join(t.folder, "haproxy.cfg")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return nil, "", err
	}
	haproxy, err := node.Spawn(ctx, t.haproxy, nil, "-db", "-n", "400", "-f", file)
	if err != nil {
		return nil, "", err
	}
	client := node.NewClient("http://"+address, 1)
	defer client.Close()
	if err := fleet.Await(ctx, startDurationMax, func(ctx context.Context) error {
		_, err := client.Do(ctx, http.MethodGet, "/readyz", "")
		return err
	}); err != nil {
		haproxy.Kill()
		return nil, "", fmt.Errorf("%w; HAProxy's log:\n%s", err, haproxy.Log())
	}
	return haproxy, client.URL(), nil
}
