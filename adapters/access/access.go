// Package access authenticates client tokens and defines what each token allows.
package access

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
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
	Read  // reads samples, series and the cluster state
	Write // stores samples
	// Silence creates, changes and ends silences.
	Silence
	// Alerts lets a Read with a pattern include alerts. No route requires it: the Permission hides alerts without it.
	Alerts
	Admin // everything, including deletes and cluster changes
	// ReadAll is Read for requests that concern all series and so cannot be restricted by a pattern.
	ReadAll
)

var scopeNames = [...]string{
	Anyone: "", Known: "any", Read: "read", Write: "write", Silence: "silence", Alerts: "alerts", Admin: "admin",
	ReadAll: "read",
}

// String returns the scope as it is written in a token file.
func (s Scope) String() string { return scopeNames[s] }

// DevelopmentToken is the token of nodes that have none configured. It is documented, so it protects nothing.
const DevelopmentToken = "local-dev-token-123" //nolint:gosec // not a secret: the README names it

// IsPublic reports whether the token is or was documented, and therefore not secret.
func IsPublic(token string) bool {
	return token == DevelopmentToken || token == "raftmetrics-dev-token" //nolint:gosec // both are public
}

// Caller is the sender of a request, identified by its token. The zero Caller has no token.
type Caller struct {
	name   string
	key    string
	scopes [Admin + 1]bool
	public bool

	permission  inbound.Permission // without Admit
	until       time.Time          // zero: never expires
	requestsMax int64              // concurrent; 0: unlimited
	samplesMax  int64              // per second; 0: unlimited
	usage       *usage             // set if the token has limits
	line        int                // in the token file
	lastUse     *atomic.Int64      // in Unix seconds; 0: never
}

// Name returns the name of the token, for logs.
func (c Caller) Name() string { return c.name }

// Key identifies the token together with what it allows: it changes with the token's line in the file. It is derived
// from the token, so it must not be logged.
func (c Caller) Key() string { return c.key }

// keyOf returns the Key of the token that this text defines.
func keyOf(definition string) string {
	sum := sha256.Sum256([]byte(definition))
	return string(sum[:])
}

// IsPublic reports whether the caller uses a documented token.
func (c Caller) IsPublic() bool { return c.public }

// May reports whether the caller may send requests of this scope.
func (c Caller) May(s Scope) bool {
	if s == ReadAll {
		return c.May(Read) && c.IsUnrestricted()
	}
	return s <= Known || c.scopes[s] || c.scopes[Admin]
}

// IsUnrestricted reports whether the caller's scopes cover all series.
func (c Caller) IsUnrestricted() bool {
	return c.permission.Reads.IsAll() && c.permission.Writes.IsAll()
}

// part returns the series that a scope covers.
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

// Permission returns the restrictions that the use cases must enforce during one request. Once some samples of a
// request are admitted, the rest are too, because a client whose request fails halfway resends all of it.
func (c Caller) Permission() inbound.Permission {
	p := c.permission
	p.Name = c.name
	if c.samplesMax > 0 {
		begun := false // guarded by the usage's lock
		p.Admit = func(samples int) error { return c.admit(samples, &begun) }
	}
	p.NoClusterState = c.May(Write) && !c.May(Admin)
	return p
}

// isExpired reports whether the token has expired at now.
func (c Caller) isExpired(now time.Time) bool { return !c.until.IsZero() && now.After(c.until) }

// Scopes lists the caller's scopes in the format of a token file.
func (c Caller) Scopes() string { return c.scopesWhere(func(Scope) bool { return true }) }

// RestrictedScopes is Scopes for those that have a pattern.
func (c Caller) RestrictedScopes() string {
	return c.scopesWhere(func(s Scope) bool { return !c.part(s).IsAll() })
}

func (c Caller) scopesWhere(isListed func(Scope) bool) string {
	var names []string
	for s, has := range c.scopes {
		if has && isListed(Scope(s)) {
			names = append(names, Scope(s).String())
		}
	}
	return strings.Join(names, ",")
}

// Require returns nil if the caller may send requests of scope s, and otherwise the error to respond with.
func (c Caller) Require(s Scope) error {
	if c.May(s) {
		return nil
	}
	if s == ReadAll && c.May(Read) {
		return fault.Newf(fault.Forbidden, "missing_scope",
			"this request is about all series, and the token %s is restricted to some of them; "+
				"use one without a pattern", c.name).
			WithDetail("scope", s.String())
	}
	return fault.Newf(fault.Forbidden, "missing_scope",
		"this request needs a token with the scope %s; the token %s has only %s", s, c.name, c.Scopes()).
		WithDetail("scope", s.String())
}

// digest is the SHA-256 of a token.
type digest [sha256.Size]byte

// callers maps token digests to callers. The timing of a lookup can only leak information about a digest, which is
// useless because an attacker cannot choose the digest of a token.
type callers map[digest]Caller

// Tokens is the set of valid tokens. It is safe for concurrent use.
type Tokens struct {
	created time.Time

	mu struct {
		sync.RWMutex
		fixed  callers
		admin  string  // the key of the first fixed token
		listed callers // from the file
		// lastUses also has revoked tokens, since a file that is being rewritten may lack one for a moment.
		lastUses map[digest]*atomic.Int64
	}
}

// NewTokens returns an empty set.
func NewTokens() *Tokens {
	t := &Tokens{created: time.Now()}
	t.mu.lastUses = map[digest]*atomic.Int64{}
	t.mu.fixed = callers{}
	return t
}

// AddAdmin adds a token that allows everything and that Replace keeps. Adding either development token adds both.
func (t *Tokens) AddAdmin(name, token string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.addAdminLocked(name, token)
}

func (t *Tokens) addAdminLocked(name, token string) {
	t.mu.admin = cmp.Or(t.mu.admin, keyOf(token))
	d := sha256.Sum256([]byte(token))
	t.mu.fixed[d] = Caller{
		name: name, key: keyOf(token), scopes: [Admin + 1]bool{Admin: true}, public: IsPublic(token),
		lastUse: t.lastUseLocked(d),
	}
}

// ReplaceAdmin replaces all tokens added by AddAdmin with the given one.
func (t *Tokens) ReplaceAdmin(name, token string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.fixed = callers{}
	t.mu.admin = ""
	t.addAdminLocked(name, token)
}

// AdminFingerprint returns a short salted hash of the first token added by AddAdmin, or "" without one. It lets the
// members of a cluster compare their tokens. It can test guesses, so it must not be logged or shown to clients.
func (t *Tokens) AdminFingerprint(salt string) string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.mu.admin == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(salt + t.mu.admin))
	return hex.EncodeToString(sum[:4])
}

// Replace replaces the tokens from the token file with those in text, the file's new content. If text is invalid, it
// changes nothing and returns an Invalid error that names the line.
func (t *Tokens) Replace(text []byte) error {
	list, err := parse(text)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for d, c := range list {
		c.lastUse = t.lastUseLocked(d)
		if c.requestsMax > 0 || c.samplesMax > 0 {
			c.usage = cmp.Or(t.mu.listed[d].usage, &usage{})
		}
		list[d] = c
	}
	t.mu.listed = list
	return nil
}

// Find returns the caller that owns token, and whether the token is valid. For an expired token it returns the caller
// and false. A token added by AddAdmin takes precedence over the same token in the file.
func (t *Tokens) Find(token string, now func() time.Time) (Caller, bool) {
	d := digest(sha256.Sum256([]byte(token)))
	t.mu.RLock()
	defer t.mu.RUnlock()
	if c, ok := t.mu.fixed[d]; ok {
		return c, true
	}
	c, ok := t.mu.listed[d]
	return c, ok && (c.until.IsZero() || !c.isExpired(now()))
}

// Expiry is the expiry time of a token, which is identified by its line in the file.
type Expiry struct {
	Line int
	At   time.Time
}

// Expiries returns the tokens that expire before the given time, including expired ones, earliest first.
func (t *Tokens) Expiries(before time.Time) (list []Expiry) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, c := range t.mu.listed {
		if c.isExpired(before) {
			list = append(list, Expiry{Line: c.line, At: c.until})
		}
	}
	slices.SortFunc(list, func(a, b Expiry) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Line, b.Line)) })
	return list
}
