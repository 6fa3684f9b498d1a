package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const largeClusterNodes = 6

// The rows of the shape six.
const (
	rowNodeCPU    = "a known sample, CPU µs a node"
	rowBusiestCPU = "the same, on the busiest node"
	rowDivided    = "CPU time a node, relative to three nodes"
	rowNetwork    = "bytes between nodes, a sample"
	rowNodeMemory = "peak MiB a node"
)

// measureSix sends the same requests to three and to six nodes, through all of their nodes in turn.
func measureSix(ctx context.Context, o options, folder string, out io.Writer) error {
	var chosen []starter
	for _, s := range o.singleNodes() {
		switch s.name {
		case "one":
			chosen = append(chosen, equalNodes(o.binary, "", clusterNodes), equalNodes(o.binary, "", largeClusterNodes))
		case "before":
			chosen = append(chosen, equalNodes(o.before, " before", clusterNodes),
				equalNodes(o.before, " before", largeClusterNodes))
		default:
			chosen = append(chosen, s)
		}
	}
	for _, size := range o.sizes {
		if err := o.withSystems(ctx, folder, chosen, func(t *trial) error {
			all, err := t.measureSix(ctx, size)
			if err == nil {
				title := fmt.Sprintf("%d active series, %d connections", size, o.connections)
				t.printFigures(out, title, []string{rowNodeCPU, rowBusiestCPU, rowDivided, rowNetwork, rowNodeMemory},
					all)
			}
			return err
		}); err != nil {
			return fmt.Errorf("%d series: %w", size, err)
		}
	}
	return nil
}

// equalNodes starts a cluster of control nodes, which share the replicas evenly.
func equalNodes(binary, suffix string, count int) starter {
	name := fmt.Sprintf("%d nodes%s", count, suffix)
	return starter{name, func(ctx context.Context, o options, folder string) (*system, error) {
		o.binary = binary
		return startCluster(ctx, o, name, fleet.Options{Folder: folder, Controls: count, Direct: true})
	}}
}

func (t *trial) measureSix(ctx context.Context, size int) ([]figures, error) {
	all, known := t.newFigures(), t.knownScrapes(size)
	const warmUp = largeClusterNodes + warmUpScrapes // Every node has then received every series.
	pods := scrape.NewPods(t.seed, 0, size/scrape.SeriesPerPod, warmUp+known, time.Now())
	if _, err := t.sendPods(ctx, pods.Scrapes(warmUp)); err != nil {
		return nil, err
	}
	cpu, network := make([][]time.Duration, len(t.systems)), make([]int64, len(t.systems))
	for i, s := range t.systems {
		for _, pid := range s.pids {
			cpu[i] = append(cpu[i], node.CPUOf(pid))
		}
		var err error
		if network[i], err = s.networkBytes(); err != nil {
			return nil, err
		}
	}
	samples := float64(size * known)
	if err := t.profiled(ctx, fmt.Sprint("six-", size), t.systems, func() error {
		costs, err := t.sendPods(ctx, pods.Scrapes(known))
		for i, s := range t.systems {
			all[i][rowNodeCPU] = costs[i] / float64(len(s.pids))
			for k, pid := range s.pids {
				cpu[i][k] = node.CPUOf(pid) - cpu[i][k]
			}
			all[i][rowBusiestCPU] = float64(slices.Max(cpu[i]).Microseconds()) / samples
			bytes, failure := s.networkBytes()
			all[i][rowNetwork], err = float64(bytes-network[i])/samples, errors.Join(err, failure)
		}
		return err
	}); err != nil {
		return nil, err
	}
	for i, s := range t.systems {
		memory, err := node.MemoryOf(s.pids...)
		if err != nil {
			return nil, err
		}
		all[i][rowNodeMemory] = float64(memory.Peak/mebi) / float64(len(s.pids))
		if len(s.pids) == largeClusterNodes {
			all[i][rowDivided] = all[i][rowNodeCPU] / all[i-1][rowNodeCPU]
		}
	}
	return all, t.checkPods(ctx, pods)
}
