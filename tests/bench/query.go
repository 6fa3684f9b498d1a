package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/workload"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	// A round takes about roundSpan, within requestsMin and requestsMax requests.
	roundSpan   = 300 * time.Millisecond
	requestsMin = 4
	requestsMax = 300
	warmUps     = 16 // each variant twice
	// narrowRequests is the number of requests in a round of a narrow query. With more, most would select series that
	// earlier ones have already brought into the systems' caches.
	narrowRequests = 40
	// Slow queries are warmed up by warmUpsMin requests, one for each queried field.
	warmUpsMin = 4
	warmUpSpan = 5 * time.Second
)

// queryStats is what a query cost one system.
type queryStats struct {
	rejected string          // why it has no figures
	wrong    error           // a wrong result, which invalidates the figures
	rounds   []time.Duration // the median of each round
	cpu      time.Duration   // of the server, over all rounds
	requests int
	next     int // the variant that the next round begins with
}

// String returns the figures, or why there are none.
func (a *queryStats) String() string {
	switch {
	case a.wrong != nil:
		return "wrong: " + a.wrong.Error()
	case a.rejected != "":
		return "rejected: " + a.rejected
	}
	return fmt.Sprintf("%v, CPU %v", a.median().Round(time.Microsecond), a.cpuEach().Round(time.Microsecond))
}

// median returns the median of the rounds' medians.
func (a *queryStats) median() time.Duration { return middle(a.rounds) }

func (a *queryStats) cpuEach() time.Duration { return a.cpu / time.Duration(max(1, a.requests)) }

func middle[T cmp.Ordered](of []T) (median T) {
	if len(of) == 0 {
		return median
	}
	sorted := slices.Sorted(slices.Values(of))
	return sorted[len(sorted)/2]
}

// runAll runs every query on all systems and returns the costs by query and system. Narrow queries come first, before
// others have warmed the caches.
func runAll(ctx context.Context, systems []*system, queries []workload.Query, rounds int) ([][]queryStats, error) {
	results := make([][]queryStats, len(queries))
	for _, narrow := range []bool{true, false} {
		for q, query := range queries {
			if query.Narrow != narrow {
				continue
			}
			var err error
			if results[q], err = runEach(ctx, systems, query, rounds); err != nil {
				return nil, err
			}
		}
	}
	return results, nil
}

// runEach runs a query on all systems, alternating round by round. A narrow query is not warmed up.
func runEach(ctx context.Context, systems []*system, query workload.Query, rounds int) ([]queryStats, error) {
	results, counts := make([]queryStats, len(systems)), make([]int, len(systems))
	for i, s := range systems {
		if query.Narrow {
			counts[i] = narrowRequests
			continue
		}
		latency, err := results[i].warmUp(ctx, s, query)
		if err != nil {
			return nil, fmt.Errorf("%s of %s: %w", query.Name, s.name, err)
		}
		counts[i] = max(requestsMin, min(requestsMax, int(roundSpan/max(1, latency))))
	}
	for range rounds {
		for i, s := range systems {
			if !results[i].valid() {
				continue
			}
			judge, err := results[i].round(ctx, s, query, counts[i])
			if err != nil {
				return nil, fmt.Errorf("%s of %s: %w", query.Name, s.name, err)
			}
			judge()
		}
	}
	for i, s := range systems {
		progress("%s of %s: %v", query.Name, s.name, &results[i])
	}
	return results, nil
}

// variants returns the query's requests for the system.
func (s *system) variants(q workload.Query) []workload.Request {
	if s.peer {
		return q.Theirs
	}
	return q.Ours
}

// warmUp runs every variant through each node and checks the results. Which nodes read and cache the data depends on
// the node that receives the query.
func (a *queryStats) warmUp(ctx context.Context, s *system, q workload.Query) (latency time.Duration, err error) {
	for _, url := range s.urls {
		if latency, err = a.warmUpAt(ctx, url, s.variants(q)); err != nil || !a.valid() {
			break
		}
	}
	return latency, err
}

func (a *queryStats) warmUpAt(
	ctx context.Context, url string, variants []workload.Request,
) (latency time.Duration, err error) {
	client := node.NewClient(url, 1)
	defer client.Close()
	began := time.Now()
	for i := 0; i < warmUps && a.valid() && (i < warmUpsMin || time.Since(began) < warmUpSpan); i++ {
		request := variants[i%len(variants)]
		sent := time.Now()
		response, err := client.Do(ctx, http.MethodGet, request.Path, "")
		latency = time.Since(sent)
		if err != nil {
			return 0, err
		}
		a.judge(request, response)
	}
	return latency, nil
}

// judge records a rejection or a wrong result.
func (a *queryStats) judge(request workload.Request, response node.Response) {
	if response.Status != http.StatusOK {
		a.rejected = fmt.Sprintf("%s responded %d: %.300s", request.Path, response.Status, response.Body)
	} else if err := request.Check(response.Body); err != nil {
		a.wrong = fmt.Errorf("%s: %w", request.Path, err)
	}
}

// valid reports whether the figures count.
func (a *queryStats) valid() bool { return a.rejected == "" && a.wrong == nil }

// round sends a number of requests on one connection and returns a function that checks all results.
func (a *queryStats) round(ctx context.Context, s *system, q workload.Query, count int) (judge func(), err error) {
	client := node.NewClient(s.urls[len(a.rounds)%len(s.urls)], 1)
	defer client.Close()
	variants := s.variants(q)
	if _, err := client.Do(ctx, http.MethodGet, "/health", ""); err != nil { // opens the connection
		return nil, err
	}
	first := a.next
	a.next += count
	latencies, responses := make([]time.Duration, count), make([]node.Response, count)
	cpu := s.cpu()
	for i := range count {
		sent := time.Now()
		response, err := client.Do(ctx, http.MethodGet, variants[(first+i)%len(variants)].Path, "")
		latencies[i], responses[i] = time.Since(sent), response
		if err != nil {
			return nil, err
		}
	}
	a.cpu += s.cpu() - cpu
	a.requests += count
	a.rounds = append(a.rounds, middle(latencies))
	return func() {
		for i, response := range responses {
			a.judge(variants[(first+i)%len(variants)], response)
		}
	}, nil
}
