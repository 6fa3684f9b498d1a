package prometheus

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
)

const (
	// sharedShownFor is how long senders are a problem after their last collision.
	sharedShownFor = 15 * time.Minute
	// sharedShownMax bounds the senders that the log and /health name at a time.
	sharedShownMax = 10
)

// sharedSeries has the time of the last collision of OpenTelemetry senders, by their name. It has only those that
// cannot be separated.
type sharedSeries struct {
	sync.Mutex
	lastAt map[string]time.Time
}

// noteCollision counts a collision, and logs the first one of its senders.
func (a *API) noteCollision(c otlp.Collision) {
	a.config.Collided(c.Points)
	a.shared.Lock()
	defer a.shared.Unlock()
	if _, known := a.shared.lastAt[c.Sender]; !known {
		if len(a.shared.lastAt) >= sharedShownMax {
			return
		}
		a.config.Logger.Warn().Stringer("reason", c).Msg("OpenTelemetry senders share their series")
	}
	a.shared.lastAt[c.Sender] = time.Now()
}

// FindSharedSeries describes the OpenTelemetry senders that have recently shared their series, or returns "".
func (a *API) FindSharedSeries() string {
	a.shared.Lock()
	defer a.shared.Unlock()
	maps.DeleteFunc(a.shared.lastAt, func(_ string, at time.Time) bool { return time.Since(at) > sharedShownFor })
	if len(a.shared.lastAt) == 0 {
		return ""
	}
	return "several OpenTelemetry senders share the series of " +
		strings.Join(slices.Sorted(maps.Keys(a.shared.lastAt)), " and of ") +
		", so rates and totals are wrong; " + otlp.CollisionRemedy
}
