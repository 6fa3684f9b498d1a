package target

import (
	"math"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The tags that identify a target in its series and in the scrape log.
const (
	JobTag      = "job"
	InstanceTag = "instance"
)

// Identity is the job and the instance of a target.
type Identity struct{ Job, Instance string }

// IdentityOf returns the identity in the tags of a series.
func IdentityOf(tags metric.Tags) (id Identity) {
	id.Job, _ = tags.Get(JobTag)
	id.Instance, _ = tags.Get(InstanceTag)
	return id
}

// LogSeries returns the target's series of metric.ScrapeLogName.
func (id Identity) LogSeries() (metric.Series, error) {
	name, err := metric.New(metric.ScrapeLogName)
	if err != nil {
		return metric.Series{}, err
	}
	tags, err := metric.NewTags([]metric.Tag{{Key: JobTag, Value: id.Job}, {Key: InstanceTag, Value: id.Instance}})
	if err != nil {
		return metric.Series{}, err
	}
	return metric.NewSeries(name, tags)
}

// LogEntry is a sample of the scrape log. Its value is the scrape interval in seconds, negated if the scrape could not
// be stored. A stale marker means that the target was removed. A scrape that failed is stored, too: as up 0.
type LogEntry struct {
	At    time.Time
	Value float64
}

func (e LogEntry) isLost() bool { return e.Value < 0 }

// interval returns 0 for a stale marker.
func (e LogEntry) interval() time.Duration {
	if !metric.IsFinite(e.Value) {
		return 0
	}
	return time.Duration(math.Abs(e.Value) * float64(time.Second))
}

// Gap is a time in which the cluster should have scraped a target, and has stored no scrape of it.
type Gap struct {
	From     time.Time // when the first missing scrape was due; zero if that is before all known entries
	Until    time.Time // the next stored scrape; in an open gap, the last sign of the target
	Open     bool      // no scrape has been stored since
	Interval time.Duration
}

// Covers reports whether a time is in the gap.
func (g Gap) Covers(at time.Time) bool { return !at.Before(g.From) && at.Before(g.Until) }

// Gaps returns the gaps in a target's log entries, which are in ascending order, as they are known now.
func Gaps(log []LogEntry, now time.Time) (gaps []Gap) {
	var next Gap // if no further scrape is stored; its Interval is 0 if none is expected
	lost := false
	for i, e := range log {
		if e.isLost() {
			if i == 0 {
				next = Gap{Interval: e.interval()}
			} else if next.Interval == 0 {
				next = Gap{From: e.At, Interval: e.interval()}
			}
			next.Until, lost = e.At, true
			continue
		}
		tolerance := max(next.Interval, e.interval()) / 2
		if next.Interval > 0 && (lost || e.At.Sub(next.From) > tolerance) {
			gaps = append(gaps, Gap{From: next.From, Until: e.At, Interval: next.Interval})
		}
		next, lost = Gap{From: e.At.Add(e.interval()), Until: e.At, Interval: e.interval()}, false
	}
	// A scrape may take a whole interval, so it is not missing until then.
	if next.Interval > 0 && (lost || now.Sub(next.From) > next.Interval) {
		next.Open = true
		gaps = append(gaps, next)
	}
	return gaps
}
