package cluster

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

const lagPollInterval = 5 * time.Second

var supersededSeries = regexp.MustCompile(`raftmetrics_webhook_notifications_total\{outcome="superseded"\} (\d+)`)

// lagWatch collects what explains a missing notification. It polls, because a group has caught up by the time a test
// fails, and a node's counters end with its process.
type lagWatch struct {
	cancel  context.CancelFunc
	pollers sync.WaitGroup
	mu      struct {
		sync.Mutex
		groups     map[string]groupLag
		superseded []string // how many, by which node, and when that was seen
	}
}

// groupLag has the lags of a group. A lag is the age of its last evaluation, so on schedule at most its interval.
type groupLag struct {
	evaluated     time.Time
	last, longest time.Duration
	longestAt     time.Time
}

// watchLags starts to poll all nodes. Call stop.
func watchLags(t *testing.T, f *fleet.Fleet) *lagWatch {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	w := &lagWatch{cancel: cancel}
	w.mu.groups = map[string]groupLag{}
	for _, n := range f.Nodes {
		w.pollers.Go(func() {
			superseded := 0
			for fleet.Pause(ctx, lagPollInterval) == nil {
				w.readLags(ctx, n)
				superseded = w.readSuperseded(ctx, n, superseded)
			}
		})
	}
	return w
}

func (w *lagWatch) readLags(ctx context.Context, n *fleet.Node) {
	var response struct {
		Data struct {
			Groups []struct {
				Name           string
				LastEvaluation time.Time
			}
		}
	}
	asked := time.Now()
	if n.Client.Get(ctx, "/api/v1/rules", &response, "exclude_alerts", "true") != nil {
		return // The node is down.
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, g := range response.Data.Groups {
		lag := w.mu.groups[g.Name]
		if g.LastEvaluation.After(lag.evaluated) {
			lag.evaluated = g.LastEvaluation
		}
		if lag.evaluated.IsZero() {
			continue
		}
		lag.last = max(asked.Sub(lag.evaluated), 0).Round(time.Second)
		if lag.last > lag.longest {
			lag.longest, lag.longestAt = lag.last, asked
		}
		w.mu.groups[g.Name] = lag
	}
}

// readSuperseded returns a node's count of superseded notifications, and notes its increase.
func (w *lagWatch) readSuperseded(ctx context.Context, n *fleet.Node, before int) int {
	response, err := n.Client.Do(ctx, http.MethodGet, "/metrics", "")
	match := supersededSeries.FindStringSubmatch(response.Body)
	if err != nil || match == nil {
		return before // The node is down, or has no webhook.
	}
	count, _ := strconv.Atoi(match[1]) // The pattern has only digits.
	if count < before {                // The node has restarted.
		before = 0
	}
	if count > before {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.mu.superseded = append(w.mu.superseded,
			fmt.Sprintf("%d on %s by %s", count-before, n.Name, time.Now().Format(time.TimeOnly)))
	}
	return count
}

// stop ends the polls, and returns their findings.
func (w *lagWatch) stop() string {
	w.cancel()
	w.pollers.Wait()
	var text strings.Builder
	fmt.Fprintf(&text, "superseded notifications: %q; each group's longest and last lag:", w.mu.superseded)
	for _, name := range slices.Sorted(maps.Keys(w.mu.groups)) {
		lag := w.mu.groups[name]
		fmt.Fprintf(&text, " %s %v at %s, %v;", name, lag.longest, lag.longestAt.Format(time.TimeOnly), lag.last)
	}
	return text.String()
}
