// Package outbound declares what use cases call: storage, replication, other nodes, the clock. Adapters implement most
// of these interfaces. A few, such as Reader, are implemented by use cases too, because a node makes the same
// calls to other nodes as to itself.
//
// Where to look:
//
//   - storage.go: Storage, the sum of all interfaces that a storage adapter implements
//   - diskstorage.go: DiskStorage, what a storage with files implements besides
//   - snapshot.go: how a shard's content moves to another replica
//   - replication.go: Raft on this node, and how commands reach any shard
//   - deleter.go: how a deletion reaches the shards
//   - peers.go: all calls between nodes
//   - cluster.go: replicas, membership, and the cluster state
//   - documents.go: config objects that the whole cluster stores
//   - rules.go: what evaluates rules, and where their alerts go
//   - observer.go: the events of use cases
//   - routing.go: what groups and delivers alerts as an alertmanager.yml says
//   - environment.go: clock, timer and random numbers
//
// Unless its comment says otherwise, a method is safe for concurrent use and returns when its context ends. A method
// that returns "at once" does no I/O and waits for nothing. A comment such as "Conflict (snapshot_none)" names the
// error's kind and, in brackets, its code.
package outbound

//go:generate go tool mockgen -typed -package outboundmock -destination ../../tests/mocks/outboundmock/outboundmock.go github.com/raftmetrics/raftmetrics/ports/outbound AlertRouter,BackfillEngine,BatchProposer,Clock,ClockWitness,DiskGauge,Dispatcher,Documents,Entropy,GroupController,Heartbeat,HeartbeatReceiver,HistoryObserver,HistoryTarget,Locator,MemberProber,MetaGroup,Node,NotificationLedger,NotificationStore,Notifier,ObjectStore,ObjectStores,Observer,Ownership,Peers,Proposer,Reader,Recruiter,ReplicaManager,Replication,RuleEngine,RuleObserver,RuleParser,Scraper,ShardDeleter,ShardKeeper,ShardReader,ShardWriter,SnapshotWriter,Snapshots,StateStore,Webhook
