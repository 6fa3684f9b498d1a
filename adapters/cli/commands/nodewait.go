package commands

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// The conditions of node wait.
const (
	safeToStop  = "safe-to-stop"
	safeToEmpty = "safe-to-empty"
	caughtUp    = "caught-up"
)

const (
	waitTimeoutDefault = 5 * time.Minute
	// waitRound is the pause between two responses that are compared. A running node reports every second.
	waitRound = 2 * time.Second
)

func (c *factory) nodeWait() *cobra.Command {
	var w nodeWaiter
	cmd := c.clientCommand(&cobra.Command{
		Use:   "wait [NODE]",
		Short: "wait until a node is safe to stop or to empty, or has caught up",
		Long: "A node is safe to stop when every Raft group has a quorum of other replicas that are live and have " +
			"caught up. A group with fewer than three replicas never has such a quorum: the command warns that the " +
			"group will pause, and succeeds. A node is safe to empty only if no group would pause, and no other node " +
			"with its shards reports a corrupt replica. Without NODE, the command waits for the node that responds.",
		ValidArgsFunction: c.completeNodes(),
	}, func(ctx context.Context, s *session) error { return w.run(ctx, s) })
	cmd.Flags().StringVar(&w.until, "until", "", "the `condition`: safe-to-stop, safe-to-empty or caught-up; required")
	cmd.Flags().DurationVar(&w.timeout, "timeout", waitTimeoutDefault, "exit with 1 after this long; 0 checks once")
	cli.CompleteFlag(cmd, "until", cli.CompleteValues(safeToStop, safeToEmpty, caughtUp))
	return cmd
}

// nodeWaiter is one run of node wait.
type nodeWaiter struct {
	until   string
	timeout time.Duration
	name    string         // "" until the responding node has said it
	node    cluster.NodeID // the member with that name, once fetch has succeeded
}

func (w *nodeWaiter) run(ctx context.Context, s *session) error {
	if w.until != safeToStop && w.until != safeToEmpty && w.until != caughtUp {
		return fault.Field("--until", "is "+strconv.Quote(w.until), safeToStop+", "+safeToEmpty+" or "+caughtUp)
	}
	if w.timeout < 0 {
		return fault.Field("--timeout", "is "+w.timeout.String(), "a duration such as 10m")
	}
	if len(s.args) > 0 {
		w.name = s.args[0]
		if w.name == "" && w.until == safeToEmpty { // An unset variable must not get the verdict on another node.
			return fault.Field("NODE", "is empty", "the name of the node to empty")
		}
	}
	deadline := time.Now().Add(w.timeout)
	var before *cluster.Survey
	for shown := ""; ; {
		now, err := w.fetch(ctx, s)
		var obstacle string
		switch {
		case err != nil && !isWorthWaiting(err):
			return err
		case err != nil:
			obstacle = show.Escape(fault.From(err).Message())
		case before != nil:
			found := w.check(cluster.Progress{Before: before, Now: now, Interval: waitRound})
			if obstacle = describeObstacles(found); obstacle == "" {
				return s.outf("%s", w.success(now))
			}
		}
		if obstacle != "" && !time.Now().Before(deadline) {
			return fault.Newf(fault.Timeout, "timeout", "not %s after %v: %s",
				strings.ReplaceAll(w.until, "-", " "), w.timeout, obstacle)
		}
		if obstacle != "" && obstacle != shown {
			s.notef("waiting: %s", obstacle)
			shown = obstacle
		}
		before = now
		if err := client.Pause(ctx, waitRound); err != nil {
			return err
		}
	}
}

// isWorthWaiting reports whether an error may be that of a node that is starting.
func isWorthWaiting(err error) bool {
	return client.IsBusy(err) && !slices.Contains([]string{"untrusted_server", "tls_rejected"}, fault.From(err).Code())
}

// fetch returns the state of a cluster that has the node.
func (w *nodeWaiter) fetch(ctx context.Context, s *session) (*cluster.Survey, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var err error
	if w.name == "" {
		var h healthResponse
		h, err = fetchJSON[healthResponse](
			ctx,
			s,
			client.Request{Path: "/health", Accept: http.StatusServiceUnavailable},
		)
		w.name = h.NodeID
	}
	var c replicationResponse
	if err == nil {
		c, err = fetchJSON[replicationResponse](ctx, s, client.Request{Path: "/cluster"})
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fault.Newf(fault.Unavailable, "no_server", "%s did not respond within %v", s.URL(), statusTimeout)
	}
	if err != nil {
		return nil, err
	}
	var members []string
	for _, n := range c.Nodes {
		if n.ID.String() == w.name {
			w.node = n.ID
			return c.survey(), nil
		}
		members = append(members, n.ID.String())
	}
	return nil, noSuchNode(w.name, members)
}

func (w *nodeWaiter) check(p cluster.Progress) cluster.Obstacles {
	switch w.until {
	case caughtUp:
		return p.ObstaclesToCatchUp(w.node)
	case safeToEmpty:
		return p.ObstaclesToEmpty(w.node)
	}
	return p.ObstaclesToStop(w.node)
}

func (w *nodeWaiter) success(s *cluster.Survey) string {
	switch paused := s.PausedBy(w.node); {
	case w.until == caughtUp:
		return w.name + " has caught up"
	case w.until == safeToEmpty:
		return w.name + " can be emptied: a quorum of other nodes holds every shard"
	case paused != cluster.GroupCount{}:
		return fmt.Sprintf("%s can be stopped, but %s will pause until it is back, for lack of a spare replica",
			w.name, describeGroupCount(paused))
	}
	return w.name + " can be stopped: every group keeps a quorum"
}
