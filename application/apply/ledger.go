package apply

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// ledger is the state of a shard's state machine in addition to the samples. It depends only on the shard's commands
// and their log times.
type ledger struct {
	limits      Limits
	now         time.Duration           // log time
	sessionLast uint64                  // newest session id given
	numberLast  uint64                  // newest number given to a Begin
	pageLast    uint64                  // newest number given to a page
	unused      aging[uint64, struct{}] // sessions before their first command
	sessions    aging[uint64, *window]
	identities  identities
	// forgotten is, by home shard, the greatest number of an identity that was applied and has
	// expired: at or below it an identity that is not remembered may have been applied.
	forgotten map[shard.ID]uint64
	outbox    outbox.State

	// keysMu lets find run while the shard applies a large write. What applies commands also holds the machine's lock.
	keysMu sync.Mutex
	pages  pageStore
	keys   keyring // this shard is their home
}

func newLedger(limits Limits, pages pageStore) *ledger {
	l := &ledger{
		limits:    limits,
		pages:     pages,
		unused:    newAging[uint64, struct{}](),
		sessions:  newAging[uint64, *window](),
		keys:      newKeyring(),
		forgotten: make(map[shard.ID]uint64),
	}
	l.keys.expired = -limits.KeyAgeMax
	return l
}

// advance moves log time, which never goes back, and drops what has expired by then.
func (l *ledger) advance(now time.Duration) {
	l.now = max(l.now, now)
	l.unused.expire(l.now-l.limits.SessionUnusedMax, nil)
	l.sessions.expire(l.now-l.limits.SessionIdleMax, nil)
	l.identities.expire(l.now-l.limits.IdentityAgeMax, l.forgotten)
	l.keysMu.Lock()
	defer l.keysMu.Unlock()
	l.keys.expire(l.now - l.limits.KeyAgeMax)
}

func (l *ledger) register(skippedIDs uint64) command.Outcome {
	if l.unused.len()+l.sessions.len() >= l.limits.SessionsMax {
		return command.Outcome{Verdict: command.SessionsFull}
	}
	l.sessionLast += 1 + skippedIDs
	l.unused.add(l.sessionLast, struct{}{}, l.now)
	return command.Outcome{Verdict: command.Registered, Session: l.sessionLast}
}

// session returns the window of an open session and keeps it open, nil when there is none.
func (l *ledger) session(id uint64) *window {
	if e := l.sessions.get(id); e != nil {
		l.sessions.touch(e, l.now)
		return e.value
	}
	e := l.unused.get(id)
	if e == nil {
		return nil
	}
	l.unused.remove(e)
	return l.sessions.add(id, newWindow(), l.now).value
}

// keysUsed returns the fraction of the capacity for keys and identities that is in use. At 1, writes with keys are
// rejected.
func (l *ledger) keysUsed() float64 {
	return max(float64(l.keys.len())/float64(l.limits.KeysMax),
		float64(l.identities.count)/float64(l.limits.IdentitiesMax))
}

// findKey returns a key that has not expired. Anyone may call it at any time.
func (l *ledger) findKey(ctx context.Context, id command.KeyID) (key, bool, error) {
	l.keysMu.Lock()
	defer l.keysMu.Unlock()
	return l.keys.find(ctx, &l.pages, id)
}

// putKey sets a key that is touched now. Only the log decides when keys go into a page, so that pages are
// equal on all replicas.
func (l *ledger) putKey(id command.KeyID, k key) error {
	l.keysMu.Lock()
	defer l.keysMu.Unlock()
	l.keys.put(id, k, l.now)
	for l.keys.recent.len() >= 2*l.limits.PageKeys {
		l.pageLast++
		if err := l.keys.seal(l.limits.PageKeys, l.pageLast); err != nil {
			return err
		}
	}
	return nil
}

// begin records a key unless it is known. A repeated Begin only looks. Only storage can fail.
func (l *ledger) begin(ctx context.Context, b command.BeginBody, repeated bool) (command.Outcome, error) {
	digest := command.DigestOf(b.Digest)
	k, known, err := l.findKey(ctx, b.Key)
	switch {
	case err != nil:
		return command.Outcome{}, err
	case known && k.digest != digest:
		return command.Outcome{Verdict: command.KeyReused}, nil
	case known:
		return command.Outcome{Verdict: command.KeyKnown, Key: k.record()}, nil
	case repeated:
		return command.Outcome{Verdict: command.KeyExpired}, nil
	case l.keys.len() >= min(l.limits.KeysMax, beginKeysMax):
		return command.Outcome{Verdict: command.KeysFull}, nil
	}
	l.numberLast++
	k = key{digest: digest, number: l.numberLast, received: b.Received}
	return command.Outcome{Verdict: command.KeyKnown, Key: k.record()}, l.putKey(b.Key, k)
}

// lookUp returns the outcome of a Write whose key is known or does not fit, else the zero Outcome: its samples are to
// be stored. repeated says that the same command was applied before. Only storage can fail.
func (l *ledger) lookUp(ctx context.Context, o command.Opening, repeated bool) (command.Outcome, error) {
	k, known, err := l.findKey(ctx, o.Key)
	if err == nil && o.Also != (command.KeyID{}) && (!known || k.digest != o.Digest) {
		var other key
		var found bool
		if other, found, err = l.findKey(ctx, o.Also); found && other.digest == o.Digest {
			// else it may be another caller's
			k, known = other, true
		}
	}
	switch {
	case err != nil:
		return command.Outcome{}, err
	case known && k.digest != o.Digest:
		return command.Outcome{Verdict: command.KeyReused}, nil
	case known:
		return command.Outcome{Verdict: command.KeyKnown, Key: k.record()}, nil
	case repeated:
		return command.Outcome{Verdict: command.KeyExpired}, nil
	case o.OnlyKnown:
		return command.Outcome{Verdict: command.Expired}, nil
	case l.keys.len() >= l.limits.KeysMax:
		return command.Outcome{Verdict: command.KeysFull}, nil
	}
	return command.Outcome{}, nil
}

// record keeps the key of a Write that was applied with so many samples.
func (l *ledger) record(o command.Opening, samples int) error {
	l.numberLast++
	k := key{digest: o.Digest, number: l.numberLast, received: o.Received, finished: true}
	if o.Whole {
		k.stored = uint64(samples)
	}
	return l.putKey(o.Key, k)
}

// finish marks a key; one that has expired meanwhile needs no mark.
func (l *ledger) finish(ctx context.Context, f command.FinishBody) error {
	k, known, err := l.findKey(ctx, f.Key)
	if err != nil || !known || k.number != f.Number || k.finished {
		return err
	}
	k.finished, k.stored = true, f.Stored
	return l.putKey(f.Key, k)
}

// check returns the verdict on a write under identity, 0 when it is to be applied.
func (l *ledger) check(i command.Identity) command.Verdict {
	switch {
	case i.IsNone():
		return 0
	case l.identities.has(i):
		return command.Duplicate
	case i.Number <= l.forgotten[i.Home]:
		return command.KeyExpired
	case l.identities.count >= l.limits.IdentitiesMax:
		return command.KeysFull
	}
	return 0
}

// applied remembers that the write of identity was applied.
func (l *ledger) applied(i command.Identity) {
	if i.IsNone() {
		return
	}
	ended := l.identities.add(i, l.now, l.spanWidth())
	if ended != nil && ended.count >= l.limits.PageKeys {
		l.pageLast++
		ended.page = newPage(l.pageLast, ended.encode(nil), ended.count, ended.newest)
	}
}

func (l *ledger) spanWidth() time.Duration { return l.limits.IdentityAgeMax / spansMax }

// pagesNow returns the pages of the state, ascending, without the data that storage has, which it releases.
func (l *ledger) pagesNow() []outbound.Page {
	l.keysMu.Lock()
	defer l.keysMu.Unlock()
	l.keys.fresh = 0
	stored := l.pages.stored()
	all := make([]outbound.Page, 0, len(l.keys.pages)+len(l.identities.spans))
	add := func(p *page) {
		p.release(stored)
		all = append(all, p.Page)
	}
	for i := range l.keys.pages {
		add(&l.keys.pages[i])
	}
	for _, x := range l.identities.spans {
		if x.page.Number > 0 {
			add(&x.page)
		}
	}
	slices.SortFunc(all, func(a, b outbound.Page) int { return cmp.Compare(a.Number, b.Number) })
	return slices.Clip(all)
}
