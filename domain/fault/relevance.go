package fault

// IsPermanent reports whether a request that failed with this kind fails again on every retry, because the request is
// at fault rather than the state of the system.
func (k Kind) IsPermanent() bool {
	switch k {
	case Invalid, Unauthenticated, Forbidden, NotFound, Conflict, TooLarge, Unsupported, Unprocessable:
		return true
	default:
		return false
	}
}

// MostRelevant picks the error to report for a request from the errors of its parts. It prefers permanent errors to
// transient ones, and ranks Canceled last; among equals the first wins. Nil errors are ignored.
func MostRelevant(errs []error) error {
	rank := func(err error) int {
		switch kind := KindOf(err); {
		case kind.IsPermanent():
			return 0
		case kind != Canceled:
			return 1
		}
		return 2
	}
	var first error
	for _, err := range errs {
		if err != nil && (first == nil || rank(err) < rank(first)) {
			first = err
		}
	}
	return first
}
