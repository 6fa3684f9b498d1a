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
	// A round takes about roundSpan, but for askedMin and askedMax requests.
	roundSpan = 300 * time.Millisecond
	askedMin  = 4
	askedMax  = 300
	warmUps   = 16 // each variant twice
	// narrowAsked is the number of requests in a round of a narrow question: with more of them most would be about
	// series that earlier ones have had the systems read.
	narrowAsked = 40
	// Slow questions are warmed by warmUpsMin requests: each field that is asked for once.
	warmUpsMin = 4
	warmUpSpan = 5 * time.Second
)

// asked is what a question took of one system.
type asked struct {
	rejected string          // why it has no figures
	wrong    error           // a wrong answer, which makes the figures worthless
	rounds   []time.Duration // the median of each round
	cpu      time.Duration   // of the server, over all rounds
	requests int
	next     int // the variant that the next round begins with
}

// String returns the figures, or why there are none.
func (a *asked) String() string {
	switch {
	case a.wrong != nil:
		return "wrong: " + a.wrong.Error()
	case a.rejected != "":
		return "refused: " + a.rejected
	}
	return fmt.Sprintf("%v, CPU %v", a.median().Round(time.Microsecond), a.cpuEach().Round(time.Microsecond))
}

// median returns the median of the rounds' medians.
func (a *asked) median() time.Duration { return middle(a.rounds) }

func (a *asked) cpuEach() time.Duration { return a.cpu / time.Duration(max(1, a.requests)) }

func middle[T cmp.Ordered](of []T) (median T) {
	if len(of) == 0 {
		return median
	}
	sorted := slices.Sorted(slices.Values(of))
	return sorted[len(sorted)/2]
}

// askAll asks all systems every question and returns what each took, by question and system. Narrow questions come
// first, when no other has had the systems read their series.
func askAll(ctx context.Context, systems []*system, queries []workload.Query, rounds int) ([][]asked, error) {
	results := make([][]asked, len(queries))
	for _, narrow := range []bool{true, false} {
		for q, query := range queries {
			if query.Narrow != narrow {
				continue
			}
			var err error
			if results[q], err = askEach(ctx, systems, query, rounds); err != nil {
				return nil, err
			}
		}
	}
	return results, nil
}

// askEach asks all systems a question, round by round in alternation. A narrow one is not warmed up.
func askEach(ctx context.Context, systems []*system, query workload.Query, rounds int) ([]asked, error) {
	results, counts := make([]asked, len(systems)), make([]int, len(systems))
	for i, s := range systems {
		if query.Narrow {
			counts[i] = narrowAsked
			continue
		}
		latency, err := results[i].warmUp(ctx, s, query)
		if err != nil {
			return nil, fmt.Errorf("%s of %s: %w", query.Name, s.name, err)
		}
		counts[i] = max(askedMin, min(askedMax, int(roundSpan/max(1, latency))))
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

// asks returns the question's form for the system.
func (s *system) asks(q workload.Query) []workload.Ask {
	if s.peer {
		return q.Theirs
	}
	return q.Ours
}

// warmUp asks every variant and checks the answers, through each node: which nodes read for a question, and
// keep what they read, depends on the one that is asked.
func (a *asked) warmUp(ctx context.Context, s *system, q workload.Query) (latency time.Duration, err error) {
	for _, url := range s.urls {
		if latency, err = a.warmUpAt(ctx, url, s.asks(q)); err != nil || !a.valid() {
			break
		}
	}
	return latency, err
}

func (a *asked) warmUpAt(ctx context.Context, url string, variants []workload.Ask) (latency time.Duration, err error) {
	client := node.NewClient(url, 1)
	defer client.Close()
	began := time.Now()
	for i := 0; i < warmUps && a.valid() && (i < warmUpsMin || time.Since(began) < warmUpSpan); i++ {
		ask := variants[i%len(variants)]
		sent := time.Now()
		response, err := client.Do(ctx, http.MethodGet, ask.Path, "")
		latency = time.Since(sent)
		if err != nil {
			return 0, err
		}
		a.judge(ask, response)
	}
	return latency, nil
}

// judge keeps what is not as it should be.
func (a *asked) judge(ask workload.Ask, response node.Response) {
	if response.Status != http.StatusOK {
		a.rejected = fmt.Sprintf("%s answered %d: %.300s", ask.Path, response.Status, response.Body)
	} else if err := ask.Check(response.Body); err != nil {
		a.wrong = fmt.Errorf("%s: %w", ask.Path, err)
	}
}

// valid reports whether the figures count.
func (a *asked) valid() bool { return a.rejected == "" && a.wrong == nil }

// round asks a number of times on one connection and returns what checks all answers.
func (a *asked) round(ctx context.Context, s *system, q workload.Query, count int) (judge func(), err error) {
	client := node.NewClient(s.urls[len(a.rounds)%len(s.urls)], 1)
	defer client.Close()
	variants := s.asks(q)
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
