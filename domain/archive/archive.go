// Package archive models history that has left the shards: closed days, stored as immutable objects.
// application/archive/DESIGN.md gives the reasons.
package archive

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const dayMicros = int64(24 * time.Hour / time.Microsecond)

// Day is a day in UTC, counted from 1970-01-01.
type Day int32

// DayMin is the day of metric.TimestampMin. No day is before it.
const DayMin = Day(int64(metric.TimestampMin) / dayMicros)

// DayOf returns the day that contains a time.
func DayOf(at metric.Timestamp) Day {
	day := int64(at) / dayMicros
	if int64(at)%dayMicros < 0 {
		day--
	}
	return Day(day)
}

// Start returns the day's first instant.
func (d Day) Start() metric.Timestamp { return metric.Timestamp(int64(d) * dayMicros) }

// String returns the date, such as 2026-12-01.
func (d Day) String() string { return time.UnixMicro(int64(d.Start())).UTC().Format(time.DateOnly) }

// Days is a range of days, with both ends.
type Days struct {
	First Day `json:"first"`
	Last  Day `json:"last"`
}

// Contains reports whether a day is in the range.
func (d Days) Contains(day Day) bool { return d.First <= day && day <= d.Last }

func (d Days) removeFrom(list []Version) []Version {
	return slices.DeleteFunc(slices.Clone(list), func(v Version) bool { return d.Contains(v.Day) })
}

// Boundary tells a shard how far the archive reaches. Dropped is never after Closed. Each is the start of a day, or
// metric.TimestampMin.
type Boundary struct {
	Closed  metric.Timestamp // older samples are rejected
	Dropped metric.Timestamp // older samples are deleted from the shard; queries read them from the archive
	Epoch   uint64           // within one, both times only rise
	// Load, unless 0, is the number of the next batch of the day before Dropped, which returns from the archive.
	Load uint64
}

// Version is one complete copy of a day. Its manifest has the checksums of all other objects.
type Version struct {
	Day      Day    `json:"day"`
	Attempt  string `json:"attempt"` // unique; part of the name of each object that the attempt wrote
	Checksum string `json:"sha256"`  // SHA-256 of the manifest, in hexadecimal
}

// IsEmpty reports whether the version stands for a day without samples or objects. Only a Takeover has such versions.
func (v Version) IsEmpty() bool { return v.Attempt == "" }

// Manifest lists the objects of a Version.
type Manifest struct {
	Name    string // of the manifest's own object
	Objects []Object
	Metrics []MetricSummary // ascending by name
}

// Object is a file of a Version. A rewritten Version shares unchanged ones with its predecessor.
type Object struct {
	Name     string
	Bytes    int64
	Checksum string // SHA-256, in hexadecimal
}

// MetricSummary describes the samples of one metric in a Version.
type MetricSummary struct {
	Name        string
	Samples     int64 // including marked ones
	Finite      int64
	First, Last metric.Timestamp
}

// Tombstone hides archived samples that were deleted.
type Tombstone struct {
	Metric   metric.Metric
	Matchers metric.Matchers
	Range    calendar.TimeRange
	// WholeRecords applies Range to the times of records, not of their stored values.
	WholeRecords bool
	// Event, unless zero, limits it to the samples with this ID.
	Event metric.EventID
}

// Hidden selects the archived samples that no longer count, although objects may still have them.
type Hidden struct {
	Tombstones []Tombstone
	Cutoffs    []Cutoffs
}

// View is what a query reads of an archive.
type View struct {
	URL      string
	Versions []Version // ascending by day
	Months   []Version // of monthly files, which may cover other days and versions, or be gone
	Hidden   Hidden
	Optional bool // the reader can do without these days, and does not wait for a store that stalls
}
