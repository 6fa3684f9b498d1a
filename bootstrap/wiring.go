package bootstrap

import (
	"context"
	"io"
	"net"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/adapters/archive"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/replicas"
	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/stream"
	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/adapters/telemetry"
	"github.com/raftmetrics/raftmetrics/application/apply"
	"github.com/raftmetrics/raftmetrics/application/authz"
	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/application/cluster/admin"
	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	clustermember "github.com/raftmetrics/raftmetrics/application/cluster/member"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/cluster/owners"
	"github.com/raftmetrics/raftmetrics/application/cluster/reach"
	"github.com/raftmetrics/raftmetrics/application/compaction"
	"github.com/raftmetrics/raftmetrics/application/dashboards"
	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/application/ingest/intake"
	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/application/query/analysis"
	"github.com/raftmetrics/raftmetrics/application/query/running"
	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/application/route"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// buildReplication builds the state machine, the replicas and the transport between them and those of other nodes.
func (m *member) buildReplication() (err error) {
	n := m.node
	m.machine = apply.New(apply.Options{
		Writer: m.storage.shards, Keeper: m.storage.shards, Reader: m.storage.shards, Timer: n.clock,
		Features: m.view,
	})
	m.peers = rpc.NewPeers(&link.Dialer{Keyring: n.keyring},
		func(id cluster.NodeID) (string, bool) { return m.locator.Address(id) }, func(id cluster.NodeID) { m.locator.Suspect(id) },
		m.view)
	m.transport, err = stream.New(stream.Config{
		Locate: func(group, replica uint64) (cluster.NodeID, bool) { return m.locate(multiraft.GroupID(group), replica) },
		Dial: func(ctx context.Context, node cluster.NodeID) (net.Conn, error) {
			return m.peers.Dial(ctx, node, link.Raft)
		},
		Receive:  func(group uint64, msg *raftpb.Message) { m.replication.Receive(multiraft.GroupID(group), msg) },
		Together: func(receive func()) { m.replication.Together(receive) },
		Lost:     func(group uint64, msg *raftpb.Message) { m.replication.Lost(multiraft.GroupID(group), msg) },
		Entropy:  system.Entropy{}, Observer: n.metrics.Transport(), Log: n.logger,
	})
	if err != nil {
		return err
	}
	m.fetcher = stream.NewSnapshotFetcher(func(ctx context.Context, node cluster.NodeID) (net.Conn, error) {
		return m.peers.Dial(ctx, node, link.Snapshot)
	})
	m.replicas, err = replicas.New(replicas.Config{
		Raft: multiraft.Config{
			Clock: n.clock, Timer: n.clock.Beat(), Entropy: system.Entropy{},
			Transport: raftTransport{m.transport, m.locate}, Observer: n.metrics.Replication(), Logger: n.logger,
		},
		Log: m.storage.log, Storage: m.storage.shards, Machine: m.machine, Meta: n.identity,
		NewMetaMachine: func(state outbound.AppliedState) (replicas.MetaMachine, error) {
			return meta.NewMachine(state, m.view, n.identity, m.replication)
		},
		Founding: m.founding, Locate: m.locate,
		Fetch: func(ctx context.Context, from cluster.NodeID, id shard.ID, manifest []byte, w outbound.SnapshotWriter) error {
			return m.fetcher.Fetch(ctx, from, id, manifest, n.metrics.SnapshotWriter(w))
		},
		Logger:       n.logger,
		SingleNode:   n.config.Role() == cluster.Embedded,
		RecreateLogs: n.config.Role() == cluster.Embedded && n.config.RecoverWithoutLog,
	})
	if err != nil {
		return err
	}
	m.replication = m.replicas.Raft()
	m.maintainer = compaction.New(compaction.Options{
		Machine: m.machine, Flusher: m.flushFailures.Flusher(n.metrics.Flusher(m.storage.shards)),
		Merger:  m.mergeFailures.Merger(n.metrics.Merger(m.storage.shards)),
		Durable: m.replication.Durable, Short: m.storage.memoryShort(), Clock: n.clock, Timer: n.clock.Beat(),
		AgeMax: n.config.FlushEvery,
		Failed: func(id shard.ID, err error) {
			n.logger.Error().Err(err).Stringer("shard", id).Msg("flush failed")
		},
		MergeFailed: func(id shard.ID, err error) {
			n.logger.Warn().Err(err).Stringer("shard", id).Msg("merge failed")
		},
		Unfinished: func(shards int) {
			n.logger.Warn().Int("shards", shards).Msg("the stop did not wait for all flushes; nothing is lost, the next start replays the log")
		},
	})
	return nil
}

// raftTransport sends the messages of package multiraft with package stream. Neither imports the other.
type raftTransport struct {
	stream *stream.Transport
	locate func(multiraft.GroupID, uint64) (cluster.NodeID, bool)
}

// Send implements multiraft.Transport.
func (t raftTransport) Send(id multiraft.GroupID, m *raftpb.Message, wait time.Duration) {
	t.stream.Send(uint64(id), m, wait)
}

// PlaceOf implements multiraft.Transport.
func (t raftTransport) PlaceOf(id multiraft.GroupID, replica uint64) string {
	node, _ := t.locate(id, replica)
	return node.String()
}

// buildRequests builds the use cases of clients: writes and queries.
func (m *member) buildRequests(placement shard.Map) {
	n := m.node
	m.clock = &clustermember.Clock{Clock: n.clock, ClusterTime: func() (metric.Timestamp, bool) { return m.heartbeat.ClusterTime() }}
	where := route.NewMap(n.self().ID(), m.view.State, m.replication.Shard, n.clock)
	room := query.NewResultMemory(int64(n.config.QueryMemory))
	m.registrar = ingest.NewRegistrar(m.replication, m.machine)
	m.own = ownNode{query.NewLocal(m.replication, m.storage.shards, room), m}
	m.members = route.Peers{Self: n.self().ID(), Own: m.own, Others: func(id cluster.NodeID) outbound.Node { return m.peers.Client(id) }}
	m.proposer = route.NewProposer(where, m.members)
	m.writer = ingest.New(ingest.Options{
		Shards: placement, Series: m.storage.shards, Proposer: m.proposer, WriteGate: m.storage.shards,
		Limits: outbound.SeriesLimits{Shard: n.config.SeriesPerShard, Metric: n.config.SeriesPerMetric},
		Clock:  m.clock, Timer: n.clock, Entropy: system.Entropy{}, Features: m.view,
		Leader: leaderContact{m},
	})
	m.queries = query.New(placement, route.NewQuerier(where, m.members, n.clock, n.clock), room, m.view)
	m.questions = authz.NewQueries(n.metrics.Queries(m.queries), m.view)
	m.sandboxes = process.New(process.Options{
		MemoryBytesMax: config.StatementMemory(config.MemoryBytes()), Threads: n.config.Threads(), Now: m.clock.Now,
		Failed: func(err error) { n.logger.Warn().Err(err).Msg("a statement failed") },
		Unfenced: func(missing []string) {
			n.logger.Warn().Strs("missing", missing).Msg("this system lacks a part of the fence around statements in SQL; DuckDB's own limits hold")
		},
	})
	m.analysis = analysis.New(m.questions, promql.New(m.questions, n.config.PromQLOptions()), m.sandboxes)
	m.balancer = lead.NewBalancer(m.view, m.replication, n.clock, n.clock.Beat(), n.config.RepairAfter, m.problem)
	m.locator = reach.New(reach.Config{
		Self: n.self().ID(), View: m.view, Prober: m.peers, Peers: m.members, Leader: m.balancer, Clock: n.clock, Timer: n.clock.Beat(), LogError: m.problem,
		Relocated: m.relocated,
	})
	m.timekeeper = retention.NewTimekeeper(retention.TimekeeperConfig{
		Next: m.locator.Report, Heard: m.balancer.Clocks, Known: func() outbound.RetentionTime { return m.heartbeat.Retained() }, Clock: n.clock,
	})
	m.rpc = rpc.NewServer(m.own, n.logger)
	m.snapshots = stream.NewSnapshotSender(n.metrics.Snapshots(m.storage.shards), m.own, 0)
	m.proposals = stream.NewProposalServer(ingest.NewNumberer(m.own, m.storage.shards), n.logger)
}

// buildCluster builds the tasks that a member does for the cluster.
func (m *member) buildCluster() {
	n := m.node
	self := n.self()
	m.replicaSync = clustermember.NewReplicaSync(self.ID(), m.view, m.replicas, n.identity, n.clock, m.problem)
	m.owners = owners.New(owners.Config{
		Self: self.ID(), Cluster: m.view, Peers: m.members, Replicas: m.replication, Local: localMonitoring{m},
		Clock: n.clock, Timer: n.clock.Beat(),
	})
	m.leadership = clustermember.NewLeadership(m.view, m.replication, m.owners, n.clock.Beat(), m.problem)
	m.heartbeat = clustermember.NewHeartbeat(clustermember.HeartbeatConfig{
		Self: clustermember.Identity{
			Node: self.ID(), Incarnation: self.Incarnation(), Key: self.Key(), Role: self.Role(), Address: self.Address(),
		},
		View: m.view, Peers: m.members, Shards: m.replication.Shards, Stored: m.replicaSync.Stored, Settled: m.leadership.Settled,
		Corrupt: m.replicas.Corrupt, DiskFree: n.diskFree, Setup: n.setupDigest,
		Relocations: m.locator.Relocations, Listed: m.listed, Unreached: m.unreached, Removed: n.removed, Version: release(),
		Contact: m.locator.Contact, Suspect: m.locator.Suspect, Severed: m.locator.Severed,
		Retention: n.retained, Witness: func() outbound.Witness { return m.witness.Seen() },
		Clock: n.clock, Timer: n.clock.Beat(), RepairAfter: n.config.RepairAfter, LogError: m.problem,
	})
	m.balancer.Consult(m.heartbeat.Retained)
	m.recruiter = join.NewRecruiter(join.RecruiterConfig{
		Self: self.ID(), Hosts: n.config.Hosts(), View: m.view, Founding: m.founding, Storage: n.config.Storage, Balancer: m.balancer,
		Found: m.locator.Learn, Contact: rpc.NewRecruiter(&link.Dialer{Keyring: n.keyring}, n.adoptionKey),
		Clock: n.clock, Timer: n.clock.Beat(), LogError: m.problem,
	})
}

// buildAdministration builds the use cases that show and change the cluster, and those of retention.
func (m *member) buildAdministration() {
	n := m.node
	self := n.self()
	m.admin = admin.New(admin.Config{
		Self: self.ID(), View: m.view, Peers: m.members, Shards: m.replication.Shards,
		Recruiter: m.recruiter, Prober: m.peers, Contact: m.locator.Contact, RepairAfter: n.config.RepairAfter, Timer: n.clock, Entropy: system.Entropy{},
		SecretOfNodes: n.config.MayCallStrangers(),
		NoNode: func(address string, err error) {
			n.logger.Warn().Err(err).Str("address", address).Msg("no node answers at an address that was to be added")
		},
	})
	m.documents = admin.NewDocuments(m.admin, m.heartbeat.Refresh)
	m.ruleFiles.Service = rulefiles.New(m.documents, clusterRuleParser{ruleFileParser{n.config.Features}, m.view})
	m.queryAdmin = running.NewAdmin(n.journal, m.nodes, m.members)
	m.silences = notify.NewSilences(m.documents, m.clock, system.Entropy{})
	m.monitors = rules.NewOverview(m.nodes, m.members)
	shards := m.view.State().Blueprint().Shards.Count()
	m.retention = retention.NewAdmin(retention.AdminConfig{
		Known: m.admin.Policy, Replace: m.admin.ReplacePolicy, Shards: shards, Policy: m.view, Time: m.heartbeat, Refresh: m.heartbeat.Refresh,
		Proposer: m.writer, Timer: n.clock, Confirm: m.heartbeat.Confirm, ClusterTime: m.heartbeat.ClusterTime, Queries: m.queries,
		Selectors: selectorParser{},
	})
	m.witness = retention.NewWitness(retention.WitnessConfig{Clock: n.clock, Times: m.heartbeat.Times})
	m.intake = intake.New(intake.Config{
		Next: m.writer, View: m.view, Times: m.heartbeat.Times, Refresh: m.heartbeat.Refresh, Look: m.witness.Look,
		Expired: func(samples int) {
			n.metrics.Counter(telemetry.SamplesExpired).Add(float64(samples))
			m.witness.Rejected(samples)
		},
		Checks: []intake.Check{
			intake.Ahead(n.config.FutureMax, m.isClockUnset),
			intake.Expired(m.view.Retention),
		},
	})
	m.keeper = retention.NewKeeper(retention.KeeperConfig{
		Shards: shards, Policy: m.view, Time: m.timekeeper, Young: m.timekeeper.Young, Proposer: m.writer, Save: m.saveRetentionTime,
		Timer: n.clock, Entropy: system.Entropy{}, Report: m.problem,
	})
	m.cleaner = retention.NewPruner(retention.PrunerConfig{
		Shards: m.replication.Shards, Series: m.storage.shards, PruneProposer: m.writer,
		Timer: n.clock, Entropy: system.Entropy{}, Report: m.problem,
	})
	m.verifier = lead.NewVerifier(lead.VerifierConfig{
		Self: self.ID(), State: m.view.State, Proposer: m.proposer,
		Peers: m.members, Entropy: system.Entropy{}, Clock: n.clock, Timer: n.clock,
	})
}

// buildBackup builds the use cases that copy the cluster.
func (m *member) buildBackup() {
	n := m.node
	c := backup.Config{
		Self: n.self().ID(), State: m.view.State, Peers: m.members, Clock: n.clock, Version: version(),
		InMemory: n.directory == "",
		Archive:  func(to io.Writer) outbound.BackupWriter { return archive.NewWriter(to) },
	}
	m.backup = backup.NewMaker(c)
	m.buildSchedule(backup.NewMaker(c)) // a client that reads its backup slowly must not hold up scheduled ones
}

// clockSetMax is how long after the start of a node its machine may take to set the clock.
const clockSetMax = 10 * time.Minute

// isClockUnset reports whether the cluster time may be that of a machine without a battery for its clock, which begins in 1970
// or where it stopped.
func (m *member) isClockUnset() bool {
	now, _ := m.heartbeat.ClusterTime()
	started := !m.heartbeat.Retained().Young && m.node.clock.Monotonic() < clockSetMax
	return retention.NeverSet(now) || started && m.witness.Seen().Agree == 0
}

// saveRetentionTime stores the retention time, if this node knows it.
func (m *member) saveRetentionTime() error {
	if r := m.heartbeat.Retained(); r.At != 0 {
		return m.node.identity.SaveRetentionTime(r)
	}
	return nil
}

// ports returns the use cases of the HTTP API.
func (m *member) ports() httpapi.Ports {
	a := authz.NewAdministration(authz.UseCases{
		Cluster: clusterPort{m.admin, m.retention}, Storage: storagePort{m.verifier, m.backup}, Running: m.queryAdmin, Rules: rulesPort{m.monitors, m.ruleFiles},
		Dashboards: dashboards.New(m.documents), Notifications: notificationsPort{m.silences, m.owners}, Targets: m.monitors,
	})
	return httpapi.Ports{
		Recorder: authz.NewRecorder(m.node.metrics.Recorder(intake.WholePayloads{Recorder: m.intake, Queries: m.queries})),
		Queries:  m.questions, Statements: m.analysis,
		Cluster: a, Storage: a, Running: a, Rules: a, Targets: a, Dashboards: a, Notifications: a, Now: m.clock.Now,
	}
}

// selectorParser implements retain.SelectorParser.
type selectorParser struct{}

// ParseSelector implements retain.SelectorParser.
func (selectorParser) ParseSelector(text string) (metric.Part, error) { return promql.PartOf(text) }

// clusterPort implements inbound.Cluster.
type clusterPort struct {
	*admin.Service
	*retention.Admin
}

// rulesPort implements inbound.Rules.
type rulesPort struct {
	*rules.Overview
	ruleFiles
}

// storagePort implements inbound.Storage.
type storagePort struct {
	*lead.Verifier
	*backup.Maker
}

// warnOfRetention logs a warning when RETENTION differs from the cluster's retention, which applies.
func (n *Node) warnOfRetention(state *cluster.State) {
	if kept := state.Retention(); n.config.IsSet("RETENTION") && !n.config.RetentionPolicy.Equal(kept) {
		n.logger.Warn().Stringer("configured", n.config.RetentionPolicy).Stringer("cluster", kept).
			Msg("RETENTION differs from the cluster's retention, which applies; change that with PUT /cluster/retention")
	}
}

type leaderContact struct{ m *member }

func (l leaderContact) HasLeader() bool { return l.m.heartbeat.HasLeader() }
