package commands

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
)

// tokensResponse is the response of GET /tokens.
type tokensResponse struct {
	NodeID string `json:"node_id"`
	Since  time.Time
	Tokens []struct {
		Name, Scopes string
		Line         int
		LastUsed     time.Time `json:"last_used"`
	}
}

func (c *factory) tokens() *cobra.Command {
	return c.tableCommand(&cobra.Command{
		Use: "tokens", Short: "show when each token was last used on a node",
		Long: "A node knows only the requests that it has served since its start, so run the command against each " +
			"node, and not through a load balancer. LINE is the line in that node's TOKENS_FILE.",
	}, func(ctx context.Context, s *session) error {
		_, err := fetchAndPrint(ctx, s, client.Request{Path: "/tokens"}, tokensResponse.table)
		return err
	})
}

func (r tokensResponse) table() *show.Table {
	t := &show.Table{Columns: []string{"node", "started", "line", "name", "scopes", "last_used"}}
	for _, token := range r.Tokens {
		var line, lastUsed any
		if token.Line > 0 {
			line = token.Line
		}
		if !token.LastUsed.IsZero() {
			lastUsed = token.LastUsed
		}
		t.Add(r.NodeID, r.Since, line, token.Name, token.Scopes, lastUsed)
	}
	return t
}
