package bootstrap

import (
	"context"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/postgres"
)

// listenPostgres binds POSTGRES_PORT, if it is set.
func (n *Node) listenPostgres(ctx context.Context) (err error) {
	if n.config.PostgresPort == "" {
		return nil
	}
	if n.sqlListener, err = n.config.ListenPostgres(ctx); err != nil {
		return err
	}
	n.close.add("close the postgres listener", func() error { return closeListener(n.sqlListener) })
	n.logger.Log().Str(zerolog.LevelFieldName, zerolog.LevelInfoValue).Stringer("address", n.sqlListener.Addr()).
		Msg("listening for postgres clients")
	return nil
}

func (n *Node) buildPostgres(sessions int) {
	memory := n.config.Memory.Sessions
	c := postgres.Config{
		Tokens: n.tokens, Plaintext: n.config.PostgresPlaintext, ConnectionsMax: sessions, Logger: n.logger,
		QueryTimeout: n.config.QueryTimeout, MemoryBytesMax: memory.Limit, Account: n.lender.Account(memory.Share),
		Gate: n.gates.requests,
	}
	if n.certificate != nil {
		c.Certificate = n.certificate
	}
	n.postgres = postgres.New(c)
	n.postgres.SetSlowAfter(n.config.SlowQuery)
}

// servePostgres serves POSTGRES_PORT until ctx ends.
func (n *Node) servePostgres(ctx context.Context) error {
	if n.sqlListener == nil {
		<-ctx.Done()
		return nil
	}
	return n.postgres.Serve(ctx, n.sqlListener)
}
