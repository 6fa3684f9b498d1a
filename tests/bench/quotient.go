package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// The shape quotient has half an hour of services, each with a counter of requests and one of errors.
const (
	quotientQuery    = "rate(errors_total[%[1]dms]) / rate(requests_total[%[1]dms])"
	quotientServices = 1000
	quotientSamples  = 60
	quotientInterval = 30 * time.Second
	quotientRuns     = 300
	quotientShare    = 0.2
)

// measureQuotient prints the CPU time of an error ratio of series without separated senders, as a rule evaluates it.
// The systems take turns.
func measureQuotient(ctx context.Context, o options, folder string, out io.Writer) error {
	end := time.Now().Truncate(quotientInterval)
	return o.withSystems(ctx, folder, o.singleNodes(), func(t *trial) error {
		clients := make([]*node.Client, len(t.systems))
		used := make([]time.Duration, len(t.systems))
		for i, s := range t.systems {
			clients[i] = node.NewClient(s.urls[0], 1).WithTimeout(settleDurationMax)
			defer clients[i].Close()
			if err := sendQuotient(ctx, clients[i], end); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			if err := s.settle(ctx); err != nil {
				return err
			}
		}
		for i, s := range t.systems {
			used[i] = -s.cpu()
		}
		for run := range quotientRuns {
			for i, s := range t.systems {
				if err := checkQuotient(ctx, clients[i], end, run); err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
			}
		}
		for i, s := range t.systems {
			used[i] += s.cpu()
		}
		_, _ = fmt.Fprintln(out, "| system \t| CPU ms a quotient of 1,000 rates \t|\n|---\t|---\t|")
		for i, s := range t.systems {
			_, _ = fmt.Fprintf(out, "| %s \t| %.2f \t|\n", s.name, float64(used[i])/milliseconds/quotientRuns)
		}
		return nil
	})
}

func sendQuotient(ctx context.Context, client *node.Client, end time.Time) error {
	for sample := range quotientSamples {
		var lines strings.Builder
		at := end.Add(-time.Duration(quotientSamples-1-sample) * quotientInterval)
		for service := range quotientServices {
			requests := float64((100 + sample) * 5 * (1 + service))
			fmt.Fprintf(&lines, "requests,service=s%d total=%v %d\n", service, requests, at.UnixNano())
			fmt.Fprintf(&lines, "errors,service=s%d total=%v %d\n", service, quotientShare*requests, at.UnixNano())
		}
		response, err := client.Do(ctx, http.MethodPost, "/write", lines.String())
		if err != nil {
			return err
		}
		if response.Status != http.StatusNoContent {
			return fmt.Errorf("a write got %d: %s", response.Status, response.Body)
		}
	}
	return nil
}

// checkQuotient runs the query. Each run has a range that is a millisecond longer, so that it cannot reuse a result.
func checkQuotient(ctx context.Context, client *node.Client, at time.Time, run int) error {
	found, err := client.PromQL(ctx, fmt.Sprintf(quotientQuery, panelWindow.Milliseconds()+int64(run)), at)
	if err != nil {
		return err
	}
	if len(found) != quotientServices {
		return fmt.Errorf("the quotient has %d series, expected %d", len(found), quotientServices)
	}
	text := fmt.Sprint(found[run%len(found)].Value[1])
	if share, err := strconv.ParseFloat(text, 64); err != nil || math.Abs(share-quotientShare) > 1e-9 {
		return fmt.Errorf("a quotient is %s, expected %v", text, quotientShare)
	}
	return nil
}
