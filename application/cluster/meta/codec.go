package meta

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// stateFormat is the version of the encoded cluster state. Formats 1 and 2, which release 301cb36 wrote, have fewer
// fields: format 1 has no retention, and format 2 no epoch of the retention. Both are optional in format 3, too.
const stateFormat = 3

// stateRecord is the encoded state. It is JSON, because it is small, rarely written, and read by people when
// something is wrong.
type stateRecord struct {
	Format            int                 `json:"format"`
	ClusterID         string              `json:"cluster_id"`
	ShardMapVersion   int                 `json:"shard_map_version"`
	Shards            int                 `json:"shards"`
	MetricSpread      int                 `json:"metric_spread"`
	ReplicationFactor int                 `json:"replication_factor"`
	Epoch             uint64              `json:"epoch"`
	NextReplica       cluster.ReplicaID   `json:"next_replica"`
	Nodes             []nodeRecord        `json:"nodes"`
	Meta              cluster.Placement   `json:"meta"`
	Placements        []cluster.Placement `json:"placements"`
	Retention         *retentionRecord    `json:"retention,omitempty"`
	FormatLevel       cluster.FormatLevel `json:"format_level,omitempty"` // missing: 1
	Keys              *keysRecord         `json:"keys,omitempty"`         // missing: never changed
	Documents         []documentRecord    `json:"documents,omitempty"`
	Archive           archive.State       `json:"archive,omitzero"`

	CountedBelow map[cluster.NodeID]cluster.ReplicaID `json:"counted_below,omitempty"`

	RestoredAt int64 `json:"restored_at,omitempty"` // Unix microseconds
}

// documentRecord is a document in the state, or in the command that stores it.
type documentRecord struct {
	Kind     string `json:"kind"`
	Name     string `json:"name"`
	Revision uint64 `json:"revision"`
	Content  []byte `json:"content"`
}

type keysRecord struct {
	Current []byte `json:"current,omitempty"`
	Next    []byte `json:"next,omitempty"`
	Epoch   uint64 `json:"epoch"`
}

type nodeRecord struct {
	ID          cluster.NodeID      `json:"id"`
	Role        cluster.Role        `json:"role"`
	Address     string              `json:"address"`
	Incarnation cluster.Incarnation `json:"incarnation"`
	Key         []byte              `json:"key,omitempty"` // missing: not known yet
	Draining    bool                `json:"draining,omitempty"`
}

// EncodeState encodes a state. Equal states give equal bytes.
func EncodeState(s *cluster.State) ([]byte, error) {
	r := s.Record()
	record := stateRecord{
		Format: stateFormat, ClusterID: r.Blueprint.ClusterID, ShardMapVersion: r.Blueprint.Shards.Version(),
		Shards: r.Blueprint.Shards.Count(), MetricSpread: r.Blueprint.Shards.Spread(),
		ReplicationFactor: r.Blueprint.ReplicationFactor, Epoch: r.Epoch, NextReplica: r.NextReplica,
		Meta: r.Meta, Placements: r.Shards, FormatLevel: r.FormatLevel, Archive: r.Archive,
		CountedBelow: r.CountedBelow, RestoredAt: int64(r.Blueprint.RestoredAt),
	}
	for _, n := range r.Nodes {
		record.Nodes = append(record.Nodes, nodeToRecord(n))
	}
	if r.Retention.Epoch > 0 || !r.Retention.IsZero() || r.Retention.Confirmed != 0 {
		record.Retention = retentionToRecord(r.Retention)
	}
	if r.Keys.Epoch > 0 {
		record.Keys = &keysRecord{
			Current: keyToBytes(r.Keys.Current), Next: keyToBytes(r.Keys.Next), Epoch: r.Keys.Epoch,
		}
	}
	for _, d := range r.Documents {
		record.Documents = append(record.Documents, documentRecord(d))
	}
	data, err := json.Marshal(record)
	if err != nil {
		return nil, fmt.Errorf("encode cluster state: %w", err)
	}
	return data, nil
}

// DecodeState decodes what EncodeState returned. Its errors have kind Corrupt.
func DecodeState(data []byte) (*cluster.State, error) {
	var record stateRecord
	if err := json.Unmarshal(data, &record); err != nil {
		return nil, fault.Wrap(err, fault.Corrupt, "invalid_cluster_state", "decode cluster state")
	}
	if record.Format < 1 || record.Format > stateFormat || record.ShardMapVersion < 1 ||
		record.ShardMapVersion > shard.MapVersion {
		return nil, fault.Newf(fault.Corrupt, "unknown_format",
			"cluster state has format %d with shard map %d; this version reads up to %d with up to %d",
			record.Format, record.ShardMapVersion, stateFormat, shard.MapVersion)
	}
	if err := checkLevel(record.FormatLevel); err != nil {
		return nil, err
	}
	r, err := record.restore()
	if err != nil {
		return nil, fault.Wrap(err, fault.Corrupt, "invalid_cluster_state", "decode cluster state")
	}
	return cluster.Restore(r)
}

func (record stateRecord) restore() (cluster.Record, error) {
	shards, err := shard.NewMap(record.Shards, record.MetricSpread)
	if err == nil {
		shards, err = shards.WithVersion(record.ShardMapVersion)
	}
	if err != nil {
		return cluster.Record{}, err
	}
	r := cluster.Record{
		Blueprint: cluster.Blueprint{
			ClusterID: record.ClusterID, Shards: shards, ReplicationFactor: record.ReplicationFactor,
			RestoredAt: metric.Timestamp(record.RestoredAt),
		},
		Epoch: record.Epoch, NextReplica: record.NextReplica, Meta: record.Meta, Shards: record.Placements,
		FormatLevel: record.FormatLevel, Archive: record.Archive, CountedBelow: record.CountedBelow,
	}
	for _, n := range record.Nodes {
		node, err := n.node()
		if err != nil {
			return cluster.Record{}, err
		}
		r.Nodes = append(r.Nodes, node)
	}
	for _, d := range record.Documents {
		r.Documents = append(r.Documents, cluster.ConfigObject(d))
	}
	if record.Keys != nil {
		if r.Keys, err = record.Keys.keys(); err != nil {
			return cluster.Record{}, err
		}
	}
	r.Retention, err = record.Retention.policy()
	return r, err
}

func (r keysRecord) keys() (cluster.SharedKeys, error) {
	current, errCurrent := keyFromBytes[cluster.SharedKey](r.Current)
	next, errNext := keyFromBytes[cluster.SharedKey](r.Next)
	return cluster.SharedKeys{Current: current, Next: next, Epoch: r.Epoch}, errors.Join(errCurrent, errNext)
}

// keyToBytes returns nil for the zero key.
func keyToBytes[Key ~[32]byte](key Key) []byte {
	if key == (Key{}) {
		return nil
	}
	return key[:]
}

func keyFromBytes[Key ~[32]byte](data []byte) (key Key, err error) {
	if len(data) != 0 && len(data) != len(key) {
		return key, fault.Newf(fault.Corrupt, "invalid_key", "a key has %d bytes, not %d", len(data), len(key))
	}
	copy(key[:], data)
	return key, nil
}

func nodeToRecord(n cluster.Node) nodeRecord {
	return nodeRecord{
		ID: n.ID(), Role: n.Role(), Address: n.Address(), Incarnation: n.Incarnation(), Key: keyToBytes(n.Key()),
		Draining: n.Draining(),
	}
}

func (n nodeRecord) node() (cluster.Node, error) {
	node, errNode := cluster.NewNode(n.ID, n.Role, n.Address, n.Incarnation)
	key, errKey := keyFromBytes[cluster.NodeKey](n.Key)
	return node.WithKey(key).WithDraining(n.Draining), errors.Join(errNode, errKey)
}
