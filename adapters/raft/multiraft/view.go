package multiraft

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// view is the log as raft sees it: with all writes that were emitted, durable or not. It keeps the newest entries in
// memory, so that entries which are soon sent or applied are not read back. Raft reads only entries that are durable,
// so older ones can be read from the Log.
type view struct {
	log       Log
	group     GroupID
	hardState *raftpb.HardState
	confState *raftpb.ConfState
	truncated LogPoint
	last      uint64
	history   shard.History // of the truncated entries; replaced, never changed

	recent      []*raftpb.Entry // contiguous, ends at last
	recentBytes int
	bytesMax    int    // of entries that are applied
	applied     uint64 // entries after it stay in memory longer, because they are read soon
	alone       bool   // no other replica will read applied entries

	// termStarts has the first entry of each term among those that were appended in this run, so that their terms need
	// no I/O.
	termStarts []LogPoint
	loaded     []*raftpb.Entry // the result of a LoadEntries, while raft sends it
	withheld   bool            // raft has asked for entries that need loading

	snapshot func() (*raftpb.Snapshot, error)
}

var _ raft.Storage = (*view)(nil)

// logFailure is the panic value that carries an error from the Log, because raft's functions that read the log cannot
// return one.
type logFailure struct{ err error }

// rethrowUnlessLogFailure turns a panic with a logFailure into err, and re-raises any other panic.
func rethrowUnlessLogFailure(panicked any, err *error) {
	switch p := panicked.(type) {
	case nil:
	case logFailure:
		*err = p.err
	default:
		panic(panicked)
	}
}

func (v *view) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	return v.hardState, v.confState, nil
}

func (v *view) FirstIndex() (uint64, error) { return v.truncated.Index + 1, nil }

func (v *view) LastIndex() (uint64, error) { return v.last, nil }

func (v *view) Snapshot() (*raftpb.Snapshot, error) { return v.snapshot() }

// recentFirst is the index of the first entry in memory, one past the last when there is none.
func (v *view) recentFirst() uint64 { return v.last + 1 - uint64(len(v.recent)) }

func (v *view) Term(index uint64) (uint64, error) {
	switch {
	case index < v.truncated.Index:
		return 0, raft.ErrCompacted
	case index == v.truncated.Index:
		return v.truncated.Term, nil
	case index > v.last:
		return 0, raft.ErrUnavailable
	}
	for _, start := range slices.Backward(v.termStarts) {
		if index >= start.Index {
			return start.Term, nil
		}
	}
	term, err := v.log.Term(v.group, index)
	if err != nil {
		panic(logFailure{fmt.Errorf("read term %d of %s: %w", index, v.group, err)})
	}
	return term, nil
}

// Entries returns nothing in place of entries that need loading. Raft then sends none, as it does when a follower's
// window is full.
func (v *view) Entries(lo, hi, bytesMax uint64) ([]*raftpb.Entry, error) {
	switch {
	case !v.needsLoading(lo):
		return v.read(lo, hi, bytesMax)
	case len(v.loaded) > 0 && v.loaded[0].GetIndex() == lo:
		return v.loaded, nil
	}
	v.withheld = true
	return nil, nil
}

// needsLoading reports whether an entry is only on disk, and applied. Raft reads such entries only to send them.
func (v *view) needsLoading(index uint64) bool {
	return index > v.truncated.Index && index <= v.applied && index < v.recentFirst()
}

// read returns entries from memory, or waits for the disk.
func (v *view) read(lo, hi, bytesMax uint64) ([]*raftpb.Entry, error) {
	if lo <= v.truncated.Index {
		return nil, raft.ErrCompacted
	}
	if hi > v.last+1 || lo >= hi {
		return nil, raft.ErrUnavailable
	}
	first := v.recentFirst()
	if lo >= first {
		return firstBytes(v.recent[lo-first:hi-first], bytesMax), nil
	}
	entries, err := v.log.Entries(v.group, lo, min(hi, first), bytesMax)
	if err == nil && len(entries) == 0 {
		err = errors.New("no entries")
	}
	if err != nil {
		panic(logFailure{fmt.Errorf("read entries [%d,%d) of %s: %w", lo, hi, v.group, err)})
	}
	return entries, nil
}

// firstBytes copies the first entries whose data fits in bytesMax, at least one.
func firstBytes(entries []*raftpb.Entry, bytesMax uint64) []*raftpb.Entry {
	n, sum := 1, uint64(len(entries[0].GetData()))
	for n < len(entries) {
		sum += uint64(len(entries[n].GetData()))
		if sum > bytesMax {
			break
		}
		n++
	}
	return slices.Clone(entries[:n])
}

// append adds entries that are about to be written to the log. They replace all from the first one's index on.
func (v *view) append(entries []*raftpb.Entry) {
	if len(entries) == 0 {
		return
	}
	from := entries[0].GetIndex()
	if first := v.recentFirst(); from < first {
		v.evict(len(v.recent))
	} else {
		for _, e := range v.recent[from-first:] {
			v.recentBytes -= entryMemory(e)
		}
		v.recent = v.recent[:from-first]
	}
	v.recent = append(v.recent, entries...)
	v.termStarts = slices.DeleteFunc(v.termStarts, func(start LogPoint) bool { return start.Index >= from })
	for _, e := range entries {
		v.recentBytes += entryMemory(e)
		if n := len(v.termStarts); n == 0 || v.termStarts[n-1].Term != e.GetTerm() {
			v.termStarts = append(v.termStarts, LogPoint{Index: e.GetIndex(), Term: e.GetTerm()})
		}
	}
	v.last = entries[len(entries)-1].GetIndex()
	v.trim()
}

// aloneBytesMax bounds the applied entries in memory of the only replica of a Raft group.
const aloneBytesMax = 64 << 10

// unappliedFactor times bytesMax bounds the entries in memory that are not applied.
const unappliedFactor = 32

// trim evicts the oldest entries from memory when they exceed their bound.
func (v *view) trim() {
	n, bytes, appliedMax := 0, v.recentBytes, v.bytesMax
	if v.alone {
		appliedMax = min(appliedMax, aloneBytesMax)
	}
	for ; bytes > appliedMax && n < len(v.recent); n++ {
		if v.recent[n].GetIndex() > v.applied && bytes <= unappliedFactor*v.bytesMax {
			break
		}
		bytes -= entryMemory(v.recent[n])
	}
	v.evict(n)
}

// markApplied records that entries up to index are applied, and whether this is the only replica.
func (v *view) markApplied(index uint64, alone bool) {
	v.applied, v.alone = index, alone
	v.trim()
}

// evict evicts the n oldest entries from memory.
func (v *view) evict(n int) {
	for _, e := range v.recent[:n] {
		v.recentBytes -= entryMemory(e)
	}
	clear(v.recent[:n])
	v.recent = v.recent[n:]
}

// reset makes the log empty after at.
func (v *view) reset(at LogPoint) {
	v.evict(len(v.recent))
	v.termStarts = nil
	v.truncated, v.last = at, at.Index
}

// truncate drops the entries up to and including the point, which is inside the log.
func (v *view) truncate(at LogPoint) {
	v.truncated = at
	for len(v.termStarts) > 1 && v.termStarts[1].Index <= at.Index {
		v.termStarts = v.termStarts[1:]
	}
	if first := v.recentFirst(); at.Index >= first {
		v.evict(int(at.Index - first + 1))
	}
}

// entryMemory estimates the bytes that an entry takes in memory.
func entryMemory(e *raftpb.Entry) int { return len(e.GetData()) + 128 }
