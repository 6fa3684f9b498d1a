package docker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

const (
	recoveryMax = 8 * time.Minute
	// lateSamples are written one by one after the flush, so that only the logs have them.
	lateSamples       = 40
	damageAttemptsMax = 10
)

// checkDamagedLogs flips a bit in the Raft log of each node, starts them, and follows the documented recovery.
func checkDamagedLogs(ctx context.Context, t *testing.T, s *stack) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, recoveryMax)
	defer cancel()
	control := s.fleet.Nodes[0]
	s.do(ctx, t, "docker", "exec", s.container(ctx, t, control), "raftmetrics", "demo")
	before := countSamples(ctx, t, control, "demo_.+")
	send(ctx, t, control, 200, "POST", "/cluster/flush", "")
	late := s.damageLogs(ctx, t)
	s.composeDo(ctx, t, "up", "-d")
	for _, n := range s.fleet.Nodes {
		if err := fleet.Await(ctx, healthyMax, func(ctx context.Context) error {
			a, err := n.Client.Do(ctx, "GET", "/health", "")
			if err == nil && (a.Status != 503 || !strings.Contains(a.Body, "has lost its Raft log")) {
				err = fmt.Errorf("%s: GET /health: %d %s, want 503 and what to do", n.Name, a.Status, a.Body)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	s.followRecoverySteps(ctx, t)
	for _, n := range s.fleet.Nodes {
		s.awaitHealthy(ctx, t, n)
	}
	s.awaitWhole(ctx, t)
	for _, n := range s.fleet.Nodes {
		after := countSamples(ctx, t, n, "demo_.+")
		t.Logf("%s: %d flushed real samples before the damage, %d after the recovery; %d of %d unflushed ones",
			n.Name, before, after, countSamples(ctx, t, n, late), lateSamples)
		if before == 0 || after != before {
			t.Errorf("%s has %d samples, want %d", n.Name, after, before)
		}
		send(ctx, t, n, 201, "POST", "/metrics", `{"metric_name":"recovered","value":1}`)
	}
	if err := control.Verify(ctx); err != nil {
		t.Error(err)
	}
}

// countSamples counts the samples of the metrics whose names match a regular expression.
func countSamples(ctx context.Context, t *testing.T, n *fleet.Node, pattern string) (total int) {
	t.Helper()
	names := send(ctx, t, n, 200, "GET", "/api/v1/label/__name__/values", "").Body
	for _, name := range regexp.MustCompile(`(?U)"(`+pattern+`)"`).FindAllStringSubmatch(names, -1) {
		var result struct{ Aggregations struct{ Count int } }
		body := send(ctx, t, n, 200, "GET", "/aggregate?metric="+name[1], "").Body
		if err := json.Unmarshal([]byte(body), &result); err != nil {
			t.Fatal(err)
		}
		total += result.Aggregations.Count
	}
	return total
}

// damageLogs writes lateSamples to a metric, whose name it returns, kills the nodes, and flips a bit of the middle
// sample in each log. It begins again if a node has just started a new write-ahead log.
func (s *stack) damageLogs(ctx context.Context, t *testing.T) string {
	t.Helper()
	onEach := func(script string) (err error) {
		for _, n := range s.fleet.Nodes {
			_, failed := s.run(ctx, "docker", "run", "--rm", "--volumes-from", s.container(ctx, t, n),
				"--entrypoint", "sh", s.image, "-ec", "log=$(ls /data/raftlog/*.log | tail -n 1); "+script)
			err = errors.Join(err, failed)
		}
		return err
	}
	for attempt := range damageAttemptsMax {
		name := fmt.Sprintf("late%d", attempt)
		mark := func(i int) string { return fmt.Sprintf("mark-%d-%02d", attempt, i) }
		for i := range lateSamples {
			send(ctx, t, s.fleet.Nodes[0], 201, "POST", "/metrics",
				fmt.Sprintf(`{"metric_name":%q,"value":1,"tags":{"mark":%q}}`, name, mark(i)))
			for _, n := range s.fleet.Nodes { // The read waits for the node's replica, so each sample has its record.
				send(ctx, t, n, 200, "GET", "/metrics/"+name, "")
			}
		}
		s.composeDo(ctx, t, "kill")
		middle := mark(lateSamples / 2)
		if err := onEach("grep -q " + middle + " $log; grep -q " + mark(lateSamples-1) + " $log"); err != nil {
			t.Log(err)
			s.up(ctx, t)
			s.awaitWhole(ctx, t)
			continue
		}
		// "m" and "l" differ in one bit.
		if err := onEach("at=$(grep -abo " + middle + " $log | head -n 1 | cut -d: -f1); " +
			"printf l | dd of=$log bs=1 seek=$at conv=notrunc"); err != nil {
			t.Fatal(err)
		}
		return name
	}
	t.Fatal("the samples are not in the newest write-ahead logs")
	return ""
}

// followRecoverySteps runs the commands of the documentation.
func (s *stack) followRecoverySteps(ctx context.Context, t *testing.T) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "operations", "damage.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, page, found := bytes.Cut(page, []byte("## Recovering a docker-compose cluster"))
	if !found {
		t.Fatal("damage.md lacks the steps for docker-compose")
	}
	var script bytes.Buffer
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(page, -1) {
		script.Write(block[1])
	}
	t.Cleanup(func() { // in case a step fails
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeMax)
		defer cancel()
		s.try(ctx, t, "docker", "volume", "rm", "--force", s.project+"_rescue")
	})
	steps := strings.ReplaceAll(script.String(), "docker-compose", strings.Join(s.compose, " "))
	out, err := s.run(ctx, "sh", "-ec", steps)
	if err != nil {
		t.Fatal(err)
	}
	t.Log(out)
}
