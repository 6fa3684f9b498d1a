package bootstrap

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/https"
	"github.com/raftmetrics/raftmetrics/adapters/logging"
	"github.com/raftmetrics/raftmetrics/adapters/notifier/router"
	"github.com/raftmetrics/raftmetrics/adapters/notifier/webhook"
	"github.com/raftmetrics/raftmetrics/adapters/parquet"
	"github.com/raftmetrics/raftmetrics/adapters/postgres"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/adapters/telemetry"
	"github.com/raftmetrics/raftmetrics/application/authz"
	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/node"
	"github.com/raftmetrics/raftmetrics/application/query/running"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// memberDrainWait is how long a stopping cluster member keeps serving while it reports that it is not ready, so that
// clients fail over to other nodes. A single node does not wait.
const memberDrainWait = time.Second

// Node is one server. Call Run once; it also closes the node.
type Node struct {
	config        config.Config
	logger        zerolog.Logger
	events        logging.Observer
	close         closers
	identity      identityStore
	directory     string          // the data directory, "" in memory
	guard         *lockedfs.Guard // of the data directory, nil in memory
	disk          *health.Disk
	retentionTime outbound.RetentionTime // at the node's last run, or at its first start
	clock         *system.Clock
	metrics       *telemetry.Telemetry
	keyring       *link.Keyring
	// adoptionKey authenticates nodes to each other before they are in one cluster.
	adoptionKey    []byte
	links          *link.Server
	listener       net.Listener
	health         *health.Reporter
	inspector      *health.Inspector
	watchdog       *health.Watchdog
	loops          progress.Watchdog // the watchdog as loops see it
	server         *httpapi.Server
	postgres       *postgres.Server
	sqlListener    net.Listener // nil without POSTGRES_PORT
	series         *seriescache.Index
	lender         *system.Lender
	gates          gates
	dashboards     *system.Account // of the lender
	parquet        *parquet.Archive
	tokens         *access.Tokens
	certificate    *https.Certificate // for clients, nil for plain HTTP
	setup          *promconfig.Source // nil without PROMETHEUS_CONFIG
	setupFiles     *config.Files      // nil without PROMETHEUS_CONFIG
	registry       *rules.Registry
	routes         router.Source          // of ALERTMANAGER_CONFIG
	webhook        *webhook.Webhook       // nil without ALERT_WEBHOOK_URL
	templateDigest atomic.Pointer[string] // of the webhook's template in use; nil without one
	logFailed      chan error             // receives the error that ends the node
	removed        chan struct{}          // receives a value when the cluster has removed the node
	quarantine     *node.Quarantine
	newcomer       *join.Newcomer
	member         atomic.Pointer[member] // nil until the node has opened its data
	reloader       *config.Reloader
	welcome        *cli.Welcome // nil unless the node starts in a terminal
	journal        *running.Journal
}

// NewNode checks that the configuration matches the data directory, and binds the address. Run serves it, and opens
// the data, which may take long. An error of kind Invalid is an error in the configuration.
func NewNode(ctx context.Context, c config.Config, logger zerolog.Logger) (_ *Node, err error) {
	n := &Node{
		config: c, logger: logger, clock: system.NewClock(), metrics: telemetry.New(version()),
		registry: rules.NewRegistry(), gates: newGates(c.Memory.Admission()),
		reloader: config.NewReloader(c, logger), tokens: access.NewTokens(),
		logFailed: make(chan error, 1), removed: make(chan struct{}, 1),
	}
	n.disk = &health.Disk{ReservedBytes: duckdb.DiskFreeBytesMinDefault, Clock: n.clock}
	n.events = logging.Observer{Logger: logger, Clock: n.clock, BackupDir: c.BackupDir}
	n.health = health.New(health.Node{ID: c.NodeID, Role: c.Role().String(), Version: release()}, n.clock)
	n.buildWatchdog()
	defer func() {
		if err != nil {
			err = errors.Join(err, n.close.run())
		}
	}()
	if n.adoptionKey, err = c.AdoptionKey(); err != nil {
		return nil, err
	}
	if err := n.openIdentity(); err != nil {
		return nil, err
	}
	n.openArchiveFiles()
	n.quarantine = &node.Quarantine{
		Store: n.identity, Disk: n.disk.Gauge, ReservedBytes: 2 * n.disk.ReservedBytes, Timer: n.clock.Beat(),
		Observer: n.events,
	}
	n.lender = system.NewLender(c.Memory.LendingCapacity(), nodeMemory{n})
	n.dashboards = n.lender.LimitedAccount(c.Memory.Dashboards.Share, c.Memory.Dashboards.Limit)
	if n.listener, err = c.Listen(ctx); err != nil {
		return nil, err
	}
	n.close.add("close the listener", func() error { return closeListener(n.listener) })
	if err := n.listenPostgres(ctx); err != nil {
		return nil, err
	}
	if err := n.identify(); err != nil {
		return nil, err
	}
	c.WarnOfSecret(logger)
	//nolint:contextcheck // handlers take the context of their request
	if err := errors.Join(n.buildNewcomer(), n.buildServer()); err != nil {
		return nil, err
	}
	n.inspector = &health.Inspector{
		Reporter: n.health, Disk: n.disk, Credentials: credentials{n.reloader, n.tokens, n.certificate},
		Clock: n.clock,
	}
	n.registerMetrics()
	if c.Role() == cluster.Embedded {
		return n, n.newcomer.FoundAlone()
	}
	return n, nil
}

func (n *Node) self() cluster.Node { return n.keyring.Self() }

// Addr returns where the node listens.
func (n *Node) Addr() net.Addr { return n.listener.Addr() }

// failLog ends the node after a failed write to the Raft log, since the content of the disk is unknown then.
func (n *Node) failLog(err error) {
	select {
	case n.logFailed <- err:
	default: // It has failed before.
	}
}

// closeListener closes a listener unless its server has closed it.
func closeListener(listener net.Listener) error {
	if err := listener.Close(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// buildServer builds the server for clients and other nodes, which share a port.
func (n *Node) buildServer() (err error) {
	options := link.ServerOptions{
		Keyring: n.keyring, Log: n.logger, Refresh: n.refreshMembers,
		IsStarting: func() bool { return n.member.Load() == nil },
		Acceptors:  map[link.Purpose]func(context.Context, *link.Conn){},
	}
	for _, p := range []link.Purpose{link.RPC, link.Proposals, link.Raft, link.Snapshot} {
		options.Acceptors[p] = n.accept
	}
	if n.config.Role() != cluster.Embedded {
		options.Adoption = &link.AdoptionOptions{
			Key: n.adoptionKey, Adopt: n.adopt, Rejected: n.rejected, Settings: n.config.Settings(),
		}
	}
	n.links = link.NewServer(options)
	n.journal = running.NewJournal(n.config.NodeID, n.clock)
	drainWait := time.Duration(0)
	if n.config.Role() != cluster.Embedded {
		drainWait = memberDrainWait
	}
	if err := n.reloader.WatchTokens(n.tokens); err != nil {
		return err
	}
	if err := n.reloader.WatchSecret(); err != nil {
		return err
	}
	n.watchPrometheus()
	n.watchRouting()
	if err := n.buildWebhook(); err != nil {
		return err
	}
	n.certificate, err = n.reloader.WatchCertificate()
	if err != nil {
		return err
	}
	connections, err := n.config.ConnectionsMax(n.logger)
	if err != nil {
		return err
	}
	connections, sessions := n.config.SplitConnections(connections)
	n.buildPostgres(sessions)
	plan := n.config.Memory
	n.series = seriescache.NewIndex(plan.SeriesCache.Limit)
	n.server, err = httpapi.New(httpapi.Config{
		Tokens: n.tokens, Certificate: n.certificate, Metrics: n.metrics.Handler(), Health: authz.NewHealth(n.health),
		NodeLink: n.links,
		Observer: n.metrics, Logger: n.logger, DrainWait: drainWait, SlowAfter: n.config.SlowQuery,
		ConnectionsMax: connections, PromQL: n.config.PromQLOptions(), QueryTimeout: n.config.QueryTimeout,
		Series: n.series, Process: newProcess(n), Setup: n.setup,
		BodyBytesInFlightMax: plan.RequestBodies.Limit,
		BodyAccount:          n.lender.BufferAccount(plan.RequestBodies.Share),
		ReadBodyBytesMax:     plan.Admission().Parked,
		Gate:                 n.gates.requests,
		DashboardAccount:     n.dashboards,
	})
	n.reloader.OnReload(func(c config.Config) error {
		n.server.SetSlowAfter(c.SlowQuery)
		n.postgres.SetSlowAfter(c.SlowQuery)
		return nil
	}, "SLOW_QUERY")
	return err
}

// refreshMembers fetches the current list of the cluster's members.
func (n *Node) refreshMembers(ctx context.Context) error {
	if m := n.member.Load(); m != nil {
		return m.heartbeat.Refresh(ctx)
	}
	return meta.ErrNotAdopted // The stored list may lack newer members, which must not be told that they were removed.
}

// accept serves a connection of another node. There are none before this node is a member.
func (n *Node) accept(ctx context.Context, conn *link.Conn) { n.member.Load().accept(ctx, conn) }
