package target

import (
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// HealthMetric is 1 after a scrape that succeeded, and 0 after one that failed.
const HealthMetric = "up"

// scrapeExact is to how many microseconds the times of scrapes are exact. Payloads fill that time, and stale markers stand so much
// before their scrape.
const scrapeExact = 1000

// Slot is one interval of a target, with a scrape in it. Two nodes may scrape a target in the same slot, at different times. Each
// series keeps the sample that is stored first; only what a success reports about itself replaces the earlier value.
//
// The zero Slot is none.
type Slot struct {
	From, At, Until metric.Timestamp // From <= At < Until; At is the time of the scrape
	Succeeded       bool
}

// IsZero reports whether s is no slot.
func (s Slot) IsZero() bool { return s == Slot{} }

// IsValid reports whether the times of s are in order, and are times of samples.
func (s Slot) IsValid() bool {
	return metric.TimestampMin <= s.From && s.From <= s.At && s.At < s.Until && s.Until <= metric.TimestampMax
}

// Stamps reports whether a sample has its time from the scrape. Others have times that the target has given them, and no slot.
func (s Slot) Stamps(at metric.Timestamp) bool {
	return s.At-scrapeExact <= at && at < s.At+scrapeExact
}

// Ends reports whether a value of the scrape at a time is a stale marker that counts, although its series has a sample in the slot: as
// after a change of the target's interval.
func (s Slot) Ends(stored, at metric.Timestamp, value float64) bool {
	return s.Succeeded && metric.IsStale(value) && at > stored
}

// Replaces reports whether a value of the scrape takes the place of the one that a series of the metric has in the slot already.
func (s Slot) Replaces(name metric.Metric, stored, value float64) bool {
	isReport := name.String() == HealthMetric || strings.HasPrefix(name.String(), "scrape_")
	return s.Succeeded && isReport && metric.IsFinite(stored) && metric.IsFinite(value)
}
