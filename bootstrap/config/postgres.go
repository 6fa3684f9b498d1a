package config

import (
	"context"
	"net"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/postgres"
)

func completePostgres(c *Config) error {
	// Kubernetes sets the variable to a URL in all pods of a namespace that has a service called postgres.
	if strings.HasPrefix(c.PostgresPort, "tcp://") || c.PostgresPort == "off" {
		c.PostgresPort = ""
	}
	if _, err := strconv.ParseUint(c.PostgresPort, 10, 16); err != nil && c.PostgresPort != "" {
		return invalid("PostgresPort", strconv.Quote(c.PostgresPort))
	}
	return nil
}

// ListenPostgres opens POSTGRES_PORT, which must be set.
func (c Config) ListenPostgres(ctx context.Context) (net.Listener, error) {
	return listen(ctx, net.JoinHostPort(c.BindAddr, c.PostgresPort), "--postgres-port or POSTGRES_PORT")
}

// SplitConnections divides the result of ConnectionsMax between the two ports. Each session of POSTGRES_PORT counts
// twice, because as many clients may be logging in.
func (c Config) SplitConnections(all int) (http, sessions int) {
	if c.PostgresPort != "" {
		sessions = min(postgres.ConnectionsMax, all/4)
	}
	return all - 2*sessions, sessions
}
