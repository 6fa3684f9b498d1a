package aggregate

import (
	"math"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// HoldForever is the limit, in microseconds, that no value reaches.
	HoldForever = int64(metric.TimestampMax - metric.TimestampMin)

	// never is later than all samples.
	never = metric.TimestampMax + 1
)

// ErrDeltaNotHeld rejects the time-weighted aggregations of a delta series.
var ErrDeltaNotHeld = fault.New(fault.Unprocessable, "delta_series",
	"time_avg, integral, duration and hold need values that last until the next sample, but the samples of a delta "+
		"series are increments; use sum or rate, or select only the other series")

// holdReadings names the two meanings of silence. The API, SQL and the command line spell hold in different ways.
const holdReadings = "how long a value lasts after its sample: a duration above the sample interval, such as 15m, if " +
	"silence means that a machine is off, or forever if silence means that the value is unchanged"

// ErrNoHold rejects time-weighted aggregations without a Hold.Limit.
var ErrNoHold = fault.Field("hold", "is missing", holdReadings)

// Hold says how long values and speeds hold, for a query that HasTimeline. They always end with the next sample or
// stale marker of their series.
type Hold struct {
	// Limit bounds the time of every value, in microseconds. It is positive if the query HasHolds, and otherwise 0.
	Limit int64
	// Now bounds the last value or speed of a series.
	Now metric.Timestamp
	// Lookback is how long before Now the last sample of a counter may lie, in microseconds, if the range has none.
	Lookback int64
}

func (h Hold) isValid() bool {
	return min(h.Limit, h.Lookback) >= 0 && max(h.Limit, h.Lookback) <= HoldForever &&
		metric.AllTime.Contains(int64(h.Now))
}

// HasHolds reports whether q requests the time for which values hold, instead of partials of samples. Its groups then
// have a Timeline and no cells. Stale markers count, and so do series without a sample in the range.
func (q Query) HasHolds() bool { return q.detail&DetailHolds != 0 }

// Hold returns how long values hold.
func (q Query) Hold() Hold { return q.hold }

// Holding is what the samples of a series in some time mean for the values before and after it.
type Holding struct {
	Begin    metric.Timestamp // of the first finite sample or stale marker; after metric.TimestampMax if there is none
	HasValue bool             // there is a finite sample
	Last     Point            // the last of them
	Stale    metric.Timestamp // of the first stale marker after Last; after metric.TimestampMax if there is none
	// Continues says that the series has a finite sample after the query's range.
	Continues bool
}

var noHolding = Holding{Begin: never, Stale: never}

// endsValue reports whether a sample says that its series has no value. A stale marker does, and so do NaN and the
// infinities, which this file treats as one. The other NaNs are parts of payloads.
func endsValue(value float64) bool {
	return metric.IsStale(value) || math.IsInf(value, 0) || math.Float64bits(value) == math.Float64bits(metric.NaN)
}

// holdingOf returns the Holding of one sample.
func holdingOf(p Point) Holding {
	switch {
	case isFinite(p.Value):
		return Holding{Begin: p.At, HasValue: true, Last: p, Stale: never}
	case endsValue(p.Value):
		return Holding{Begin: p.At, Stale: p.At}
	}
	return noHolding
}

// newest returns the last finite sample, or the stale marker after it.
func (h *Holding) newest() Point {
	if h.Stale != never {
		return Point{At: h.Stale, Value: metric.StaleMarker}
	}
	return h.Last
}

func timeAverage(in *integrals) (value float64, defined bool) {
	return in.area / in.micros, in.micros > 0
}

func integral(in *integrals) (value float64, defined bool) {
	return in.area / float64(microsPerSecond), in.isCovered
}

func duration(in *integrals) (value float64, defined bool) {
	return in.micros / float64(microsPerSecond), true
}
