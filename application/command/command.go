// Package command defines the commands in a shard's log and their binary format. Gateways encode commands and propose
// them. The state machine (package apply) decodes them on every replica and returns outcomes.
//
// A Frame encodes one command: an Encode method writes the body, Seal puts the header before it. DecodeHeader splits a
// command into its header and body; the body is read by the Decode function of its Kind, or by a Decoder for a Write.
// AppendOutcome and DecodeOutcome do the same for outcomes.
//
// Commands of older versions may still be in a log after an upgrade, so they stay readable. Golden files in testdata
// pin every version.
package command

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Version is the format of the commands that this program writes, and release 03c388b did. A gateway may propose a
// newer one only once every replica of the shard reads it.
const Version = 4

// versionLeast is the oldest format that is read: that of release 301cb36.
const versionLeast = 2

// Limits of what a command may hold.
const (
	// BytesMax bounds one encoded command.
	BytesMax = 32 << 20
	// WindowMax bounds how far, within a session, a sequence may lie above the lowest unresolved one.
	WindowMax = 4096
)

// Kind is the type of a command. The numbers are part of the format.
type Kind uint8

// The kinds.
const (
	// Register opens a new session. Like Mark it belongs to no session.
	Register Kind = 1
	// Write stores samples.
	Write Kind = 2
	// Begin records an idempotency key at its home shard, or finds what is recorded. Release 301cb36 wrote it.
	Begin Kind = 3
	// Finish records that every shard has applied what was begun under a key. Release 301cb36 wrote it.
	Finish Kind = 4
	// Mark changes nothing. It names a place in the log, so that replicas can be compared there.
	Mark Kind = 5
	// Delete deletes samples of a metric.
	Delete Kind = 6
	// Retain moves cut-offs. It is idempotent, so it belongs to no session. Those of release 301cb36 have no epoch.
	Retain Kind = 7
	// RemoveEmpty removes the series without samples. Applying it again removes what is without samples then, so it
	// belongs to no session. Kind 8 is unused.
	RemoveEmpty Kind = 9
	// End ends the series without recent samples, and does what RemoveEmpty does. It stands outside sessions too. Since
	// format level 4.
	End Kind = 10
	// Bound moves the boundary of the archive. It is idempotent, so it belongs to no session. Since format level 4.
	Bound Kind = 11
	// DeleteSeries deletes samples of the matching series of some metrics, and does what RemoveEmpty does. Since format
	// level 4.
	DeleteSeries Kind = 12
	// Load stores samples that return from the archive. The boundary numbers them, so it belongs to no session. Since
	// format level 5.
	Load Kind = 13
	// MoveCursor changes a cursor of the outbox, or is Absent if the cursor is not as expected. So it belongs to no
	// session. Since format level 7.
	MoveCursor Kind = 14
)

// Header precedes every command. Commands outside sessions have no Sequence and no Lowest.
type Header struct {
	// Version is the format of the body, from versionLeast to Version. Only DecodeHeader sets it: what is written
	// is always the newest.
	Version uint8
	Kind    Kind
	// Session is what a Register's outcome gave; 0 only outside sessions. In a Register it is the number of ids to
	// skip, which is 0 below format level 7.
	Session uint64
	// Sequence numbers the session's commands from 1. A command that is proposed again keeps it.
	Sequence uint64
	// Lowest is the session's lowest sequence whose outcome the gateway still waited for when it
	// encoded this command; 1 to Sequence. The state machine forgets what lies below.
	Lowest uint64
}

// DropsExpired reports whether a Write drops samples before their cut-off, as those of release 301cb36 do. A replica
// that applies such a command late must do what the others did.
func (h Header) DropsExpired() bool { return h.Version < 3 }

// Identity names a write that a Begin of release 301cb36 has opened, so that each shard applies its part once however
// often the client retries. The zero Identity is none.
type Identity struct {
	Home   shard.ID // the shard that keeps the key
	Number uint64   // which key of that shard it was, from 1
}

// IsNone reports whether the write has no identity.
func (i Identity) IsNone() bool { return i.Number == 0 }

// KeyID stands for a client's idempotency key: the first half of its SHA-256.
type KeyID [16]byte

// KeyOf returns the id of a key that all callers share. Up to format level 2 all keys are.
func KeyOf(key string) KeyID {
	sum := sha256.Sum256([]byte(key))
	return KeyID(sum[:len(KeyID{})])
}

// KeyOfCaller returns the id of a caller's own key. A key has no null character, so no shared key has the same id.
func KeyOfCaller(caller, key string) KeyID { return KeyOf(caller + "\x00" + key) }

// Hash returns what the key's registrar shard is chosen by.
func (k KeyID) Hash() uint64 { return binary.LittleEndian.Uint64(k[:]) }

// Digest is the stored part of a request's SHA-256, enough to detect another request under the same key.
type Digest [8]byte

// DigestOf returns the part of a SHA-256 that is stored.
func DigestOf(sum [32]byte) Digest { return Digest(sum[:len(Digest{})]) }

// Opening has a Write record an idempotency key together with its samples, both or neither.
type Opening struct {
	Key      KeyID
	Digest   Digest
	Received metric.Timestamp // what observations without a timestamp have, for retries too
	// Whole says that the command has all samples of the request. Otherwise other shards get parts with the same
	// Opening.
	Whole bool
	// OnlyKnown rejects the samples as Expired unless the key is recorded.
	OnlyKnown bool
	// Also is another id under which the same request may have been recorded; zero: none. Since format level 3.
	Also KeyID
}

// Claim checks whether a request may use a key. It is not a command: the key's registrar responds to it with an
// outcome.
type Claim struct {
	Key    KeyID
	Digest Digest
	Also   KeyID // as in Opening
}

// BeginBody is what a Begin records.
type BeginBody struct {
	Key      KeyID
	Digest   [32]byte         // of the raw request: another one under the same key is rejected
	Received metric.Timestamp // what observations without a timestamp take, for retries too
}

// FinishBody is what a Finish records.
type FinishBody struct {
	Key    KeyID
	Number uint64 // of the Begin
	Stored uint64 // samples, for the response to a retry
}
