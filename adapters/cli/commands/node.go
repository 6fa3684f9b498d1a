package commands

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// removalPoll is the interval at which node rm --wait polls the removal. A removed node responds for only one more
// second, and may be the one that is polled.
const removalPoll = 500 * time.Millisecond

// removalFailuresMax is how many polls in a row may fail, as while the meta group changes its leader.
const removalFailuresMax = 10

func (c *factory) node() *cobra.Command {
	ls := c.tableCommand(&cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "list the nodes of the cluster",
	}, runNodeList)
	add := c.clientCommand(&cobra.Command{
		Use: "add HOST:PORT", Short: "add a waiting node to the cluster, or update the address of a member",
	}, runNodeAdd)

	var wait bool
	rm := c.clientCommand(&cobra.Command{
		Use: "rm NODE", Short: "drain a node and remove it from the cluster",
		Long: "The node's replicas move to other nodes first, then its process exits. In a terminal it prompts for " +
			"confirmation.",
		ValidArgsFunction: c.completeNodes(),
	}, func(ctx context.Context, s *session) error { return runNodeRemove(ctx, s, wait) })
	rm.Flags().BoolVar(&wait, "wait", false, "wait until the node is removed")
	c.addYesFlag(rm)

	cmd := &cobra.Command{Use: "node", Short: "list, add and remove nodes, or wait for one"}
	cmd.AddCommand(ls, add, rm, c.nodeWait())
	return cmd
}

func (c *factory) completeNodes() cobra.CompletionFunc {
	return c.completeFromServer(func(ctx context.Context, s *session, _ string) ([]string, error) {
		return s.nodeIDs(ctx)
	})
}

func noSuchNode(node string, members []string) error {
	return fault.Newf(fault.NotFound, "no_node", "there is no node %s in the cluster; it has %s",
		node, strings.Join(members, ", "))
}

func runNodeList(ctx context.Context, s *session) error {
	_, err := fetchAndPrint(ctx, s, client.Request{Path: "/cluster"}, nodeTable)
	return err
}

func runNodeAdd(ctx context.Context, s *session) error {
	body, err := json.Marshal(map[string]string{"address": s.args[0]})
	if err != nil {
		return err
	}
	type added struct {
		ID, Role, Address string
		Warnings          []string
	}
	n, err := fetchJSON[added](ctx, s, client.Request{Method: http.MethodPost, Path: "/cluster/nodes", Body: body})
	if err != nil {
		return err
	}
	s.warn(n.Warnings)
	return s.outf("%s (%s) is a member of the cluster, at %s", n.ID, n.Role, n.Address)
}

func (s *session) nodeIDs(ctx context.Context) (ids []string, err error) {
	cluster, err := fetchJSON[clusterResponse](ctx, s, client.Request{Path: "/cluster"})
	return cluster.nodeIDs(), err
}

func (c clusterResponse) nodeIDs() (ids []string) {
	for _, n := range c.Nodes {
		ids = append(ids, n.ID)
	}
	return ids
}

// describeRemoval describes how many replicas each sample will have once a node is removed, and how many nodes may fail
// then.
func (c clusterResponse) describeRemoval(node string) string {
	replicas, own, others := 0, 0, 0
	for _, shard := range c.Shards {
		replicas = max(replicas, len(shard.Replicas))
		for _, r := range shard.Replicas {
			if r.Node == node {
				own++
			}
		}
	}
	for _, n := range c.Nodes {
		if n.ID != node && n.State == "alive" {
			others++
		}
	}
	if others == 0 {
		return "No node other than " + node + " is reachable."
	}
	left := min(replicas, others)
	text := fmt.Sprintf("%s has %s. Without it there will be %s of each sample",
		node, show.PluralOf(own, "replica", "replicas"), show.PluralOf(left, "replica", "replicas"))
	if left < replicas {
		text += fmt.Sprintf(", not %d, because only %s can have any", replicas,
			show.PluralOf(others, "other node", "other nodes"))
	}
	if spare := (left - 1) / 2; spare > 0 {
		return text + fmt.Sprintf("; writes continue while at most %s.",
			show.PluralOf(spare, "of their nodes fails", "of their nodes fail"))
	}
	return text + "; writes stop when one of their nodes fails."
}

// backupNodes returns the nodes that are known to make backups: the departing one, and those that will stay in service.
func (c clusterResponse) backupNodes(departing string) (ids []string) {
	for _, n := range c.Nodes {
		if n.MakesBackups && (n.ID == departing || n.State == "alive") {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func runNodeRemove(ctx context.Context, s *session, wait bool) error {
	node := s.args[0]
	cluster, err := fetchJSON[clusterResponse](ctx, s, client.Request{Path: "/cluster"})
	if err != nil {
		return err
	}
	if members := cluster.nodeIDs(); !slices.Contains(members, node) { // the server would report it as already removed
		return noSuchNode(node, members)
	}
	s.notef("%s", cluster.describeRemoval(node))
	if slices.Equal(cluster.backupNodes(node), []string{node}) {
		s.notef("Warning: no node other than %s is known to make scheduled backups. Set BACKUP_DIR on another one, "+
			"and keep the backups of %[1]s.", node)
	}
	if cluster.Retention.Size != "" {
		s.noteDaysOverSize(ctx, node)
	}
	if err := s.confirmIfTerminal(ctx, "Remove "+node+"?"); err != nil {
		return err
	}
	p := cli.NewProgress(s.stderr, -1)
	defer p.End()
	for last, failures := -1, 0; ; {
		left, gone, err := s.removeNode(ctx, node)
		switch {
		case wait && fault.KindOf(err) == fault.Unavailable && failures < removalFailuresMax:
			failures++
			left = last
		case err != nil:
			return err
		case gone:
			p.End()
			return s.outf("%s is removed; its process exits on its own, and its data directory can be deleted", node)
		case !wait:
			return s.outf("%s is being removed: it still has %s to move to other nodes; --wait waits for that",
				node, show.PluralOf(left, "replica", "replicas"))
		default:
			failures = 0
		}
		if left != last {
			p.Step("%s has %s left", node, show.PluralOf(left, "replica", "replicas"))
			last = left
		}
		if err := client.Pause(ctx, removalPoll); err != nil {
			return err
		}
	}
}

// noteDaysOverSize prints the days that do not fit the size limit without a node.
func (s *session) noteDaysOverSize(ctx context.Context, node string) {
	const kept = "They are kept, and /health reports the excess, until you run raftmetrics retention confirm " +
		"after the removal, or change the limit."
	b, err := fetchJSON[backlogResponse](ctx, s,
		client.Request{Path: "/cluster/retention/confirm", Query: url.Values{"without": {node}}})
	switch {
	case err != nil:
		s.notef("The days that no longer fit the size limit are unknown: %v", err)
	case b.OverSize != nil:
		s.notef("By an estimate, the days from %s to %s no longer fit the size limit. %s",
			b.OverSize.First, b.OverSize.Last, kept)
	case b.Estimated && !b.Exact:
		s.notef("The oldest days may no longer fit the size limit; a node with replicas can name them. %s", kept)
	}
}

// removeNode requests the removal of a node, and returns how many replicas it still has.
func (s *session) removeNode(ctx context.Context, node string) (left int, gone bool, err error) {
	var removal struct{ Replicas int }
	status, err := s.Do(ctx, client.Request{Method: http.MethodDelete, Path: "/cluster/nodes/" + url.PathEscape(node)},
		client.DecodeInto(&removal))
	return removal.Replicas, status == http.StatusNoContent, err
}
