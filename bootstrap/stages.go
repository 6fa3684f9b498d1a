package bootstrap

import (
	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/replicas"
	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/stream"
	"github.com/raftmetrics/raftmetrics/adapters/sending/outboxfiles"
	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/application/apply"
	"github.com/raftmetrics/raftmetrics/application/archive"
	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/application/cluster/admin"
	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	clustermember "github.com/raftmetrics/raftmetrics/application/cluster/member"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/cluster/options"
	"github.com/raftmetrics/raftmetrics/application/cluster/owners"
	"github.com/raftmetrics/raftmetrics/application/cluster/reach"
	"github.com/raftmetrics/raftmetrics/application/compaction"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/application/ingest/intake"
	"github.com/raftmetrics/raftmetrics/application/node"
	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/application/query/running"
	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/application/route"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/application/senders"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// A member is built in stages: foundation, replicated, coordinated, serving, administered, and member itself. Each stage
// is made from the previous stage and embeds it, so the compiler rejects the use of a part that is built later.

// foundation has what needs no Raft group.
type foundation struct {
	node     *Node
	view     *meta.View
	founding []byte // the encoded state that the cluster was founded with
	replies  *clustermember.Replies
	clock    *clustermember.Clock
	witness  *retention.Witness
	locator  *reach.Locator
	rivals   *join.Rivals
	bridge   *raftBridge // later stages complete it
	storage  *storage
	outbox   *outboxfiles.Store
}

// newFoundation opens the node's data. The caller closes the storage.
func newFoundation(n *Node, membership outbound.Membership, view *meta.View) (_ *foundation, err error) {
	m := &foundation{node: n, view: view, founding: membership.Founding, bridge: &raftBridge{node: n, view: view}}
	m.replies = clustermember.NewReplies(n.clock, n.retentionTime)
	m.clock = &clustermember.Clock{Clock: n.clock, Replies: m.replies}
	m.witness = retention.NewWitness(retention.WitnessConfig{Clock: n.clock, Replies: m.replies})
	m.locator = reach.New(reach.Config{
		Self: n.self().ID(), View: view, Clock: n.clock, Timer: n.clock.Beat(), Observer: n.events,
	})
	m.rivals = join.NewRivals(join.RivalsConfig{
		Hosts: n.config.Hosts(), View: view, Locator: m.locator, Contact: n.contact(),
		Clock: n.clock, Timer: n.clock.Beat(), Observer: n.events, Recovered: membership.Recovered,
	})
	// All replicas may have moved to other nodes since.
	used := membership.LogCreated && view.State().ReplicaCount(n.self().ID()) > 0
	if m.storage, err = openStorage(n, membership, used, view, m.bridge.markCorrupt); err != nil {
		return nil, err
	}
	m.openOutbox()
	return m, nil
}

// replicated adds the replicas.
type replicated struct {
	*foundation
	machine                           *apply.StateMachine
	peers                             *rpc.Peers
	transport                         *stream.Transport
	replicas                          *replicas.Manager
	replication                       *multiraft.Node
	maintainer                        *compaction.Maintainer
	flushFailures, compactionFailures health.Failures
	flushes                           health.Flushes
}

func newReplicated(previous *foundation) (*replicated, error) {
	m := &replicated{foundation: previous}
	return m, m.buildReplication(m.bridge)
}

// coordinated adds the membership in the cluster.
type coordinated struct {
	*replicated
	local       *node.Local // later stages complete it, see completeLocalNode
	members     route.Peers // all nodes, including this one
	balancer    *lead.Balancer
	timekeeper  *retention.Timekeeper
	replicaSync *clustermember.ReplicaSync
	owners      *owners.Tracker
	leadership  *clustermember.Leadership
	heartbeat   *clustermember.Heartbeat
	recruiter   *join.Recruiter
	admin       *admin.Service
	documents   *admin.Documents
	diskMonitor *health.DiskMonitor
}

func newCoordinated(previous *replicated) *coordinated {
	m := &coordinated{replicated: previous}
	m.buildCluster()
	m.bridge.owners = m.owners
	m.buildDiskMonitor()
	return m
}

// serving adds the paths of writes and queries.
type serving struct {
	*coordinated
	numberer            *ingest.Numberer
	deletionGate        *ingest.DeletionGate // nil if the shards are in memory
	proposer            *route.Proposer
	writer              *ingest.Recorder
	shards              *route.Querier  // without the archive
	authorizedQueries   inbound.Queries // with the permission of the context
	unrestrictedQueries *query.Service  // for internal callers
	sandboxes           *process.Engine
	analysis            inbound.Statements
	rpc                 *rpc.Server
	snapshots           *stream.SnapshotSender
	proposals           *stream.ProposalServer
}

func newServing(previous *coordinated) *serving {
	m := &serving{coordinated: previous}
	m.buildRequests(m.view.State().Blueprint().Shards)
	m.buildPeerServers()
	return m
}

// administered adds the use cases of operators, and the upkeep of data.
type administered struct {
	*serving
	senders    *senders.Service
	ruleFiles  *rulefiles.Service
	queryAdmin *running.Admin
	silences   *notify.Silences
	monitors   *rules.Overview
	verifier   *lead.Verifier
	backup     *backup.Maker
	schedule   *backup.Schedule // nil without BACKUP_DIR
	retention  *retention.Admin
	intake     *intake.Filter
	keeper     *retention.Keeper
	trimmer    *retention.Trimmer
	pruner     *retention.Pruner
	archiver   *archive.Archiver
	scrubber   *archive.Scrubber
	archive    *archive.Admin
	options    *options.Follower
}

func newAdministered(previous *serving) (*administered, error) {
	m := &administered{serving: previous}
	m.buildAdministration()
	m.buildRetention()
	m.buildArchive()
	m.buildBackup()
	return m, m.buildOptions()
}
