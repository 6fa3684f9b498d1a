package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strconv"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Pebble reads its newest write-ahead log and its manifest leniently: it treats everything after an unreadable chunk as
// a write that a power cut interrupted, and drops it. For a Raft log that is right only for a write that never
// returned. Corruption of anything older would shorten a log that has voted. The checks here run before Pebble opens
// the files and distinguish the two: an unreadable chunk is corrupt when a readable chunk after it proves that it was
// on disk.
//
// Both files are sequences of 32 KiB blocks of chunks that never cross a block's end:
//
//	manifest chunk   crc32c 4 | length 2 | kind 1 (1..4)                                     | payload
//	log chunk        crc32c 4 | length 2 | kind 1 (9..12) | log number 4 | synced offset 8   | payload
//	log's clean end  crc32c 4 | length 2 | kind 1 (5)     | log number + 1
//
// The checksum covers everything after the length. The synced offset of a log chunk is a lower bound of how much of the
// file was synced before the chunk was written; Pebble leaves whole blocks out of it. In both files a record is written
// only after the previous one was synced (see Store.Write), so the start of a later record is proof too.
const (
	chunkBlockBytes          = 32 << 10
	chunkHeaderBytes         = 7
	chunkHeaderRecycledBytes = chunkHeaderBytes + 4
	chunkHeaderSyncedBytes   = chunkHeaderRecycledBytes + 8
	chunkKindLegacyLast      = 4
	chunkKindRecycledLast    = 8
	chunkKindSyncedLast      = 12
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// chunk is one readable chunk of a block.
type chunk struct {
	bytes  int    // header and payload
	log    uint32 // number of its log, for kinds that have one
	synced uint64 // offset up to which the file was synced before, for kinds that have one
	kind   byte
}

// startsRecord reports whether c is a whole record or its first part: the first two of the four kinds of each format.
func (c chunk) startsRecord() bool { return (c.kind-1)%chunkKindLegacyLast < 2 }

// readChunk decodes the chunk at the start of b, the rest of a block. It returns false when the chunk is incomplete or
// its checksum is wrong.
func readChunk(b []byte) (chunk, bool) {
	if len(b) < chunkHeaderBytes {
		return chunk{}, false
	}
	c := chunk{kind: b[6]}
	header := chunkHeaderBytes
	switch {
	case c.kind == 0 || c.kind > chunkKindSyncedLast:
		return chunk{}, false
	case c.kind > chunkKindRecycledLast:
		header = chunkHeaderSyncedBytes
	case c.kind > chunkKindLegacyLast:
		header = chunkHeaderRecycledBytes
	}
	c.bytes = header + int(binary.LittleEndian.Uint16(b[4:]))
	if c.bytes > len(b) {
		return chunk{}, false
	}
	sum := crc32.Checksum(b[6:c.bytes], castagnoli)
	if binary.LittleEndian.Uint32(b) != (sum>>15|sum<<17)+0xa282ead8 {
		return chunk{}, false
	}
	if header >= chunkHeaderRecycledBytes {
		c.log = binary.LittleEndian.Uint32(b[7:])
	}
	if header == chunkHeaderSyncedBytes {
		c.synced = binary.LittleEndian.Uint64(b[11:])
	}
	return c, true
}

// chunkRules are the differences between the two kinds of file.
type chunkRules struct {
	// belongs reports whether c was written to this file, and is not left over from a reused file's previous content.
	belongs func(c chunk) bool
	// ends reports whether c marks a clean end.
	ends func(c chunk) bool
	// remains reports whether the unreadable bytes b are what is left of a chunk of this file.
	remains func(b []byte) bool
	// padBytes is the maximum padding that a writer leaves at the end of a block.
	padBytes int
}

func logRules(number uint32) chunkRules {
	return chunkRules{
		belongs:  func(c chunk) bool { return c.kind > chunkKindLegacyLast && c.log == number },
		ends:     func(c chunk) bool { return c.kind > chunkKindLegacyLast && c.log == number+1 },
		remains:  func(b []byte) bool { return isDamagedChunk(b, number) },
		padBytes: chunkHeaderSyncedBytes,
	}
}

func manifestRules() chunkRules {
	return chunkRules{
		belongs:  func(c chunk) bool { return c.kind <= chunkKindLegacyLast },
		ends:     func(chunk) bool { return false },
		remains:  func([]byte) bool { return false },
		padBytes: chunkHeaderBytes,
	}
}

// isDamagedChunk distinguishes an unreadable chunk of a log from what normally follows the last one: zeros, the clean
// end, or the previous content of a reused file. Either its kind and log number are intact, or only they are damaged.
func isDamagedChunk(b []byte, number uint32) bool {
	if len(b) < chunkHeaderRecycledBytes {
		return false
	}
	numbered := binary.LittleEndian.Uint32(b[7:]) == number
	repaired := slices.Clone(b)
	binary.LittleEndian.PutUint32(repaired[7:], number)
	for kind := byte(chunkKindRecycledLast + 1); kind <= chunkKindSyncedLast; kind++ {
		repaired[6] = kind
		if _, ok := readChunk(repaired); ok || (numbered && b[6] == kind) {
			return true
		}
	}
	return false
}

// damage is what the bytes after the readable part of a file mean, in ascending severity.
type damage uint8

const (
	noDamage   damage = iota
	tornRecord        // a record is unreadable, and may never have been synced
	corruption        // a record is unreadable that was synced
)

// checkChunks reads r to its end. It returns the damage that it found, and its offset.
func checkChunks(r io.Reader, rules chunkRules) (offset int64, found damage, err error) {
	block := make([]byte, chunkBlockBytes)
	torn := int64(-1) // offset of the first unreadable chunk
	for start := int64(0); ; start += chunkBlockBytes {
		n, err := io.ReadFull(r, block)
		if errors.Is(err, io.EOF) {
			return torn, found, nil
		}
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			return 0, noDamage, err
		}
		off := 0
		for torn < 0 && off < n {
			c, ok := readChunk(block[off:n])
			switch {
			case ok && rules.ends(c):
				return 0, noDamage, nil
			case ok && rules.belongs(c):
				off += c.bytes
			case n == chunkBlockBytes && n-off < rules.padBytes && allZero(block[off:n]):
				off = n
			default:
				torn = start + int64(off)
				if rules.remains(block[off:n]) {
					found = tornRecord
				}
			}
		}
		if torn >= 0 {
			found = max(found, provenDamage(block[off:n], rules, torn))
		}
		if found == corruption {
			return torn, found, nil
		}
	}
}

// provenDamage looks for a chunk that proves damage at every offset of b, because after a corrupt length it is
// unknown where the next chunk starts.
func provenDamage(b []byte, rules chunkRules, torn int64) (found damage) {
	for off := 0; off+chunkHeaderBytes <= len(b); off++ {
		kind := b[off+6]
		if kind == 0 || kind > chunkKindSyncedLast {
			continue
		}
		if c, ok := readChunk(b[off:]); ok && rules.belongs(c) {
			if c.startsRecord() || c.synced > uint64(torn) {
				return corruption
			}
			found = tornRecord
		}
	}
	return found
}

func allZero(b []byte) bool {
	for _, x := range b {
		if x != 0 {
			return false
		}
	}
	return true
}

// checkFiles returns an error of kind Corrupt when the newest write-ahead log or the manifest in dir is missing, or
// corrupt before its tail. tornTail reports that the log ends in an unreadable record.
func checkFiles(fs vfs.FS, dir string) (tornTail bool, err error) {
	newest, err := newestLog(fs, dir)
	if err != nil {
		return false, err
	}
	db, err := pebble.Peek(dir, fs)
	if err != nil {
		return false, fmt.Errorf("find the manifest in %s: %w", dir, err)
	}
	if !db.Exists || newest < 0 {
		return false, corruptf("the manifest or the write-ahead log is missing")
	}
	recorded, err := atomicfs.ReadMarker(fs, dir, newestLogMarker)
	if err != nil {
		return false, fmt.Errorf("find the newest log in %s: %w", dir, err)
	}
	if n, err := strconv.ParseInt(recorded, 10, 64); recorded != "" && (err != nil || n > newest) {
		return false, corruptf("the newest write-ahead log, number %s, is missing", recorded)
	}
	name := fs.PathJoin(dir, fmt.Sprintf("%06d", newest)+logSuffix)
	if _, err := checkFile(fs, db.ManifestFilename, manifestRules()); err != nil {
		return false, err
	}
	return checkFile(fs, name, logRules(uint32(newest)))
}

func checkFile(fs vfs.FS, name string, rules chunkRules) (tornTail bool, err error) {
	f, err := fs.Open(name, vfs.SequentialReadsOption)
	if err != nil {
		return false, fmt.Errorf("open %s: %w", name, err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	offset, found, err := checkChunks(f, rules)
	if err != nil {
		return false, fmt.Errorf("read %s: %w", name, err)
	}
	if found == corruption {
		damage := &chunkError{path: name, offset: offset}
		return false, fault.Wrap(damage, fault.Corrupt, "log_corrupt", "raft log: a file is corrupt before its tail")
	}
	return found == tornRecord, nil
}
