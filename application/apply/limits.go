package apply

import (
	"cmp"
	"time"
)

// Limits bound what the state machine remembers. They decide outcomes, so every replica of a cluster
// must use the same; zero fields take the defaults below. Times are log time.
type Limits struct {
	// SessionsMax bounds a shard's open sessions.
	SessionsMax int
	// SessionIdleMax is how long a session without a command stays open.
	SessionIdleMax time.Duration
	// SessionUnusedMax is how long a session waits for its first command. Such sessions are left by
	// gateways that never saw the outcome of their registration.
	SessionUnusedMax time.Duration
	// KeysMax bounds the idempotency keys that a home shard remembers. One takes 5 bytes of memory and about
	// 32 of the shard's file.
	KeysMax int
	// PageKeys is how many keys are moved into one page, see keyring.
	PageKeys int
	// KeyAgeMax is how long a key is remembered, from its beginning and again from its finish.
	KeyAgeMax time.Duration
	// IdentitiesMax bounds the identities that a shard remembers to have applied, of a bit to three bytes each.
	IdentitiesMax int
	// IdentityAgeMax is how long an identity is remembered: longer than its key is open.
	IdentityAgeMax time.Duration
}

// Defaults of Limits.
const (
	SessionsMaxDefault      = 4096
	SessionIdleMaxDefault   = time.Hour
	SessionUnusedMaxDefault = time.Minute
	KeysMaxDefault          = 128_000_000 // 35,555 a second for an hour
	PageKeysDefault         = 16_384
	KeyAgeMaxDefault        = time.Hour
	IdentitiesMaxDefault    = 128_000_000 // 17,777 a second for two hours
	IdentityAgeMaxDefault   = 2 * time.Hour
)

// beginKeysMax is KeysMax for a Begin: what versions of commands up to 3 were applied with.
const beginKeysMax = 12_000_000

// orDefaults returns the limits with zero fields filled.
func (l Limits) orDefaults() Limits {
	l.SessionsMax = cmp.Or(l.SessionsMax, SessionsMaxDefault)
	l.SessionIdleMax = cmp.Or(l.SessionIdleMax, SessionIdleMaxDefault)
	l.SessionUnusedMax = cmp.Or(l.SessionUnusedMax, SessionUnusedMaxDefault)
	l.KeysMax = cmp.Or(l.KeysMax, KeysMaxDefault)
	l.PageKeys = cmp.Or(l.PageKeys, PageKeysDefault)
	l.KeyAgeMax = cmp.Or(l.KeyAgeMax, KeyAgeMaxDefault)
	l.IdentitiesMax = cmp.Or(l.IdentitiesMax, IdentitiesMaxDefault)
	l.IdentityAgeMax = cmp.Or(l.IdentityAgeMax, IdentityAgeMaxDefault)
	return l
}
