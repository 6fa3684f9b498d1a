package ingest

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// KeyForm says under which id a write records its Idempotency-Key, and under which others a retry may find it. Gateways
// that use forms next to each other apply no request twice.
type KeyForm uint8

// The forms, in the order in which a gateway uses them.
const (
	// SharedKeys: all callers share their keys, as up to format level 2.
	SharedKeys KeyForm = iota
	// JoinedKeys: keys are recorded as shared ones, and found as own ones, too.
	JoinedKeys
	// OwnKeys: keys belong to their callers. What was recorded as a shared key is found, too.
	OwnKeys
)

// idsOf returns the id that a key is recorded under, and the other one that it may have.
func (f KeyForm) idsOf(i *inbound.Idempotency) (key, also command.KeyID) {
	shared, own := command.KeyOf(i.Key), command.KeyOfCaller(i.Caller, i.Key)
	switch f {
	case JoinedKeys:
		return shared, own
	case OwnKeys:
		return own, shared
	case SharedKeys:
	}
	return shared, command.KeyID{}
}

// joinedFor is how long a gateway uses JoinedKeys. By then every other gateway has heard of the format level, and what
// was proposed before is in a log or abandoned.
const joinedFor = time.Minute

// hearWait is the time between two looks whether the cluster's leader has replied to this node.
const hearWait = 50 * time.Millisecond

// keyForms knows which form to use. It is safe for concurrent use.
type keyForms struct {
	features outbound.Features
	leader   outbound.LeaderReplies
	clock    outbound.Clock
	timer    outbound.Timer
	// wasOwn says that the cluster had cluster.OwnKeys before this node started, so no gateway needs JoinedKeys.
	wasOwn bool
	until  atomic.Int64 // the monotonic time at which JoinedKeys end, plus one; 0: not known yet
}

func newKeyForms(o Options) *keyForms {
	return &keyForms{
		features: o.Features, leader: o.Leader, clock: o.Clock, timer: o.Timer,
		wasOwn: o.Features.Enabled(cluster.OwnKeys),
	}
}

// now returns the form for a write that begins now. While the leader does not reply to this node, others may use
// OwnKeys and would not be found: then it waits, and returns an error when ctx ends.
func (f *keyForms) now(ctx context.Context) (KeyForm, error) {
	if f.wasOwn {
		return OwnKeys, nil
	}
	for heard := f.leader.HasLeader(); !f.features.Enabled(cluster.OwnKeys); heard = f.leader.HasLeader() {
		if heard {
			return SharedKeys, nil
		}
		select {
		case <-f.timer.After(hearWait):
		case <-ctx.Done():
			return SharedKeys, outbound.WaitError(ctx, errUnheard)
		}
	}
	now := int64(f.clock.Monotonic())
	f.until.CompareAndSwap(0, now+int64(joinedFor)+1)
	if now >= f.until.Load()-1 {
		return OwnKeys, nil
	}
	return JoinedKeys, nil
}
