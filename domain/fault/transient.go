package fault

// IsTransient reports whether the same operation may succeed if it is retried soon. Only a fault can be transient, so
// callers that may get the bare error of a context convert it first (outbound.FaultOf).
//
// DiskFull is not transient, because it lasts until somebody frees space. A caller that waits for that tests for it.
func IsTransient(err error) bool {
	kind := KindOf(err)
	return kind == Unavailable || kind == Exhausted || kind == Timeout || kind == Canceled
}
