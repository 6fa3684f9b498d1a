package config

import (
	"strconv"
	"strings"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// clusterSecretBytesSafe is the length from which a node may connect to any address that a client names. Whoever a node
// connects to can test guesses of its CLUSTER_SECRET.
const clusterSecretBytesSafe = 16

// publishedSecret is the default in copies of our earlier docker-compose.yml.
const publishedSecret = "local-dev-secret-of-the-nodes"

// completeSecret reads CLUSTER_SECRET_FILE and checks the secret of the nodes.
func completeSecret(c *Config) error {
	if c.ClusterSecretFile != "" {
		if c.ClusterSecret != "" {
			return fault.Field("CLUSTER_SECRET_FILE", "is set together with CLUSTER_SECRET", "one of the two")
		}
		content, err := readSmall(c.ClusterSecretFile)
		if err != nil {
			return invalid("ClusterSecretFile", strconv.Quote(c.ClusterSecretFile)+" ("+err.Error()+")")
		}
		c.ClusterSecret = secret(strings.TrimSpace(string(content)))
		if c.ClusterSecret == "" {
			return invalid("ClusterSecretFile", "an empty file")
		}
	}
	switch {
	case c.ClusterSecret == "":
		return nil
	case !access.IsToken(string(c.ClusterSecret)):
		return invalid("ClusterSecret", "not usable")
	case c.ClusterSecret == c.AuthToken, c.ClusterSecret == publishedSecret: // Clients know it, so it is no secret.
		c.ClusterSecret = ""
	}
	return nil
}

// AdoptionKey returns the key by which nodes trust each other before they are in one cluster; nil for a single node,
// which never needs it.
func (c Config) AdoptionKey() ([]byte, error) {
	switch {
	case c.Role() == cluster.Embedded:
		return nil, nil
	case c.ClusterSecret != "":
		return link.AdoptionKey(string(c.ClusterSecret))
	}
	return link.AdoptionKey(string(c.AuthToken))
}

// HasStrongSecret reports whether CLUSTER_SECRET is long enough for the node to connect to any address that a client
// names.
func (c Config) HasStrongSecret() bool { return len(c.ClusterSecret) >= clusterSecretBytesSafe }

// WarnOfSecret logs a warning when clients know the secret of the nodes, or others can guess it.
func (c Config) WarnOfSecret(logger zerolog.Logger) {
	switch {
	case c.Role() == cluster.Embedded || c.HasStrongSecret():
	case c.ClusterSecret == "":
		logger.Warn().
			Msg("CLUSTER_SECRET is not set, or is known to clients, so AUTH_TOKEN lets nodes join: " +
				"set a secret that no client knows, the same on every node")
	default:
		logger.Warn().
			Msgf("CLUSTER_SECRET has fewer than %d characters, so POST /cluster/nodes is rejected: "+
				"set a longer one, the same on every node", clusterSecretBytesSafe)
	}
}
