package command

import (
	"encoding/binary"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Verdict is the result of a command. The numbers are part of the formats of outcomes and of the state machine's
// stored state.
type Verdict uint8

// The verdicts. They are numbers, not strings, so that replicas of different builds have equal state. Fault returns the
// error for a rejection.
const (
	// Applied: the command was applied now.
	Applied Verdict = 1
	// Duplicate: the command was applied before, by an earlier proposal or under the same identity.
	Duplicate Verdict = 2
	// Registered: the session is open; the outcome has its id.
	Registered Verdict = 3
	// KeyKnown: the idempotency key is recorded; the outcome has the record.
	KeyKnown Verdict = 4
	// Absent: the Delete was applied, but the metric has no series.
	Absent Verdict = 5
	// KeyHeld: a shard has a record of the claimed key; the outcome has the record and the shard.
	KeyHeld Verdict = 6
	// Deleted is Applied for a Delete; the outcome has how many samples it deleted.
	Deleted Verdict = 7
	// Merged is Applied for a merge; the outcome has its result.
	Merged Verdict = 8

	// Malformed rejects bytes that are not a command.
	Malformed Verdict = 16
	// SessionUnknown rejects a command whose session has expired or never existed.
	SessionUnknown Verdict = 17
	// SequenceResolved rejects a sequence below the session's window. The gateway already has its outcome.
	SequenceResolved Verdict = 18
	// SequenceAhead rejects a sequence above the session's window.
	SequenceAhead Verdict = 19
	// SessionsFull rejects a registration while too many sessions are open.
	SessionsFull Verdict = 20
	// SeriesLimit rejects samples whose series would exceed the shard's limit.
	SeriesLimit Verdict = 21
	// KeyReused rejects a key that is recorded with another digest.
	KeyReused Verdict = 22
	// KeysFull rejects a key or an identity while too many are stored.
	KeysFull Verdict = 23
	// KeyExpired rejects a write whose identity may have been applied, but is not stored any more.
	KeyExpired Verdict = 24
	// Expired rejects samples if one is before its metric's cut-off.
	Expired Verdict = 25
	// SeriesRemoved rejects the number of a series that was removed or has ended. The gateway proposes the same command
	// with keys.
	SeriesRemoved Verdict = 26
	// SeriesRejected is SeriesLimit with the series that do not fit.
	SeriesRejected Verdict = 27
	// Archived rejects samples if one belongs to a day that is closed for the archive.
	Archived Verdict = 28
)

// fullRetryAfter is the advised pause when sessions or keys must expire first.
const fullRetryAfter = time.Minute

var rejections = map[Verdict]*fault.Error{
	Malformed: fault.New(fault.Internal, "malformed_command", "a replica does not understand the command"),
	SessionUnknown: fault.New(fault.Unavailable, "session_unknown",
		"the gateway's session with the shard has expired; try again"),
	SequenceResolved: fault.New(fault.Internal, "sequence_resolved",
		"the command came after its gateway had given it up"),
	SequenceAhead: fault.New(fault.Internal, "sequence_ahead",
		"the command is too far ahead of its session's window"),
	SessionsFull: fault.New(fault.Exhausted, "session_window_full",
		"the shard has too many open sessions; try again later").
		WithRetryAfter(fullRetryAfter),
	SeriesLimit: fault.New(fault.Unprocessable, "series_limit",
		"a shard or metric has reached its series limit; use fewer distinct tag values: "+
			"GET /series/top shows who has most"),
	SeriesRemoved: fault.New(fault.Unavailable, "series_removed",
		"a series was removed while samples of it were written; try again"),
	KeyReused: fault.New(fault.Unprocessable, "idempotency_key_reused",
		"the Idempotency-Key was used before with another body, and that write may be stored; a retry must send "+
			"the same bytes, also when they are compressed; use a new key only for other samples"),
	KeysFull: fault.New(fault.Exhausted, "idempotency_window_full",
		"too many Idempotency-Keys were used within the last hour; send the write again later, with the same key").
		WithRetryAfter(fullRetryAfter),
	KeyExpired: fault.New(fault.Conflict, "idempotency_key_expired",
		"the Idempotency-Key is too old to say whether the write was applied; check what is stored before writing it "+
			"under a new key"),
	Expired: fault.New(fault.Unprocessable, "timestamp_expired",
		"some samples are older than what is kept; send newer ones, or change the retention"),
	Archived: archive.ErrClosed,
}

var errVerdict = fault.New(fault.Internal, "unknown_outcome",
	"a replica returned an outcome that this node does not understand")

// Fault returns the error of a rejection, or nil for success.
func (v Verdict) Fault() *fault.Error {
	switch v {
	case Applied, Duplicate, Registered, KeyKnown, Absent, KeyHeld, Deleted, Merged:
		return nil
	case SeriesRejected:
		return rejections[SeriesLimit]
	default:
		if err, ok := rejections[v]; ok {
			return err
		}
		return errVerdict
	}
}

// KeyRecord is a shard's record of an idempotency key.
type KeyRecord struct {
	Number   uint64           // counts the shard's keys, from 1
	Received metric.Timestamp // of the first attempt
	// Finished says that the shard has applied its part. Only a Begin leaves a key open: its parts are applied under
	// the identity of the shard and Number.
	Finished bool
	// Stored is how many samples all shards have stored, 0 if other shards have parts of their own.
	Stored uint64
}

// IsWhole reports whether the record covers the whole request: no other shard has a part.
func (r KeyRecord) IsWhole() bool { return r.Finished && r.Stored > 0 }

// Outcome is the state machine's result for one command.
type Outcome struct {
	Verdict Verdict
	Session uint64       // of Registered
	Key     KeyRecord    // of KeyKnown and KeyHeld
	Home    shard.ID     // of KeyHeld: the shard that has the record
	Samples uint64       // of Deleted
	Merge   merge.Result // of Merged
	// Missing names series as indexes in outbound.Columns.Keys, ascending. Those of SeriesRejected do not fit. Those of
	// KeyKnown are not in the shard: they were rejected when the write was applied.
	Missing []uint32
	// Numbers has, for a forwarded write with keys, the number of each series as outbound.Columns has it, or 0. They
	// are valid in Epoch. Neither comes from the state machine; see WrapOutcome.
	Numbers []uint32
	Epoch   Epoch
}

// outcomeVersion is the version of the format of outcomes.
const outcomeVersion = 1

// AppendOutcome appends o's bytes to dst.
//
//	version, verdict                bytes
//	Registered: session             uvarint
//	KeyKnown, KeyHeld:
//	  number                        uvarint
//	  received                      varint
//	  stored+1, 0 if open           uvarint
//	  home                          uvarint, only of KeyHeld
//	Deleted: samples                uvarint
//	Merged                          see appendMergeResult
//	KeyKnown, SeriesRejected: missing   uvarint count, then each as uvarint difference to the one before
func AppendOutcome(dst []byte, o Outcome) []byte {
	dst = append(dst, outcomeVersion, byte(o.Verdict))
	switch o.Verdict {
	case Registered:
		dst = binary.AppendUvarint(dst, o.Session)
	case Deleted:
		dst = binary.AppendUvarint(dst, o.Samples)
	case Merged:
		dst = appendMergeResult(dst, o.Merge)
	case KeyKnown, KeyHeld:
		dst = binary.AppendUvarint(dst, o.Key.Number)
		dst = binary.AppendVarint(dst, int64(o.Key.Received))
		if o.Key.Finished {
			dst = binary.AppendUvarint(dst, o.Key.Stored+1)
		} else {
			dst = append(dst, 0)
		}
		if o.Verdict == KeyHeld {
			dst = binary.AppendUvarint(dst, uint64(o.Home))
		}
	default:
	}
	if o.Verdict.namesSeries() {
		dst = appendMissing(dst, o.Missing)
	}
	return dst
}

func (v Verdict) namesSeries() bool { return v == KeyKnown || v == SeriesRejected }

func appendMissing(dst []byte, missing []uint32) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(missing)))
	last := uint32(0)
	for _, i := range missing {
		dst = binary.AppendUvarint(dst, uint64(i-last))
		last = i
	}
	return dst
}

func (r *reader) missing() (missing []uint32) {
	count, last := r.Uvarint(), uint64(0)
	if count > uint64(len(r.Rest)) {
		r.fail()
		return nil
	}
	for i := range count {
		step := r.Uvarint()
		last += step
		if i > 0 && step == 0 || last >= metric.BatchSamplesMax {
			r.fail()
			return nil
		}
		missing = append(missing, uint32(last))
	}
	return missing
}

// HasContent reports whether outcomes with this verdict have more than the verdict.
func (v Verdict) HasContent() bool {
	return v == Registered || v == KeyHeld || v == Deleted || v == Merged || v.namesSeries()
}

// DecodeOutcome reads an outcome.
func DecodeOutcome(data []byte) (Outcome, error) {
	if IsForwarded(data) {
		return decodeWrappedOutcome(data)
	}
	if len(data) < 2 || data[0] != outcomeVersion {
		return Outcome{}, ErrMalformed
	}
	o := Outcome{Verdict: Verdict(data[1])}
	r := newReader(data[2:])
	switch o.Verdict {
	case Registered:
		o.Session = r.Uvarint()
		if o.Session == 0 {
			r.fail()
		}
	case Deleted:
		o.Samples = r.Uvarint()
	case Merged:
		o.Merge = r.mergeResult()
	case KeyKnown, KeyHeld:
		o.Key.Number = r.Uvarint()
		o.Key.Received = metric.Timestamp(r.Varint())
		if stored := r.Uvarint(); stored > 0 {
			o.Key.Finished, o.Key.Stored = true, stored-1
		}
		if o.Verdict == KeyHeld {
			home := r.Uvarint()
			if home >= shard.CountMax {
				r.fail()
			}
			o.Home = shard.ID(home)
		}
		if o.Key.Number == 0 || !validTimestamp(int64(o.Key.Received), 1) {
			r.fail()
		}
	default:
	}
	if o.Verdict.namesSeries() {
		o.Missing = r.missing()
	}
	if r.failed() || len(r.Rest) != 0 {
		return Outcome{}, ErrMalformed
	}
	return o, nil
}
