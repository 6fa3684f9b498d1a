// Package access knows the tokens of clients, and what each token allows.
package access

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Scope is a kind of request that a token can allow.
type Scope uint8

// The scopes. Anyone is the scope of requests without a token, Known that of requests with any token.
const (
	Anyone Scope = iota
	Known
	Read  // asks for samples, series and the state of the cluster
	Write // stores samples
	Admin // everything, also to delete, and to change the cluster
	// ReadAll is Read for what concerns all series, so that no pattern can divide it.
	ReadAll
)

var scopeNames = [...]string{Anyone: "", Known: "any", Read: "read", Write: "write", Admin: "admin", ReadAll: "read"}

// String returns the scope as it is written in a file of tokens.
func (s Scope) String() string { return scopeNames[s] }

// DevelopmentToken is the token of nodes without another one. It is documented, so it protects nothing.
const DevelopmentToken = "local-dev-token-123" //nolint:gosec // not a secret: the README names it

// developmentTokens are DevelopmentToken and the one that the first release documented. Who has one may use the other.
var developmentTokens = []string{DevelopmentToken, "raftmetrics-dev-token"}

// IsPublic reports whether anybody may know the token, because it is documented.
func IsPublic(token string) bool { return slices.Contains(developmentTokens, token) }

// Caller is who sent a request, by its token. The zero Caller has none.
type Caller struct {
	name   string
	scopes [Admin + 1]bool
	public bool

	permission  inbound.Permission // without Admit
	until       time.Time          // zero: the token does not end
	requestsMax int64              // at once; 0: any number
	samplesMax  int64              // a second; 0: any number
	usage       *usage             // of a token with limits
	line        int                // in the file
}

// Name returns the name of the token, for logs.
func (c Caller) Name() string { return c.name }

// Public reports whether the caller has a token that anybody may know.
func (c Caller) Public() bool { return c.public }

// May reports whether the caller may send requests of this scope.
func (c Caller) May(s Scope) bool {
	if s == ReadAll {
		return c.May(Read) && c.IsWhole()
	}
	return s <= Known || c.scopes[s] || c.scopes[Admin]
}

// IsWhole reports whether the caller's scopes are for all series.
func (c Caller) IsWhole() bool { return c.permission.Reads.IsAll() && c.permission.Writes.IsAll() }

// part returns the series that a scope is for.
func (c Caller) part(s Scope) metric.Part {
	switch s {
	case Read:
		return c.permission.Reads
	case Write:
		return c.permission.Writes
	default:
		return metric.Part{}
	}
}

// Permission returns what the use cases must know of the caller during one request, false if nothing limits it there. Once
// samples of the request were admitted, its others are, too: a client whose request ends in the middle sends all of it again.
func (c Caller) Permission() (p inbound.Permission, limited bool) {
	if p = c.permission; c.samplesMax > 0 {
		begun := false // changed with the usage's lock
		p.Admit = func(samples int) error { return c.admit(samples, &begun) }
	}
	p.NoClusterState = c.May(Write) && !c.May(Admin)
	return p, c.samplesMax > 0 || !c.IsWhole() || p.NoClusterState
}

// endedAt reports whether the token has ended.
func (c Caller) endedAt(now time.Time) bool { return !c.until.IsZero() && now.After(c.until) }

// Scopes lists what the caller's token allows, as a file of tokens does.
func (c Caller) Scopes() string {
	var names []string
	for s, has := range c.scopes {
		if has {
			names = append(names, Scope(s).String())
		}
	}
	return strings.Join(names, ",")
}

// Need returns nil if the caller may send requests of scope s, and otherwise the error to answer with.
func (c Caller) Need(s Scope) error {
	if c.May(s) {
		return nil
	}
	if s == ReadAll && c.May(Read) {
		return fault.Newf(fault.Forbidden, "missing_scope", "this request is about all series, and the token %s is restricted to some of them; use one without a pattern", c.name).
			WithDetail("scope", s.String())
	}
	return fault.Newf(fault.Forbidden, "missing_scope", "this request needs a token with the scope %s; the token %s has only %s", s, c.name, c.Scopes()).
		WithDetail("scope", s.String())
}

// digest is the SHA-256 of a token.
type digest [sha256.Size]byte

// callers finds callers by the digest of their token. What a lookup's duration reveals of a digest is of no use: nobody
// can choose the digest of a token.
type callers map[digest]Caller

// Tokens are all valid tokens. It is safe for concurrent use.
type Tokens struct {
	mu struct {
		sync.RWMutex
		fixed  callers
		listed callers // from the file
	}
}

// NewTokens returns an empty set.
func NewTokens() *Tokens {
	t := &Tokens{}
	t.mu.fixed = callers{}
	return t
}

// AddAdmin adds a token that allows everything and that Replace keeps. With a development token it adds both.
func (t *Tokens) AddAdmin(name, token string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	same := []string{token}
	if IsPublic(token) {
		same = developmentTokens
	}
	for _, s := range same {
		t.mu.fixed[sha256.Sum256([]byte(s))] = Caller{name: name, scopes: [Admin + 1]bool{Admin: true}, public: IsPublic(s)}
	}
}

// ReplaceAdmin puts a token in the place of all that AddAdmin added.
func (t *Tokens) ReplaceAdmin(name, token string) {
	next := NewTokens()
	next.AddAdmin(name, token)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.fixed = next.mu.fixed
}

// Replace replaces the tokens of the file by those in text, which is the file's content. If text is wrong, it changes
// nothing and returns an error of kind Invalid that names the line.
func (t *Tokens) Replace(text []byte) error {
	list, err := parse(text)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for d, c := range list {
		if c.requestsMax == 0 && c.samplesMax == 0 {
			continue
		}
		if c.usage = t.mu.listed[d].usage; c.usage == nil {
			c.usage = &usage{}
		}
		list[d] = c
	}
	t.mu.listed = list
	return nil
}

// Find returns the caller who has this token, false if it is not valid. Of a token that has ended it returns both. Of a token
// that AddAdmin added and the file lists, too, the former counts.
func (t *Tokens) Find(token string, now func() time.Time) (Caller, bool) {
	d := digest(sha256.Sum256([]byte(token)))
	t.mu.RLock()
	defer t.mu.RUnlock()
	if c, ok := t.mu.fixed[d]; ok {
		return c, true
	}
	c, ok := t.mu.listed[d]
	return c, ok && (c.until.IsZero() || !c.endedAt(now()))
}

// Ending is a token that ends, by its line in the file.
type Ending struct {
	Line int
	At   time.Time
}

// Endings returns the tokens that end before a time or have ended, those first that end first.
func (t *Tokens) Endings(before time.Time) (list []Ending) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, c := range t.mu.listed {
		if c.endedAt(before) {
			list = append(list, Ending{Line: c.line, At: c.until})
		}
	}
	slices.SortFunc(list, func(a, b Ending) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Line, b.Line)) })
	return list
}

// Count returns the number of valid tokens.
func (t *Tokens) Count() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.mu.fixed) + len(t.mu.listed)
}
