package postgres

import (
	"context"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/domain/query/weight"
)

// handleAdmitted handles a message once it may be parsed.
func (c *session) handleAdmitted(ctx context.Context, message pgproto3.FrontendMessage) error {
	bytes := textBytes(message)
	if weight.OfText(bytes) <= admit.FreeBytes {
		return c.handle(ctx, message)
	}
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	c.cancelStatement.Store(&cancel)
	_, c.ticket = c.server.config.Gate.Open(waiting, admit.Options{WaitMax: c.timeout()})
	defer c.endParsing()
	c.ticket.Keep(int64(bytes))
	err := c.ticket.Add(weight.OfText(bytes)) //nolint:contextcheck // the ticket has the context
	if err == nil {
		return c.handle(ctx, message)
	}
	if _, isSimple := message.(*pgproto3.Query); !isSimple {
		return err
	}
	c.send(responseTo(err, "ERROR")) // no Sync follows
	c.ready()
	return nil
}

// endParsing gives the weight of a message back. It precedes each wait for the client or for a statement's slot. What
// the session keeps beyond that is one message, and what hold has reserved.
func (c *session) endParsing() {
	if c.ticket != nil {
		c.ticket.Close()
		c.ticket = nil
	}
}

// textBytes returns the size of the statements or parameters in a message.
func textBytes(message pgproto3.FrontendMessage) (bytes int) {
	switch m := message.(type) {
	case *pgproto3.Query:
		return len(m.String)
	case *pgproto3.Parse:
		return len(m.Query)
	case *pgproto3.Bind:
		for _, value := range m.Parameters {
			bytes += lengthBytes + len(value)
		}
	}
	return bytes
}
