package access

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"
	"time"
)

// Use says when a token was last used on this node. It contains nothing that is derived from the token.
type Use struct {
	Name   string
	Line   int // in the token file; 0 for a token of AddAdmin
	Scopes string
	Last   time.Time // by this machine's clock; zero if it was not used
}

// RecordUse notes a request that the caller's token allows. The caller must come from Find.
func (c Caller) RecordUse() {
	if now := time.Now().Unix(); c.lastUse.Load() != now { // Most requests leave the cache line shared.
		c.lastUse.Store(now)
	}
}

// Uses returns all tokens in the order of their lines, and the time since which their use is recorded.
func (t *Tokens) Uses() (uses []Use, since time.Time) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	byLine := map[int]Use{} // A token may have two spellings.
	for _, list := range []callers{t.mu.fixed, t.mu.listed} {
		for _, c := range list {
			use := Use{Name: c.name, Line: c.line, Scopes: c.Scopes(), Last: byLine[c.line].Last}
			if at := c.lastUse.Load(); at != 0 && at > use.Last.Unix() {
				use.Last = time.Unix(at, 0)
			}
			byLine[c.line] = use
		}
	}
	return slices.SortedFunc(maps.Values(byLine), func(a, b Use) int { return cmp.Compare(a.Line, b.Line) }), t.created
}

func (t *Tokens) lastUseLocked(d digest) *atomic.Int64 {
	if t.mu.lastUses[d] == nil {
		t.mu.lastUses[d] = new(atomic.Int64)
	}
	return t.mu.lastUses[d]
}
