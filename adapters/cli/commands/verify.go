package commands

import (
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// verifyTimeoutDefault is the most that all releases of the server grant.
const verifyTimeoutDefault = 15 * time.Minute

func (c *factory) verify() *cobra.Command {
	var timeout time.Duration
	cmd := c.tableCommand(&cobra.Command{
		Use: "verify", Short: "compare the replicas of every shard; exit code 0 if they are equal",
	}, func(ctx context.Context, s *session) error { return runVerify(ctx, s, timeout) })
	cmd.Flags().DurationVar(&timeout, "timeout", verifyTimeoutDefault,
		"how long the nodes may take to read all replicas, such as 2h")
	return cmd
}

// verification is the response of GET /cluster/verify.
type verification struct {
	Result   string
	TimedOut bool `json:"timed_out"`
	Shards   []struct {
		Shard, Index uint64
		Result       string
		Digests      map[string]string
		Missing      map[string]string
	}
}

func runVerify(ctx context.Context, s *session, timeout time.Duration) error {
	if timeout <= 0 {
		return fault.Field("--timeout", "is "+timeout.String(), "a duration above zero, such as 2h")
	}
	request := client.Request{Path: "/cluster/verify", Query: url.Values{"timeout": {timeout.String()}}}
	v, err := fetchAndPrint(ctx, s, request, func(v verification) *show.Table {
		t := &show.Table{Columns: []string{"shard", "result", "copies", "no_answer_from"}}
		for _, shard := range v.Shards {
			t.Add(shard.Shard, shard.Result, len(shard.Digests), strings.Join(sortedKeys(shard.Missing), ", "))
		}
		return t
	})
	outOfTime := "the verification ran out of time; give it more than " + timeout.String() + " with --timeout"
	switch {
	case err != nil && fault.From(err).Code() == "timeout":
		return fault.From(err).WithKindAndMessage(fault.KindOf(err), outOfTime)
	case err != nil || v.Result == "equal":
		return err
	case v.Result != "incomplete":
		return fault.New(fault.Corrupt, "not_equal", "the replicas are "+v.Result)
	case v.TimedOut:
		return fault.New(fault.Corrupt, "not_equal", "no replicas are known to differ, but "+outOfTime)
	}
	return fault.New(fault.Corrupt, "not_equal", "no replicas are known to differ, but some did not respond")
}
