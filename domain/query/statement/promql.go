package statement

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// PromQL is a query whose result a statement reads as a table. It is evaluated at each step from From to To, or only
// at From if Step is 0.
type PromQL struct {
	Text     string
	From, To metric.Timestamp
	Step     time.Duration
}
