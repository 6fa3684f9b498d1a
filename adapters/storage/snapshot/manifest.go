// Package snapshot holds the snapshot code shared by all storage adapters: the Manifest that identifies a snapshot, a
// Checker for received data, and Registry, the bounded set of snapshots that other nodes can read.
package snapshot

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Format is the format of a snapshot's data.
type Format uint8

// The formats. Their numbers are part of the protocol.
const (
	FormatDuckDB Format = 1 // a shard's DuckDB file
	FormatMemory Format = 2 // an image of the memory adapter
)

// Manifest describes a snapshot's data.
type Manifest struct {
	Format Format
	Shard  shard.ID
	Index  uint64
	Term   uint64
	Bytes  int64 // of the head, which follows the sealed files in the data
	SHA256 [sha256.Size]byte
	sealed string // encoded, which keeps manifests comparable
}

// sealedBytes is the size of an encoded sealed file.
const sealedBytes = 8 + sha256.Size

// WithSealed returns the manifest with these sealed files.
func (m Manifest) WithSealed(files []shard.SealedFile) Manifest {
	var b []byte
	for _, f := range files {
		b = append(binary.BigEndian.AppendUint64(b, uint64(f.Bytes)), f.SHA256[:]...)
	}
	m.sealed = string(b)
	return m
}

// Sealed returns the sealed files that the data has, in their order.
func (m Manifest) Sealed() (files []shard.SealedFile) {
	for b := range slices.Chunk([]byte(m.sealed), sealedBytes) {
		files = append(
			files,
			shard.SealedFile{Bytes: int64(binary.BigEndian.Uint64(b)), SHA256: [sha256.Size]byte(b[8:])},
		)
	}
	return files
}

// OmitSealed returns an encoded manifest without the sealed files in omit.
func OmitSealed(manifest []byte, omit shard.SealedSet) ([]byte, error) {
	m, err := Decode(manifest)
	if err != nil {
		return nil, err
	}
	return m.WithSealed(omit.Lacks(m.Sealed())).Encode(), nil
}

// includes reports whether part is m without some of its sealed files.
func (m Manifest) includes(part Manifest) bool {
	if m.WithSealed(nil) != part.WithSealed(nil) {
		return false
	}
	left := part.Sealed()
	for _, f := range m.Sealed() {
		if len(left) > 0 && left[0] == f {
			left = left[1:]
		}
	}
	return len(left) == 0
}

// The versions of the encoding. A manifest without sealed files has the first, which every release reads.
//
//	version, format  1 byte each
//	shard  4 bytes
//	index, term, bytes  8 bytes each
//	SHA-256  32 bytes
//	in version 2, for each sealed file: bytes  8 bytes, SHA-256  32 bytes
//	xxHash64 of all before  8 bytes
//
// All numbers are big-endian.
const (
	manifestVersion       = 1
	manifestVersionSealed = 2
)

const (
	manifestBodyBytes = 2 + 4 + 3*8 + sha256.Size
	manifestBytes     = manifestBodyBytes + 8
)

// Encode returns the manifest as bytes.
func (m Manifest) Encode() []byte {
	b := make([]byte, 0, manifestBytes)
	b = append(b, manifestVersion, byte(m.Format))
	b = binary.BigEndian.AppendUint32(b, uint32(m.Shard))
	for _, n := range []uint64{m.Index, m.Term, uint64(m.Bytes)} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	b = append(append(b, m.SHA256[:]...), m.sealed...)
	if m.sealed != "" {
		b[0] = manifestVersionSealed
	}
	return binary.BigEndian.AppendUint64(b, xxhash.Sum64(b))
}

var (
	errManifest = fault.New(fault.Corrupt, "snapshot_damaged", "a snapshot's manifest is corrupt")
	errVersion  = fault.New(fault.Conflict, "snapshot_format",
		"the snapshot has a format that this node does not know; run the same version and the same STORAGE "+
			"on every node")
)

// Decode reverses Encode. It returns Corrupt if the checksum is wrong, and Conflict for another version.
func Decode(b []byte) (Manifest, error) {
	if len(b) < 1+8 {
		return Manifest{}, errManifest
	}
	body := b[:len(b)-8]
	if xxhash.Sum64(body) != binary.BigEndian.Uint64(b[len(body):]) {
		return Manifest{}, errManifest
	}
	if body[0] != manifestVersion && body[0] != manifestVersionSealed {
		return Manifest{}, errVersion
	}
	extra := len(b) - manifestBytes
	if extra < 0 || extra%sealedBytes != 0 || (extra > 0) != (body[0] == manifestVersionSealed) {
		return Manifest{}, errManifest
	}
	number := func(at int) uint64 { return binary.BigEndian.Uint64(body[at:]) }
	m := Manifest{
		Format: Format(body[1]), Shard: shard.ID(binary.BigEndian.Uint32(body[2:])),
		Index: number(6), Term: number(14), Bytes: int64(number(22)), SHA256: [sha256.Size]byte(body[30:]),
		sealed: string(body[manifestBodyBytes:]),
	}
	if m.Bytes < 0 || slices.ContainsFunc(m.Sealed(), func(f shard.SealedFile) bool { return f.Bytes <= 0 }) {
		return Manifest{}, errManifest
	}
	return m, nil
}

// DecodeFor is Decode for a manifest of a known format and shard. Others are a Conflict.
func DecodeFor(b []byte, format Format, id shard.ID) (Manifest, error) {
	m, err := Decode(b)
	switch {
	case err != nil:
		return Manifest{}, err
	case m.Format != format:
		return Manifest{}, errVersion
	case m.Shard != id:
		return Manifest{}, fault.Newf(fault.Conflict, "snapshot_foreign",
			"the snapshot is of shard %d, not of shard %d", m.Shard, id)
	}
	return m, nil
}

// Describe returns the snapshot with the parts of its state that the manifest has, and without the number of samples.
func (m Manifest) Describe() outbound.ShardSnapshot {
	return m.with(outbound.AppliedState{Index: m.Index, Term: m.Term}, 0)
}

// with returns the snapshot of this manifest.
func (m Manifest) with(state outbound.AppliedState, samples int64) outbound.ShardSnapshot {
	return outbound.ShardSnapshot{
		State: state, Manifest: m.Encode(), Bytes: m.Bytes, SHA256: m.SHA256, Samples: samples, Sealed: m.Sealed(),
	}
}
