package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/month"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	queryDurationMax = 5 * time.Minute
	// memoryPoll is how often the memory of a system is read while it runs a query.
	memoryPoll = 25 * time.Millisecond
	// afterResponse is how long after a response CPU time still counts for the query: a system may collect garbage, or
	// start the process for the next statement.
	afterResponse = 100 * time.Millisecond
	// afterSmallResponse replaces it for the queries of dashboards, which cost little more than idling for that long.
	afterSmallResponse = time.Millisecond
)

// queryCost is what a query took of one system.
type queryCost struct {
	first, repeated time.Duration   // CPU time of the first run, and the mean of the following ones
	nodes           []time.Duration // the part of first of each node, without child processes
	latency         time.Duration   // the median of the following runs
	memory          int64           // the most resident bytes seen, with those of child processes
	rejected        string          // the response, if a run was rejected
	wrong           error
}

func (c queryCost) valid() bool { return c.rejected == "" && c.wrong == nil }

func (c queryCost) String() string {
	switch {
	case c.wrong != nil:
		return "WRONG: " + c.wrong.Error()
	case c.rejected != "":
		return "rejected: " + c.rejected
	}
	return fmt.Sprintf("CPU %v at first, then %v", c.first.Round(time.Millisecond), c.repeated.Round(time.Millisecond))
}

// measureQuery has a query computed once and then rounds times more, and verifies every response.
func (s *system) measureQuery(
	ctx context.Context, q month.Query, want month.Result, rounds int,
) (cost queryCost, err error) {
	err = s.withoutReuse(ctx, func() (err error) {
		cost, err = s.runQuery(ctx, q, want, rounds)
		return err
	})
	return cost, err
}

func (s *system) runQuery(ctx context.Context, q month.Query, want month.Result, rounds int) (queryCost, error) {
	client := node.NewClient(s.urls[0], 1).WithTimeout(queryDurationMax)
	defer client.Close()
	tolerance := month.Exact
	switch {
	case s.peer && q.OfDashboard:
		tolerance = month.Rough
	case s.peer:
		tolerance = month.Similar
	}
	pause := afterResponse
	if q.OfDashboard {
		pause = afterSmallResponse
	}
	var cost queryCost
	verified := map[string]bool{}
	var latencies []time.Duration
	for run := 0; run <= rounds && cost.valid(); run++ {
		vary := s.asNew
		if q.OfDashboard && !s.peer { // Different panels have terms in common.
			vary = variantOf
		}
		path, err := vary(q.Path)
		if err != nil {
			return cost, err
		}
		highest := watchHighest(ctx, memoryPoll, s.residentWithChildren)
		nodes := s.cpuOfEach()
		cpu, began := s.cpuWithChildren(), time.Now()
		response, err := client.Do(ctx, q.Method, path, q.Body, linesHeaders...)
		latency := time.Since(began)
		cost.memory = max(cost.memory, highest())
		if err == nil {
			err = fleet.Pause(ctx, pause)
		}
		if err != nil {
			return cost, err
		}
		if used := s.cpuWithChildren() - cpu; run == 0 {
			cost.first = used
			for i, now := range s.cpuOfEach() {
				cost.nodes = append(cost.nodes, now-nodes[i])
			}
		} else {
			cost.repeated += used / time.Duration(rounds)
			latencies = append(latencies, latency)
		}
		if response.Status != http.StatusOK {
			cost.rejected = fmt.Sprintf("%d %.200s", response.Status, response.Body)
			break
		}
		if verified[response.Body] {
			continue
		}
		verified[response.Body] = true
		got, err := q.Parse(response.Body)
		if err == nil {
			err = got.Compare(want, tolerance)
		}
		cost.wrong = err
	}
	cost.latency = middle(latencies)
	return cost, nil
}

func (s *system) cpuOfEach() (all []time.Duration) {
	for _, pid := range s.pids {
		all = append(all, node.CPUOf(pid))
	}
	return all
}

// cpuWithChildren is cpu with the CPU time of the processes that run statements in SQL, also of those that have ended.
func (s *system) cpuWithChildren() (total time.Duration) {
	for _, pid := range node.WithChildren(s.pids) {
		total += node.CPUOf(pid) + node.CPUOfEndedChildren(pid)
	}
	return total
}

func (s *system) residentWithChildren() (total int64) {
	for _, pid := range node.WithChildren(s.pids) {
		memory, _ := node.MemoryOf(pid) // A child may have ended.
		total += memory.Resident
	}
	return total
}
