package commands

import (
	"context"
	"fmt"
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
		"how long the nodes may take to compare all replicas, such as 2h")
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
		Days         []string `json:"differing_days"`
	}
}

// daysShownMax bounds the days that are named for a shard. The JSON output has all.
const daysShownMax = 10

// differingDays returns a clause for each shard whose differing days are known.
func (v verification) differingDays() string {
	var text strings.Builder
	for _, shard := range v.Shards {
		if len(shard.Days) == 0 {
			continue
		}
		shown := shard.Days[:min(len(shard.Days), daysShownMax)]
		fmt.Fprintf(&text, "; shard %d on %s", shard.Shard, show.Escape(strings.Join(shown, ", ")))
		if more := len(shard.Days) - len(shown); more > 0 {
			text.WriteString(" and " + plural(more, "more day"))
		}
	}
	return text.String()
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
		return fault.New(fault.Corrupt, "not_equal", "the replicas are "+v.Result+v.differingDays())
	case v.TimedOut:
		return fault.New(fault.Corrupt, "not_equal", "no replicas are known to differ, but "+outOfTime)
	}
	return fault.New(fault.Corrupt, "not_equal", "no replicas are known to differ, but some did not respond")
}
