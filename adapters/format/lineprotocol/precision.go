package lineprotocol

import (
	"math"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Precision is the unit of a batch's timestamps. The zero Precision is nanoseconds.
type Precision uint8

// The units.
const (
	Nanoseconds Precision = iota
	Microseconds
	Milliseconds
	Seconds
	Minutes
	Hours
)

var precisions = map[string]Precision{
	"": Nanoseconds, "n": Nanoseconds, "ns": Nanoseconds, "u": Microseconds, "us": Microseconds, "µ": Microseconds,
	"ms": Milliseconds, "s": Seconds, "m": Minutes, "h": Hours,
}

var precisionNames = [...]string{"ns", "us", "ms", "s", "m", "h"}

// microsOf is the length of each unit in microseconds; nanoseconds are a special case.
var microsOf = [...]int64{0, 1, 1e3, 1e6, 60e6, 3600e6}

// ParsePrecision parses a precision as clients of InfluxDB 1.x or 2.x write it.
func ParsePrecision(text string) (Precision, error) {
	p, known := precisions[text]
	if !known {
		return 0, fault.Field("precision", "is unknown", "n, ns, u, us, ms, s, m or h")
	}
	return p, nil
}

// String returns the precision as it is written.
func (p Precision) String() string { return precisionNames[p] }

// micros converts units to microseconds and rounds down. It returns false on overflow.
func (p Precision) micros(units int64) (int64, bool) {
	if p == Nanoseconds {
		const perMicro = 1000
		micros := units / perMicro
		if units%perMicro < 0 {
			micros--
		}
		return micros, true
	}
	each := microsOf[p]
	if units > math.MaxInt64/each || units < math.MinInt64/each {
		return 0, false
	}
	return units * each, true
}

// Timestamps in these years are plausible. A number falls into this range in at most one unit.
const (
	plausibleMin = 631_152_000_000_000   // 1990
	plausibleMax = 4_102_444_800_000_000 // 2100
)

// plausibleUnits are the units that can be inferred from a timestamp.
var plausibleUnits = [...]Precision{Nanoseconds, Microseconds, Milliseconds, Seconds}

// inferUnit returns the unit in which a timestamp lies between 1990 and 2099.
func inferUnit(units int64) (Precision, bool) {
	for _, p := range plausibleUnits {
		if micros, fits := p.micros(units); fits && micros >= plausibleMin && micros < plausibleMax {
			return p, true
		}
	}
	return 0, false
}

// nowSpan is the maximum distance between now and the timestamps of live samples.
const nowSpan = 24 * time.Hour

// Check returns an error if p, which the client specified, is clearly not the unit of a batch, because in another unit
// all its timestamps are current. Old timestamps alone are not an error: they may be correct.
func (p Precision) Check(batch []metric.Observation, now metric.Timestamp) error {
	for _, unit := range plausibleUnits {
		ratio := unit.nanos() / p.nanos()
		elsewhere := func(o metric.Observation) bool {
			return !o.Timed() ||
				math.Abs(float64(o.At(0).Timestamp())*ratio-float64(now)) > float64(nowSpan.Microseconds())
		}
		if unit != p && len(batch) > 0 && !slices.ContainsFunc(batch, elsewhere) {
			return fault.Field("precision", "is "+p.String()+", and the timestamps are clearly in "+unit.String(),
				"the parameter precision="+unit.String())
		}
	}
	return nil
}

func (p Precision) nanos() float64 { return float64(max(1, 1000*microsOf[p])) }
