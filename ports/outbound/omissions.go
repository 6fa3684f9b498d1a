package outbound

import "sync/atomic"

// Omissions records why reads have omitted archived days, see reads.Target.Omit. The zero value is ready, and safe for
// concurrent use.
type Omissions struct{ cause atomic.Pointer[error] }

// Add records a cause, unless it is nil.
func (o *Omissions) Add(cause error) {
	if cause != nil {
		o.cause.CompareAndSwap(nil, &cause)
	}
}

// Cause returns the first cause. It returns nil if there is none, or o is nil.
func (o *Omissions) Cause() error {
	if o == nil || o.cause.Load() == nil {
		return nil
	}
	return *o.cause.Load()
}
