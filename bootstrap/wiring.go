package bootstrap

import (
	"context"
	"os"

	"github.com/raftmetrics/raftmetrics/adapters/archive"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/stream"
	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/adapters/telemetry"
	"github.com/raftmetrics/raftmetrics/application/authz"
	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/application/cluster/admin"
	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	clustermember "github.com/raftmetrics/raftmetrics/application/cluster/member"
	"github.com/raftmetrics/raftmetrics/application/cluster/owners"
	"github.com/raftmetrics/raftmetrics/application/dashboards"
	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/application/ingest/intake"
	"github.com/raftmetrics/raftmetrics/application/node"
	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/application/query/analysis"
	"github.com/raftmetrics/raftmetrics/application/query/running"
	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/application/route"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/application/rules/backfill"
	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// buildRequests builds the use cases of clients: writes and queries.
func (m *member) buildRequests(placement shard.Map) {
	n := m.node
	where := route.NewMap(n.self().ID(), m.view, m.replication, n.clock)
	room := query.NewResultMemory(int64(n.config.QueryMemory))
	m.own = &node.Local{Querier: query.NewLocal(m.replication, m.storage.shards, room)} // see completeLocalNode
	m.members = route.Peers{Self: n.self().ID(), Own: m.own, Others: m.peers}
	m.proposer = route.NewProposer(where, m.members)
	m.writer = ingest.New(ingest.Options{
		Shards: placement, Series: m.storage.shards, Proposer: m.proposer, WriteGate: m.storage.shards,
		Limits: n.config.SeriesLimits(),
		Clock:  m.clock, Timer: n.clock, Entropy: system.Entropy{}, Features: m.view,
		Leader: m.replies,
	})
	m.queries = query.New(placement, route.NewQuerier(where, m.members, n.clock, n.clock), room, m.view)
	m.questions = authz.NewQueries(n.metrics.Queries(m.queries), m.view)
	m.sandboxes = process.New(process.Options{
		MemoryBytesMax: config.StatementMemory(config.MemoryBytes()), Threads: n.config.Threads(), Now: m.clock.Now,
		Failed: func(err error) { n.logger.Warn().Err(err).Msg("a statement failed") },
		SandboxIncomplete: func(missing []string) {
			n.logger.Warn().Strs("missing", missing).Msg("this system lacks a part of the fence around statements in SQL; DuckDB's own limits hold")
		},
	})
	m.analysis = analysis.New(m.questions, promql.New(m.questions, n.config.PromQLOptions()), m.sandboxes)
	m.balancer = lead.NewBalancer(m.view, m.replies, m.replication, n.clock, n.clock.Beat(), n.config.RepairAfter, n.events)
	m.locator.Connect(m.peers, m.members, m.balancer)
	m.timekeeper = retention.NewTimekeeper(retention.TimekeeperConfig{Leader: m.locator, Replies: m.replies, Clock: n.clock})
	m.rpc = rpc.NewServer(m.own, n.logger)
	m.snapshots = stream.NewSnapshotSender(n.metrics.Snapshots(m.storage.shards), m.own, 0)
	m.proposals = stream.NewProposalServer(ingest.NewNumberer(m.own, m.storage.shards), n.logger)
}

// buildCluster builds the tasks that a member does for the cluster.
func (m *member) buildCluster() {
	n := m.node
	self := n.self()
	m.replicaSync = clustermember.NewReplicaSync(self.ID(), m.view, m.replicas, n.identity, n.clock, n.events)
	m.owners = owners.New(owners.Config{
		Self: self.ID(), Cluster: m.view, Peers: m.members, Replicas: m.replication,
		Clock: n.clock, Timer: n.clock.Beat(),
	})
	m.leadership = clustermember.NewLeadership(m.view, m.replication, m.owners, n.clock.Beat(), n.events)
	m.heartbeat = clustermember.NewHeartbeat(clustermember.HeartbeatConfig{
		Self: clustermember.Identity{
			Node: self.ID(), Incarnation: self.Incarnation(), Key: self.Key(), Role: self.Role(), Address: self.Address(),
		},
		View: m.view, Peers: m.members, Replies: m.replies, Replicas: m.replication, Sync: m.replicaSync,
		Leadership: m.leadership, Locator: m.locator, Witness: m.witness, Host: newHost(n), Version: release(),
		Clock: n.clock, Timer: n.clock.Beat(), RepairAfter: n.config.RepairAfter, Observer: n.events,
	})
	m.recruiter = join.NewRecruiter(join.RecruiterConfig{
		Self: self.ID(), Hosts: n.config.Hosts(), View: m.view, Founding: m.founding, Storage: n.config.Storage, Balancer: m.balancer,
		Locator: m.locator, Contact: rpc.NewRecruiter(&link.Dialer{Keyring: n.keyring}, n.adoptionKey),
		Clock: n.clock, Timer: n.clock.Beat(), Observer: n.events,
	})
}

// buildAdministration builds the use cases that show and change the cluster, and those of retention.
func (m *member) buildAdministration() {
	n := m.node
	self := n.self()
	m.admin = admin.New(admin.Config{
		Self: self.ID(), View: m.view, Peers: m.members, Replicas: m.replication, Recruiter: m.recruiter,
		Prober: m.peers, Locator: m.locator, RepairAfter: n.config.RepairAfter, SecretOfNodes: n.config.MayCallStrangers(),
		Timer: n.clock, Entropy: system.Entropy{}, Observer: n.events,
	})
	m.documents = admin.NewDocuments(m.admin, m.heartbeat)
	m.ruleFiles = rulefiles.New(m.documents, rulefile.Parser{Enabled: n.config.Features, Cluster: m.view})
	m.queryAdmin = running.NewAdmin(n.journal, m.view, m.members)
	m.silences = notify.NewSilences(m.documents, m.clock, system.Entropy{})
	m.monitors = rules.NewOverview(m.view, m.members)
	shards := m.view.State().Blueprint().Shards.Count()
	m.retention = retention.NewAdmin(retention.AdminConfig{
		Store: m.admin, Shards: shards, Policy: m.view, Heartbeat: m.heartbeat, Proposer: m.writer,
		Queries: m.queries, Selectors: selectorParser{}, Timer: n.clock,
	})
	m.intake = intake.New(intake.Config{
		Next: m.writer, Features: m.view, Heartbeat: m.heartbeat, Witness: n.metrics.Witness(m.witness),
		Checks: []intake.Check{intake.Ahead(n.config.FutureMax, m.witness), intake.Expired(m.view)},
	})
	m.keeper = retention.NewKeeper(retention.KeeperConfig{
		Shards: shards, Policy: m.view, Time: m.timekeeper, Proposer: m.writer, Replies: m.replies, Store: n.identity,
		Timer: n.clock, Entropy: system.Entropy{}, Observer: n.events,
	})
	m.cleaner = retention.NewPruner(retention.PrunerConfig{
		Replicas: m.replication, Series: m.storage.shards, PruneProposer: m.writer,
		Timer: n.clock, Entropy: system.Entropy{}, Observer: n.events,
	})
	m.verifier = lead.NewVerifier(lead.VerifierConfig{
		Self: self.ID(), View: m.view, Proposer: m.proposer,
		Peers: m.members, Entropy: system.Entropy{}, Clock: n.clock, Timer: n.clock,
	})
}

// buildBackup builds the use cases that copy the cluster.
func (m *member) buildBackup() {
	n := m.node
	c := backup.Config{
		Self: n.self().ID(), View: m.view, Peers: m.members, Clock: n.clock, Version: version(),
		InMemory: n.directory == "",
		Format:   archive.Format{},
	}
	m.backup = backup.NewMaker(c)
	m.buildSchedule(backup.NewMaker(c)) // a client that reads its backup slowly must not hold up scheduled ones
}

// ports returns the use cases of the HTTP API.
func (m *member) ports() httpapi.Ports {
	a := authz.NewAdministration(authz.UseCases{
		Cluster: clusterPort{m.admin, m.retention}, Storage: storagePort{m.verifier, m.backup}, Running: m.queryAdmin, Rules: rulesPort{m.monitors, m.ruleFiles, m.monitoring.backfiller},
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
	*rulefiles.Service
	*backfill.Backfiller
}

// storagePort implements inbound.Storage.
type storagePort struct {
	*lead.Verifier
	*backup.Maker
}

// completeLocalNode closes the cycle between this node's outbound.Node and the use cases, which reach it through
// m.members like any other node. Call it after all of them are built, and before any runs.
func (m *member) completeLocalNode() {
	mon := m.monitoring
	*m.own = node.Local{
		Querier: m.own.Querier, Replication: m.replication, Registrar: ingest.NewRegistrar(m.replication, m.machine),
		Maintainer: m.maintainer, Machine: m.machine, Snapshots: m.replicas, Timekeeper: m.timekeeper, Balancer: m.balancer,
		Journal: m.node.journal, Telemetry: m.node.metrics,
		Monitoring: node.Monitoring{
			Evaluator: mon.evaluator, Scraper: mon.scraper, Owners: m.owners,
			Notifier: mon.notifying.notifier, Alertmanagers: &mon.notifying.managers,
		},
	}
}

// host implements member.Host.
type host struct {
	*node.Host
	node *Node
}

func newHost(n *Node) host {
	return host{node: n, Host: &node.Host{
		ID: n.self().ID(), Listen: n.Addr().String(), Store: n.identity, Disk: n.disk, Health: n.health,
		Observer: n.events, Removal: n.removed,
	}}
}

// Setup implements member.Host.
func (h host) Setup() string { return h.node.setupDigest() }

const (
	// backupFreeBytesMin must stay free on the disk of BACKUP_DIR. It may be that of DATA_DIR, where writes are refused
	// earlier than that.
	backupFreeBytesMin = 2 * duckdb.DiskFreeBytesMinDefault
)

// buildSchedule builds the use case that makes backups by schedule.
func (m *member) buildSchedule(maker *backup.Maker) {
	n, c := m.node, m.node.config
	if c.BackupDir == "" {
		return
	}
	m.schedule = backup.NewSchedule(backup.ScheduleConfig{
		Source: maker, Observer: n.events, Every: c.BackupEvery, Keep: c.BackupKeep, Clock: n.clock, Timer: n.clock,
		Shelf: &archive.Shelf{
			Dir: c.BackupDir, Node: c.NodeID, Free: duckdb.FileSystem{Path: c.BackupDir}.FreeBytes, FreeBytesMin: backupFreeBytesMin,
		},
	})
	n.metrics.Watch(telemetry.BackupLastSuccess, func() float64 {
		if at := m.schedule.Newest(); !at.IsZero() {
			return float64(at.Unix())
		}
		return 0
	})
}

// runSchedule makes backups until ctx ends.
func (m *member) runSchedule(ctx context.Context) error {
	if m.schedule == nil {
		<-ctx.Done()
		return nil
	}
	// If it cannot be created, the first backup says so.
	_ = os.MkdirAll(m.node.config.BackupDir, 0o700)
	return m.schedule.Run(ctx)
}
