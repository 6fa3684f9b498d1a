package admin

import (
	"cmp"
	"encoding/hex"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// These types are the responses of the cluster endpoints. Clients depend on the JSON names, so fields may be added but
// not renamed. To add one, set it in the matching …JSONOf function below, run "go test ./adapters/httpapi -rewrite",
// review the changes in testdata, and describe it in docs/api/administration.md under "GET /cluster".
type (
	identityJSON struct {
		ID      string `json:"id"`
		Role    string `json:"role"`
		Address string `json:"address"`
	}
	nodeJSON struct {
		identityJSON
		State     string `json:"state"`
		LastHeard *int64 `json:"last_heard_ms"`   // null: unknown
		DiskFree  *int64 `json:"disk_free_bytes"` // null: unknown

		// ClockOffset is positive if the node's clock is ahead of the cluster's. It is omitted if unknown.
		ClockOffset *int64 `json:"clock_offset_ms,omitempty"`
		Version     string `json:"version,omitempty"`

		Sealed   sealedJSON        `json:"sealed,omitzero"`
		Problems map[string]string `json:"problems,omitempty"`

		MakesBackups bool     `json:"makes_backups,omitempty"`
		CutFrom      []string `json:"cut_from,omitempty"`
		DiskFailed   bool     `json:"disk_failed,omitempty"`
		Hung         bool     `json:"hung,omitempty"`
	}
	sealedJSON struct {
		Files             int   `json:"files"`
		Bytes             int64 `json:"bytes"`
		ScrubbedBytes     int64 `json:"scrubbed_bytes"`
		SealBacklogBytes  int64 `json:"seal_backlog_bytes"`
		EraseBacklogBytes int64 `json:"erase_backlog_bytes"`
	}
	replicaJSON struct {
		ID   uint64 `json:"id"`
		Node string `json:"node"`
		Role string `json:"role,omitempty"` // omitted for the meta group

		// These are omitted if the node has not reported.
		Term    *uint64 `json:"term,omitempty"`
		Commit  *uint64 `json:"commit,omitempty"`
		Applied *uint64 `json:"applied,omitempty"`
		Lag     *uint64 `json:"lag,omitempty"`
	}
	metaJSON struct {
		Leader  *string       `json:"leader"` // null: unknown
		Members []replicaJSON `json:"members"`
	}
	shardJSON struct {
		Shard    uint32        `json:"shard"`
		Leader   *string       `json:"leader"` // null: unknown
		Epoch    uint64        `json:"epoch"`
		Settled  bool          `json:"settled"`
		Replicas []replicaJSON `json:"replicas"`
	}
	overviewJSON struct {
		ClusterID string `json:"cluster_id"`
		Epoch     uint64 `json:"epoch"`
		// FormatLevel is changed by POST /cluster/upgrade.
		FormatLevel   cluster.FormatLevel `json:"format_level"`
		MixedVersions bool                `json:"mixed_versions"`
		Retention     retentionJSON       `json:"retention"`
		Nodes         []nodeJSON          `json:"nodes"`
		Meta          metaJSON            `json:"meta"`
		Shards        []shardJSON         `json:"shards"`
	}
	upgradeJSON struct {
		FormatLevel cluster.FormatLevel `json:"format_level"`
	}
	removalJSON struct {
		ID       string `json:"id"`
		State    string `json:"state"`
		Replicas int    `json:"replicas"`
	}
	keyChangeJSON struct {
		State    string   `json:"state"`               // changed or changing
		WaitsFor []string `json:"waits_for,omitempty"` // the unreachable nodes
	}
	moveJSON struct {
		Group string  `json:"group"`
		From  *string `json:"from"`
		To    *string `json:"to"`
	}
	rebalanceJSON struct {
		Moves    []moveJSON `json:"moves"`
		UnderWay int        `json:"under_way"`
	}
	flushJSON struct {
		Flushed bool `json:"flushed"`
	}
	shardVerificationJSON struct {
		Shard   uint32            `json:"shard"`
		Index   uint64            `json:"index"`
		Equal   bool              `json:"equal"`
		Result  string            `json:"result"`
		Digests map[string]string `json:"digests"`
		Missing map[string]string `json:"missing,omitempty"`
		Days    []archive.Day     `json:"differing_days,omitempty"`
	}
	verificationJSON struct {
		Equal    bool                    `json:"equal"`
		Result   string                  `json:"result"`
		Shards   []shardVerificationJSON `json:"shards"`
		TimedOut bool                    `json:"timed_out,omitempty"`
	}
)

// nameOf returns the node's id, or null for the zero id.
func nameOf(id cluster.NodeID) *string {
	if id.IsZero() {
		return nil
	}
	return new(id.String())
}

func identityJSONOf(n cluster.Node) identityJSON {
	return identityJSON{ID: n.ID().String(), Role: n.Role().String(), Address: n.Address()}
}

func overviewJSONOf(o inbound.ClusterOverview) overviewJSON {
	response := overviewJSON{
		ClusterID: o.ClusterID, Epoch: o.Epoch, Retention: retentionJSONOf(o.Retention), FormatLevel: o.FormatLevel,
		Nodes: []nodeJSON{}, Meta: metaJSON{Leader: nameOf(o.Meta.Leader), Members: []replicaJSON{}},
		Shards: []shardJSON{},
	}
	version := "" // of an earlier node
	for _, n := range o.Nodes {
		node := nodeJSON{
			identityJSON: identityJSONOf(n.Node), State: string(n.State), DiskFree: n.DiskFree, Version: n.Version,
			Sealed: sealedJSONOf(n.Upkeep), Problems: n.Problems, MakesBackups: n.MakesBackups,
			DiskFailed: n.DiskFailed, Hung: n.Hung,
		}
		for _, other := range n.CutFrom {
			node.CutFrom = append(node.CutFrom, other.String())
		}
		response.MixedVersions = response.MixedVersions || n.Version != "" && version != "" && n.Version != version
		version = cmp.Or(n.Version, version)
		if n.State != inbound.NodeUnknown {
			node.LastHeard = new(n.LastHeard.Milliseconds())
		}
		if n.ClockOffset != nil {
			node.ClockOffset = new(n.ClockOffset.Milliseconds())
		}
		response.Nodes = append(response.Nodes, node)
	}
	for _, r := range o.Meta.Members {
		response.Meta.Members = append(response.Meta.Members, replicaJSON{ID: uint64(r.ID), Node: r.Node.String()})
	}
	for _, s := range o.Shards {
		shard := shardJSON{
			Shard: uint32(s.Shard), Leader: nameOf(s.Leader), Epoch: s.Epoch, Settled: s.Settled,
			Replicas: []replicaJSON{},
		}
		for _, r := range s.Replicas {
			shard.Replicas = append(shard.Replicas, replicaJSONOf(r))
		}
		response.Shards = append(response.Shards, shard)
	}
	return response
}

func sealedJSONOf(u cluster.Upkeep) sealedJSON {
	return sealedJSON{
		Files: u.SealedFiles, Bytes: u.SealedBytes, ScrubbedBytes: u.ScrubbedBytes,
		SealBacklogBytes: u.SealBacklogBytes, EraseBacklogBytes: u.EraseBacklogBytes,
	}
}

func replicaJSONOf(r inbound.ReplicaOverview) replicaJSON {
	replica := replicaJSON{ID: uint64(r.Replica.ID), Node: r.Replica.Node.String(), Role: string(r.Role)}
	if r.Reported {
		replica.Term, replica.Commit, replica.Applied, replica.Lag = &r.Term, &r.Commit, &r.Applied, &r.Lag
	}
	return replica
}

func rebalanceJSONOf(result inbound.Rebalance) rebalanceJSON {
	response := rebalanceJSON{Moves: []moveJSON{}, UnderWay: result.UnderWay}
	for _, m := range result.Moves {
		response.Moves = append(response.Moves,
			moveJSON{Group: m.Group.String(), From: nameOf(m.From), To: nameOf(m.To)})
	}
	return response
}

func verificationJSONOf(v inbound.Verification) verificationJSON {
	response := verificationJSON{
		Equal: v.Result == inbound.ReplicasEqual, Result: string(v.Result), Shards: []shardVerificationJSON{},
		TimedOut: v.TimedOut,
	}
	for _, s := range v.Shards {
		shard := shardVerificationJSON{
			Shard: uint32(s.Shard), Index: s.Index, Equal: s.Result == inbound.ReplicasEqual, Result: string(s.Result),
			Digests: map[string]string{}, Days: s.Days,
		}
		for _, r := range s.Replicas {
			if r.Digest != nil {
				shard.Digests[r.Node.String()] = hex.EncodeToString(r.Digest)
				continue
			}
			if shard.Missing == nil {
				shard.Missing = map[string]string{}
			}
			shard.Missing[r.Node.String()] = r.Failure
		}
		response.Shards = append(response.Shards, shard)
	}
	return response
}
