package target

import (
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// HealthMetric is 1 after a scrape that succeeded, and 0 after one that failed.
const HealthMetric = "up"

// scrapeResolution is the resolution of scrape times in microseconds. Payloads fill that time, and stale markers are
// placed that long before their scrape.
const scrapeResolution = 1000

// Slot is one scrape interval of a target, with a scrape in it. Two nodes may scrape a target in the same slot, at
// different times. Each series keeps the sample that is stored first; only the report metrics of a successful scrape
// (up and scrape_*) replace the earlier value.
//
// The zero Slot means no slot.
type Slot struct {
	From, At, Until metric.Timestamp // From <= At < Until; At is the time of the scrape
	Succeeded       bool
}

// IsZero reports whether s is no slot.
func (s Slot) IsZero() bool { return s == Slot{} }

// IsValid reports whether the times of s are in order and within the range of timestamps.
func (s Slot) IsValid() bool {
	return metric.TimestampMin <= s.From && s.From <= s.At && s.At < s.Until && s.Until <= metric.TimestampMax
}

// IsScrapeTime reports whether a sample's timestamp comes from the scrape. Other samples have timestamps that the
// target exposed, and no slot.
func (s Slot) IsScrapeTime(at metric.Timestamp) bool {
	return s.At-scrapeResolution <= at && at < s.At+scrapeResolution
}

// AcceptsStale reports whether a scraped value is a stale marker that is stored even though its series has a sample in
// the slot, as happens after a change of the target's interval.
func (s Slot) AcceptsStale(stored, at metric.Timestamp, value float64) bool {
	return s.Succeeded && metric.IsStale(value) && at > stored
}

// Replaces reports whether a scraped value replaces the one that a series of the metric already has in the slot.
func (s Slot) Replaces(name metric.Metric, stored, value float64) bool {
	isReport := name.String() == HealthMetric || strings.HasPrefix(name.String(), "scrape_")
	return s.Succeeded && isReport && metric.IsFinite(stored) && metric.IsFinite(value)
}
