package apply

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// digestsMax bounds the digests that a node computes at once.
	digestsMax = 2
	// marksMax bounds the marks that a shard keeps, and so the pinned content.
	marksMax = 2
	// markAgeMax is how long an unused mark is kept, in log time.
	markAgeMax = time.Minute
)

// marks are the newest marks in a shard's log with the content pinned at them. They are not part of the replicated
// state. If a replica has lost them, the caller proposes a new mark.
type marks struct {
	id     shard.ID
	reader outbound.ShardReader
	ended  chan struct{} // closed when the machine is replaced or forgotten
	mu     struct {
		sync.Mutex
		kept    []mark
		changed chan struct{} // closed and replaced by each new mark
	}
}

// mark is a position in the log. Its digest is computed once, for the first caller.
type mark struct {
	number  uint64
	index   uint64
	logTime time.Duration
	digest  outbound.PinnedContent // nil once a caller has taken it
	err     error                  // why there is no digest
}

func (m *marks) init(id shard.ID, reader outbound.ShardReader) {
	m.id, m.reader = id, reader
	m.ended = make(chan struct{})
	m.mu.changed = make(chan struct{})
}

// set pins the content at a mark. It must not run concurrently with Append.
func (m *marks) set(number, index uint64, now time.Duration) {
	digest, err := m.reader.PinContent(m.id)
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.mu.kept) >= marksMax {
		m.mu.kept = append([]mark(nil), m.mu.kept[1:]...)
	}
	m.mu.kept = append(m.mu.kept, mark{number: number, index: index, logTime: now, digest: digest, err: err})
	close(m.mu.changed)
	m.mu.changed = make(chan struct{})
}

// expire removes old marks.
func (m *marks) expire(now time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.mu.kept) > 0 && now-m.mu.kept[0].logTime > markAgeMax {
		m.mu.kept = append([]mark(nil), m.mu.kept[1:]...)
	}
}

// take returns a mark with its digest function, which no other caller gets. If the mark is unknown, it returns a
// channel that is closed when the next mark is set.
func (m *marks) take(number uint64) (found mark, ok bool, changed <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range m.mu.kept {
		if k := &m.mu.kept[i]; k.number == number {
			found = *k
			k.digest = nil
			return found, true, nil
		}
	}
	return mark{}, false, m.mu.changed
}

// DigestAt is that of outbound.Node.
func (s *StateMachine) DigestAt(ctx context.Context, id shard.ID, number uint64) (outbound.ReplicaDigest, error) {
	m, err := s.machine(id)
	if err != nil {
		return outbound.ReplicaDigest{}, fault.Wrap(err, fault.Unavailable, "no_replica",
			"the called node holds no replica of shard "+id.String())
	}
	for {
		found, ok, changed := m.marks.take(number)
		if ok {
			return s.digest(ctx, id, found)
		}
		select {
		case <-changed:
		case <-m.marks.ended: // A snapshot may have skipped the mark.
			return outbound.ReplicaDigest{}, errMarkUnknown
		case <-ctx.Done():
			return outbound.ReplicaDigest{}, errMarkUnknown.WithCause(context.Cause(ctx))
		}
	}
}

// endMarksLocked ends the waits for marks of a shard's machine, which is about to be dropped.
func (s *StateMachine) endMarksLocked(id shard.ID) {
	if m := s.mu.machines[id]; m != nil {
		close(m.marks.ended)
	}
}

var errMarkUnknown = fault.New(fault.Unavailable, "mark_unknown",
	"the replica has not applied the mark yet, or has dropped it")

func (s *StateMachine) digest(ctx context.Context, id shard.ID, m mark) (outbound.ReplicaDigest, error) {
	switch {
	case m.err != nil:
		return outbound.ReplicaDigest{}, fmt.Errorf("pin the content of shard %v: %w", id, m.err)
	case m.digest == nil:
		return outbound.ReplicaDigest{}, errMarkUnknown
	}
	select {
	case s.digesting <- struct{}{}:
		defer func() { <-s.digesting }()
	case <-ctx.Done():
		return outbound.ReplicaDigest{}, fmt.Errorf("wait for other digests: %w", context.Cause(ctx))
	}
	content, err := m.digest(ctx)
	if err != nil {
		return outbound.ReplicaDigest{}, fmt.Errorf("compute the digest of shard %v: %w", id, err)
	}
	if len(content.Days) > outbound.DigestDaysMax {
		return outbound.ReplicaDigest{Index: m.index, Digest: content.Sum, DaysOmitted: true}, nil
	}
	return outbound.ReplicaDigest{Index: m.index, Digest: content.Sum, Days: content.Days}, nil
}
