// Package backupfile reads and writes backups as tar files, which any tar program can extract.
//
//	shards/<n>.duckdb  the data of each shard, in ascending order
//	manifest.json      describes the backup and its shards
//	SHA256SUMS         the checksums of all preceding files, in the format of sha256sum -c
//
// The manifest comes last because its content is only known at the end. A backup can therefore be streamed, and Open
// rejects a truncated one.
package backupfile

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Names in a backup.
const (
	manifestName = "manifest.json"
	sumsName     = "SHA256SUMS"
)

func shardName(id shard.ID) string { return "shards/" + id.String() + ".duckdb" }

// The format versions the layout of the tar file and the manifest, and the shard features that a reader must support.
// A backup has the lowest format that fits it. Every release reads format 1. Format 2 adds the shard map version and
// allows shards with samples in chunks. Format 3 adds the state of the archive: a reader that ignored it would restore
// a cluster without its history.
const (
	formatChunks  = 2
	formatVersion = 3
)

// manifest is the JSON form of outbound.Backup.
type manifest struct {
	Format            int             `json:"format"`
	Version           string          `json:"version"`
	ClusterID         string          `json:"cluster_id"`
	TakenAt           time.Time       `json:"taken_at"`
	MetricSpread      int             `json:"metric_spread"`
	ShardMapVersion   int             `json:"shard_map_version,omitempty"` // defaults to 1
	ReplicationFactor int             `json:"replication_factor"`
	Retention         string          `json:"retention"`
	Documents         []document      `json:"documents,omitempty"` // from format 2 on
	Archive           archive.State   `json:"archive,omitzero"`
	Warning           string          `json:"warning,omitempty"`
	Shards            []shardManifest `json:"shards"`
}

// document is the JSON form of a config object (cluster.ConfigObject). It omits the revision, which has no meaning in
// another cluster.
type document struct {
	Kind    string `json:"kind"`
	Name    string `json:"name"`
	Content []byte `json:"content"` // gzip, as stored in the cluster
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
		Format: 1, Version: b.Version, ClusterID: b.ClusterID, TakenAt: b.TakenAt, Warning: b.Warning,
		MetricSpread: b.Placement.Spread(), ReplicationFactor: b.ReplicationFactor, Retention: b.Retention.String(),
	}
	if version := b.Placement.Version(); version > 1 {
		m.Format, m.ShardMapVersion = formatChunks, version
	}
	if b.Chunks {
		m.Format = formatChunks
	}
	if b.Archive.Used() {
		m.Format, m.Archive = formatVersion, b.Archive
	}
	for _, d := range b.Documents {
		m.Documents = append(m.Documents, document{d.Kind, d.Name, d.Content})
	}
	for _, s := range b.Shards {
		m.Shards = append(m.Shards, shardManifest{
			Shard: s.Shard, Index: s.Index, Time: s.Time, Samples: s.Samples, Bytes: s.Bytes,
			SHA256: hex.EncodeToString(s.SHA256[:]),
		})
	}
	content, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode the manifest: %w", err)
	}
	return append(content, '\n'), nil
}

func decodeManifest(content []byte) (b outbound.Backup, err error) {
	var m manifest
	if err := json.Unmarshal(content, &m); err != nil {
		return b, corrupt("its manifest is not valid JSON")
	}
	if m.Format < 1 || m.Format > formatVersion {
		return b, fault.Newf(fault.Invalid, "backup_format",
			"the backup has format %d, this program reads up to %d; use the version that made it: %s",
			m.Format, formatVersion, m.Version)
	}
	b = outbound.Backup{
		Version: m.Version, ClusterID: m.ClusterID, TakenAt: m.TakenAt, ReplicationFactor: m.ReplicationFactor,
		Chunks: m.Format > 1, Archive: m.Archive, Warning: m.Warning,
	}
	if b.Placement, err = shard.NewMap(len(m.Shards), m.MetricSpread); err == nil {
		b.Placement, err = b.Placement.WithVersion(max(m.ShardMapVersion, 1))
	}
	if err != nil {
		return b, err
	}
	if b.Retention, err = metric.ParseRetentionPolicy("retention", m.Retention); err != nil {
		return b, err
	}
	for _, d := range m.Documents {
		b.Documents = append(b.Documents, cluster.ConfigObject{Kind: d.Kind, Name: d.Name, Content: d.Content})
	}
	for i, s := range m.Shards {
		data := outbound.BackupShard{Shard: s.Shard, Index: s.Index, Time: s.Time, Samples: s.Samples, Bytes: s.Bytes}
		sum, err := hex.DecodeString(s.SHA256)
		if err != nil || len(sum) != len(data.SHA256) || s.Shard != shard.ID(i) {
			return b, corrupt("its manifest has an invalid entry for shard %d", i)
		}
		copy(data.SHA256[:], sum)
		b.Shards = append(b.Shards, data)
	}
	return b, nil
}

// corrupt returns the error for a backup that is corrupt or incomplete.
func corrupt(format string, args ...any) error {
	return fault.New(fault.Corrupt, "backup_damaged",
		"the backup is corrupt or incomplete: "+fmt.Sprintf(format, args...))
}
