package bootstrap

import (
	"os"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/raft/replicas"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/application/cluster/options"
	"github.com/raftmetrics/raftmetrics/application/node"
	"github.com/raftmetrics/raftmetrics/application/notify/lastresort"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// identityStore stores the node's identity and cluster membership: datadir.Dir or datadir.Memory.
type identityStore interface {
	replicas.MetaStore
	outbound.Quarantine
	options.Store
	// Identify returns the stored identity, or stores a new one with this incarnation.
	lastresort.PageStore
	Identify(nodeID, storageKind string, incarnation uint64) (datadir.Identity, error)
	// NodeKey returns the private key by which the node proves its identity.
	NodeKey() ([]byte, error)
	// Membership returns the stored membership and whether there is one.
	Membership() (outbound.Membership, bool, error)
	SaveMembership(m outbound.Membership) error
	// State returns the newest stored cluster state, nil when there is none.
	State() ([]byte, error)
	// RetentionTime returns the retention time at the node's last run, or zero before it is a member of a cluster.
	RetentionTime() (outbound.RetentionTime, error)
	SaveRetentionTime(r outbound.RetentionTime) error
	// Retire quarantines the node's records and replicas. The next Identify begins a new incarnation.
	Retire() error
	FormerCluster() (string, error)
}

// openIdentity opens the data directory, or an identity store in memory.
func (n *Node) openIdentity() error {
	// A new node may found a cluster. Its retention time runs from now, even if founding takes a while.
	if now, err := metric.TimestampOf(n.clock.Now()); err == nil {
		n.retentionTime = outbound.RetentionTime{At: now, Young: true}
	}
	if n.config.Storage == config.StorageMemory {
		n.identity = &datadir.Memory{}
		n.warnOfIgnoredData()
		return nil
	}
	d, err := datadir.Open(n.config.DataDir)
	if err != nil {
		return err
	}
	n.close.add("unlock the data directory", d.Close)
	d.Rebuilt = func(record string) {
		n.logger.Warn().Str("record", record).
			Msg("a record in DATA_DIR was corrupt or missing; it was rebuilt from its copy")
	}
	n.identity, n.directory, n.disk.Gauge = d, d.Path(), n.config.Disk
	n.guard = d.Guard()
	if n.disk.Gauge == nil {
		n.disk.Gauge = duckdb.FileSystem{Path: n.directory}
	}
	if known, err := d.RetentionTime(); err != nil || known.At != 0 {
		n.retentionTime = known
		return err
	}
	return nil
}

// warnOfIgnoredData logs a warning when STORAGE=memory ignores a data directory, because the node then looks healthy
// but empty.
func (n *Node) warnOfIgnoredData() {
	if used, err := datadir.Used(n.config.DataDir); err != nil || used {
		n.logger.Warn().Err(err).Str("data_dir", n.config.DataDir).
			Msg("STORAGE is memory, so this node starts empty; DATA_DIR holds stored samples, " +
				"which STORAGE=duckdb opens")
	}
}

// identify reads or creates the node's identity, and checks that the configuration matches its cluster. From then on
// the node announces which cluster it belongs to. That must precede serving: otherwise a cluster that has removed the
// node, and lists its address in WORKER_HOSTS, would take it for a new one.
func (n *Node) identify() error {
	identity, err := n.identity.Identify(n.config.NodeID, n.config.Storage, system.Entropy{}.Uint64()|1)
	if err != nil {
		return err
	}
	id, err := cluster.NewNodeID(n.config.NodeID)
	if err != nil {
		return err
	}
	membership, member, err := n.identity.Membership()
	if err != nil {
		return err
	}
	if member {
		if err := n.config.CheckMembership(membership); err != nil {
			return err
		}
	}
	self, err := cluster.NewNode(id, n.config.Role(), n.advertised(membership),
		cluster.Incarnation(identity.Incarnation))
	if err != nil {
		return err
	}
	key, err := n.identity.NodeKey()
	if err != nil {
		return err
	}
	if n.keyring == nil {
		n.keyring, err = link.NewKeyring(self, key)
	} else {
		err = n.keyring.SetSelf(self, key)
	}
	if err != nil || !member {
		return err
	}
	return n.keyring.Join(membership.ClusterID, membership.Key)
}

// advertised returns the address at which other nodes should reach this one.
func (n *Node) advertised(m outbound.Membership) string {
	if n.config.AdvertiseAddr != "" {
		return n.config.AdvertiseAddr
	}
	hostname, err := os.Hostname()
	if err != nil {
		hostname = "localhost"
	}
	return node.AdvertisedAddress(m, n.Addr().String(), hostname)
}
