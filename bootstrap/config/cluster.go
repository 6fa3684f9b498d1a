package config

import (
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// minRepairAfter is longer than a restart, which is no reason to recreate replicas.
const minRepairAfter = 10 * time.Second

// completeCluster checks the options of a cluster.
func completeCluster(c *Config) error {
	if _, err := cluster.ParseRole(c.NodeRole); err != nil || c.NodeRole == cluster.Embedded.String() {
		return invalid("NodeRole", strconv.Quote(c.NodeRole))
	}
	if _, err := cluster.NewNodeID(c.NodeID); err != nil {
		return invalid("NodeID", strconv.Quote(c.NodeID))
	}
	if c.Role() != cluster.Embedded && !c.explicit["NODE_ID"] {
		return fault.Field("NODE_ID", "is missing", "a name that is unique in the cluster")
	}
	for _, hosts := range []struct {
		field string
		list  []string
	}{{"WorkerHosts", c.WorkerHosts}, {"ControlHosts", c.ControlHosts}} {
		for i, h := range hosts.list {
			hosts.list[i] = withPort(h)
			if !isHostPort(hosts.list[i]) {
				return invalid(hosts.field, strconv.Quote(h))
			}
		}
	}
	switch {
	case c.AdvertiseAddr != "" && !isHostPort(c.AdvertiseAddr):
		return invalid("AdvertiseAddr", strconv.Quote(c.AdvertiseAddr))
	case len(c.Hosts()) > 0 && c.Role() != cluster.Control:
		return fault.Field("NODE_ROLE", "is "+strconv.Quote(c.NodeRole)+" while WORKER_HOSTS or CONTROL_HOSTS is set",
			"control: only control nodes add nodes to a cluster")
	case c.ReplicationFactor < 1 || c.ReplicationFactor > cluster.ReplicationFactorMax:
		return invalid("ReplicationFactor", strconv.Itoa(c.ReplicationFactor))
	case c.RepairAfter < minRepairAfter:
		return invalid("RepairAfter", c.RepairAfter.String())
	}
	return nil
}

// PortDefault is the port of other nodes whose address has none: the default of PORT.
const PortDefault = "8080"

// withPort adds PortDefault to a host name or IPv4 address, and returns other strings unchanged.
func withPort(host string) string {
	if host == "" || strings.ContainsAny(host, ":/ ") {
		return host
	}
	return net.JoinHostPort(host, PortDefault)
}

func isHostPort(text string) bool {
	host, port, err := net.SplitHostPort(text)
	if err != nil || host == "" {
		return false
	}
	n, err := strconv.ParseUint(port, 10, 16)
	return err == nil && n > 0
}

// Role returns NODE_ROLE, which completeCluster has checked.
func (c Config) Role() cluster.Role {
	r, err := cluster.ParseRole(c.NodeRole)
	if err != nil {
		return cluster.Embedded
	}
	return r
}

// Hosts returns the addresses of the nodes that a control node adds to its cluster.
func (c Config) Hosts() []string {
	return slices.DeleteFunc(slices.Concat(c.WorkerHosts, c.ControlHosts), func(h string) bool {
		return h == c.AdvertiseAddr
	})
}

// CheckMembership returns an error if an option that was set differs from the settings that the cluster was founded
// with.
func (c Config) CheckMembership(m outbound.Membership) error {
	state, err := meta.DecodeState(m.Founding)
	if err != nil {
		return err
	}
	if d, differs := state.Blueprint().Differs(c.Settings(), c.Storage); differs {
		return fault.Newf(fault.Invalid, "cluster_mismatch",
			"%s: is %s, but this cluster was founded with %s; expected %s (it can't be changed later), "+
				"or another DATA_DIR that is empty",
			strings.ToUpper(d.Setting), d.Node, d.Cluster, d.Cluster)
	}
	return nil
}

// Settings returns what other nodes must know before this one joins their cluster: the options that were set and must
// be equal on all nodes, and the format level that it supports.
func (c Config) Settings() cluster.Settings {
	s := cluster.Settings{Storage: c.Storage, FormatLevel: meta.FormatLevel()}
	if c.explicit["SHARDS"] {
		s.Shards = c.Shards
	}
	if c.explicit["METRIC_SPREAD"] {
		s.MetricSpread = c.MetricSpread
	}
	if c.explicit["REPLICATION_FACTOR"] {
		s.ReplicationFactor = c.ReplicationFactor
	}
	return s
}
