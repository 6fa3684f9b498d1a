package bootstrap

import (
	"github.com/raftmetrics/raftmetrics/adapters/archive"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/stream"
	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/adapters/system"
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
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// buildRequests builds the use cases of clients: writes and queries.
func (m *member) buildRequests(placement shard.Map) {
	n := m.node
	where := route.NewMap(n.self().ID(), m.view, m.replication, n.clock)
	room := query.NewResultMemory(int64(n.config.QueryMemory))
	m.registrar = ingest.NewRegistrar(m.replication, m.machine)
	m.own = ownNode{query.NewLocal(m.replication, m.storage.shards, room), m}
	m.members = route.Peers{Self: n.self().ID(), Own: m.own, Others: m.peers}
	m.proposer = route.NewProposer(where, m.members)
	m.writer = ingest.New(ingest.Options{
		Shards: placement, Series: m.storage.shards, Proposer: m.proposer, WriteGate: m.storage.shards,
		Limits: outbound.SeriesLimits{Shard: n.config.SeriesPerShard, Metric: n.config.SeriesPerMetric},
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
		Leadership: m.leadership, Locator: m.locator, Witness: m.witness, Host: host{n}, Version: release(),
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

// warnOfRetention logs a warning when RETENTION differs from the cluster's retention, which applies.
func (n *Node) warnOfRetention(state *cluster.State) {
	if kept := state.Retention(); n.config.IsSet("RETENTION") && !n.config.RetentionPolicy.Equal(kept) {
		n.logger.Warn().Stringer("configured", n.config.RetentionPolicy).Stringer("cluster", kept).
			Msg("RETENTION differs from the cluster's retention, which applies; change that with PUT /cluster/retention")
	}
}
