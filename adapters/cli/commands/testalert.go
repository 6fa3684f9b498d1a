package commands

import (
	"context"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// receiversResponse is the response to POST /alerts/test.
type receiversResponse struct {
	Receivers []struct {
		Receiver string
		Accepted bool
		Error    *string
	}
	Untested []string
}

func (c *factory) testAlert() *cobra.Command {
	return c.tableCommand(&cobra.Command{
		Use: "test", Short: "send a test alert and show the responses of its receivers",
	}, runTestAlert)
}

func runTestAlert(ctx context.Context, s *session) error {
	response, err := fetchAndPrint(ctx, s, client.Request{Method: http.MethodPost, Path: "/alerts/test"}, receiverTable)
	if err != nil {
		return err
	}
	for _, name := range response.Untested {
		s.notef("Warning: the receiver %q was not tested, because TestAlert is not routed to it. "+
			"Post an alert with the labels of its route, as with amtool alert add.", name)
	}
	for _, r := range response.Receivers {
		if !r.Accepted {
			return fault.New(fault.Unavailable, "alert_refused", "a real alert would not reach every receiver")
		}
	}
	return nil
}

func receiverTable(response receiversResponse) *show.Table {
	t := &show.Table{Columns: []string{"receiver", "answer"}}
	for _, r := range response.Receivers {
		if r.Error != nil {
			t.Add(r.Receiver, *r.Error)
		} else {
			t.Add(r.Receiver, show.Term{Text: "delivered", CSV: "took the alert"})
		}
	}
	return t
}
