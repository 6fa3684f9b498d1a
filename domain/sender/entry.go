package sender

import (
	"fmt"
	"hash/fnv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// nameBytesMax bounds each name in a Key, so that a full List fits into a config object.
	nameBytesMax = 128
	// RemnantIdleMax is how long a remnant stays without a data point that needs it.
	RemnantIdleMax = 30 * 24 * time.Hour
	// renewEvery is how often the use of a remnant is stored.
	renewEvery = 24 * time.Hour
)

// Key names the senders that are separated together. Keys are comparable.
type Key struct {
	// Job and Instance are the labels of OpenTelemetry resources. Scope is set for those without a job.
	Job, Instance, Scope string
	// Database and Metric are set instead for line protocol.
	Database, Metric string
}

// ResourceKey returns the key of an instrumentation scope in a resource with these labels.
func ResourceKey(job, instance, scope string) Key {
	if job != "" {
		scope = ""
	}
	return Key{Job: truncate(job), Instance: truncate(instance), Scope: truncate(scope)}
}

// DatabaseKey returns the key of a metric in a database.
func DatabaseKey(database, name string) Key {
	return Key{Database: truncate(database), Metric: truncate(name)}
}

func truncate(name string) string {
	return strings.ToValidUTF8(name[:min(len(name), nameBytesMax)], "")
}

// String returns the key as messages show it.
func (k Key) String() string {
	var name string
	switch {
	case k.Database != "":
		return fmt.Sprintf("metric %q of database %q", k.Metric, k.Database)
	case k.Job != "":
		name = fmt.Sprintf("job %q", k.Job)
	default:
		name = fmt.Sprintf("scope %q", k.Scope)
	}
	if k.Instance != "" {
		name += fmt.Sprintf(" of instance %q", k.Instance)
	}
	return name
}

// Separation says which labels tell senders apart. Each value includes the lower ones.
type Separation uint8

// The separations. Their numbers are stored.
const (
	// None leaves the labels as they are.
	None Separation = iota
	// ByAttributes makes labels of the attributes of a resource, or of the name of a database.
	ByAttributes
	// ByStartTime also gives cumulative data points their start time, which alone separates equal resources.
	ByStartTime
)

// StartLabel has the start time of a cumulative data point in nanoseconds, for ByStartTime.
const StartLabel = "otel_start"

// Entry is a group of senders that have shared a series.
type Entry struct {
	Key
	// Within has the series to which the entry applies, whoever writes them: those of the token that caused it.
	Within metric.Part
	By     Separation
	// Their samples may be mixed from MixedFrom to MixedTo, when they were separated.
	MixedFrom, MixedTo metric.Timestamp
	// RemovedAt is set in a remnant, which is an entry that an administrator has removed. UsedAt is when a data point
	// last needed the remnant, to within a day, or 0.
	RemovedAt, UsedAt metric.Timestamp
}

// Identity tells the entries and remnants of a List apart. Identities are comparable.
type Identity struct {
	key       Key
	within    string
	removedAt metric.Timestamp
}

// Identity returns that of the entry.
func (e Entry) Identity() Identity {
	return Identity{key: e.Key, within: e.Within.String(), removedAt: e.RemovedAt}
}

// String returns the senders as messages show them.
func (e Entry) String() string {
	if e.Within.IsAll() {
		return e.Key.String()
	}
	return fmt.Sprintf("%v within %v", e.Key, e.Within)
}

// ID returns a short name for the entry, by which an administrator removes it.
func (e Entry) ID() string {
	h := fnv.New64a()
	_, _ = h.Write([]byte(e.String())) // never fails
	return fmt.Sprintf("%016x", h.Sum64())
}

// IsRemnant reports whether the entry was removed.
func (e Entry) IsRemnant() bool { return e.RemovedAt != 0 }

// Keeps reports whether a remnant applies to a cumulative data point with a start time, which is 0 if it is unknown. In
// its original series, the total of such a point would count as growth again.
func (e Entry) Keeps(startNanos int64) bool { return startOf(startNanos) < e.RemovedAt }

// NeedsRenewal reports whether the list must store that a remnant is in use.
func (e Entry) NeedsRenewal(now metric.Timestamp) bool {
	return e.IsRemnant() && (e.UsedAt == 0 || now-e.UsedAt > micros(renewEvery))
}

// IsExpired reports whether a remnant has not been needed for RemnantIdleMax.
func (e Entry) IsExpired(now metric.Timestamp) bool {
	return e.IsRemnant() && now-max(e.RemovedAt, e.UsedAt) > micros(RemnantIdleMax+renewEvery)
}
