package releases

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// backlogFile has the timestamps of backlogFact that the release could not send by remote write.
const backlogFile = "backlog.json"

const (
	backlogRule = "PUT /rules/unsent\nContent-Type: application/yaml\n" +
		`groups: [{name: unsent, interval: 1s, rules: [{record: "unsent:one", expr: vector(1)}]}]`
	backlogFact       = `{__name__="unsent:one"} 1`
	backlogSamplesMin = 3
	sendingFile       = "remote_write: [{name: central, url: %q, queue_config: {batch_send_deadline: 200ms}}]\n"
)

// storeBacklog has a rule record some samples while the destination is down, and writes backlogFile.
func (s *server) storeBacklog(t *testing.T, folder string) {
	t.Helper()
	c := node.NewClient(s.url, 1)
	defer c.Close()
	s.succeed(t, backlogRule)
	var times []int64
	must(t, fleet.Await(t.Context(), requestMax, func(ctx context.Context) error {
		stored, err := c.PromQL(ctx, "unsent:one[1h]", time.Now())
		if err != nil || len(stored) == 0 || len(stored[0].Values) < backlogSamplesMin {
			return errors.Join(fmt.Errorf("the rule has recorded only %v", stored), err)
		}
		for _, pair := range stored[0].Values {
			seconds, _ := pair[0].(float64)
			times = append(times, int64(math.Round(seconds*1000)))
		}
		return nil
	}))
	s.succeed(t, "DELETE /rules/unsent")
	text, err := json.Marshal(times)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(folder, backlogFile), append(text, '\n'), 0o600))
}

// loadBacklog returns the content of backlogFile, or nil if the release could not send.
func loadBacklog(t *testing.T, folder string) (times []int64) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(folder, backlogFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	must(t, err)
	must(t, json.Unmarshal(text, &times))
	return times
}

// awaitSent waits until the destination has received a backlog.
func (s *services) awaitSent(t *testing.T, backlog []int64) {
	t.Helper()
	must(t, fleet.Await(t.Context(), requestMax, func(context.Context) error {
		for _, at := range backlog {
			if got := s.destination.Times(backlogFact); !slices.Contains(got, at) {
				return fmt.Errorf("the destination has samples at %v, want %v", got, backlog)
			}
		}
		return nil
	}))
}
