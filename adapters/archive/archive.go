// Package archive reads and writes backups as tar archives, which any tar program unpacks.
//
//	shards/<n>.duckdb  the data of each shard, ascending
//	manifest.json      describes the backup and its shards
//	SHA256SUMS         the checksum of every file before, as sha256sum -c reads it
//
// The description comes last, because it is only known then. So a backup is written while it is made, and one that was
// cut off has no end that Open accepts.
package archive

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Names in an archive.
const (
	manifestName = "manifest.json"
	sumsName     = "SHA256SUMS"
)

func shardName(id shard.ID) string { return "shards/" + id.String() + ".duckdb" }

// formatVersion numbers the layout of the archive and of the manifest, and what a reader must know of the shards. Format 2 has
// the version of the shard map, and shards may have samples in packs. A backup with neither the second version nor such
// shards is written in format 1, which every release reads.
const formatVersion = 2

// manifest is the JSON form of outbound.Backup.
type manifest struct {
	Format            int             `json:"format"`
	Version           string          `json:"version"`
	ClusterID         string          `json:"cluster_id"`
	TakenAt           time.Time       `json:"taken_at"`
	MetricSpread      int             `json:"metric_spread"`
	ShardMapVersion   int             `json:"shard_map_version,omitempty"` // missing: 1
	ReplicationFactor int             `json:"replication_factor"`
	Retention         string          `json:"retention"`
	Documents         []document      `json:"documents,omitempty"` // only with format 2
	Shards            []shardManifest `json:"shards"`
}

// document is the JSON form of cluster.Document. Its revision has no meaning in another cluster.
type document struct {
	Kind    string `json:"kind"`
	Name    string `json:"name"`
	Content []byte `json:"content"` // as the cluster stores it: gzip
}

type shardManifest struct {
	Shard   shard.ID  `json:"shard"`
	Index   uint64    `json:"index"`
	Time    time.Time `json:"time"`
	Samples int64     `json:"samples"`
	Bytes   int64     `json:"bytes"`
	SHA256  string    `json:"sha256"`
}

func encodeManifest(b outbound.Backup) ([]byte, error) {
	m := manifest{
		Format: 1, Version: b.Version, ClusterID: b.ClusterID, TakenAt: b.TakenAt,
		MetricSpread: b.Placement.Spread(), ReplicationFactor: b.ReplicationFactor, Retention: b.Retention.String(),
	}
	if version := b.Placement.Version(); version > 1 {
		m.Format, m.ShardMapVersion = formatVersion, version
	}
	if b.Chunks {
		m.Format = formatVersion
	}
	for _, d := range b.Documents {
		m.Documents = append(m.Documents, document{d.Kind, d.Name, d.Content})
	}
	for _, s := range b.Shards {
		m.Shards = append(m.Shards, shardManifest{
			Shard: s.Shard, Index: s.Index, Time: s.Time, Samples: s.Samples, Bytes: s.Bytes, SHA256: hex.EncodeToString(s.SHA256[:]),
		})
	}
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode the manifest: %w", err)
	}
	return append(text, '\n'), nil
}

func decodeManifest(text []byte) (b outbound.Backup, err error) {
	var m manifest
	if err := json.Unmarshal(text, &m); err != nil {
		return b, damaged("its manifest is not valid JSON")
	}
	if m.Format < 1 || m.Format > formatVersion {
		return b, fault.Newf(fault.Invalid, "backup_format", "the backup has format %d, this program reads up to %d; use the version that made it: %s",
			m.Format, formatVersion, m.Version)
	}
	b = outbound.Backup{
		Version: m.Version, ClusterID: m.ClusterID, TakenAt: m.TakenAt, ReplicationFactor: m.ReplicationFactor, Chunks: m.Format > 1,
	}
	if b.Placement, err = shard.NewMap(len(m.Shards), m.MetricSpread); err == nil {
		b.Placement, err = b.Placement.In(max(m.ShardMapVersion, 1))
	}
	if err != nil {
		return b, err
	}
	if b.Retention, err = metric.ParseRetentionPolicy("retention", m.Retention); err != nil {
		return b, err
	}
	for _, d := range m.Documents {
		b.Documents = append(b.Documents, cluster.Document{Kind: d.Kind, Name: d.Name, Content: d.Content})
	}
	for i, s := range m.Shards {
		data := outbound.BackupShard{Shard: s.Shard, Index: s.Index, Time: s.Time, Samples: s.Samples, Bytes: s.Bytes}
		sum, err := hex.DecodeString(s.SHA256)
		if err != nil || len(sum) != len(data.SHA256) || s.Shard != shard.ID(i) {
			return b, damaged("its manifest describes shard %d wrongly", i)
		}
		copy(data.SHA256[:], sum)
		b.Shards = append(b.Shards, data)
	}
	return b, nil
}

// damaged returns the error of an archive that is corrupt or incomplete.
func damaged(format string, args ...any) error {
	return fault.New(fault.Corrupt, "backup_damaged", "the backup is corrupt or incomplete: "+fmt.Sprintf(format, args...))
}
