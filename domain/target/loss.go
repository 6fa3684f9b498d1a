package target

import (
	"fmt"
	"time"
)

// Loss is a number of samples that a destination of remote write will never get. The zero value is none.
type Loss struct {
	// Samples is an upper bound: a receiver may store a part of a request that it rejects, and a backlog is counted
	// before relabeling.
	Samples uint64
	// From and To bound their timestamps, in Unix milliseconds. From is 0 if it is unknown.
	From, To int64
}

// Plus returns both losses as one.
func (l Loss) Plus(other Loss) Loss {
	switch {
	case other.Samples == 0:
		return l
	case l.Samples == 0:
		return other
	}
	return Loss{Samples: l.Samples + other.Samples, From: min(l.From, other.From), To: max(l.To, other.To)}
}

// Describe returns a message with the loss and its cause. The range is widened to whole seconds.
func (l Loss) Describe(cause string) string {
	if l.Samples == 0 {
		return cause
	}
	format := func(millis int64) string { return time.UnixMilli(millis).UTC().Format(time.RFC3339) }
	times := "until " + format(l.To+time.Second.Milliseconds())
	if l.From != 0 {
		times = "from " + format(l.From) + " " + times
	}
	return fmt.Sprintf("up to %d samples %s are lost: %s", l.Samples, times, cause)
}
