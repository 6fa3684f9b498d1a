package calendar

import (
	"math"
	"sort"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Shift is a time zone transition: the instant from which a new UTC offset applies.
type Shift struct{ At, Offset int64 } // both in microseconds: since 1970, and ahead of UTC

// ShiftsMax bounds the shifts of a zone.
const ShiftsMax = 4096

// Zone is a time zone, given by its transitions. Nodes receive the transitions rather than the name, so that they agree
// regardless of their time zone databases. The zero Zone is UTC.
type Zone struct { //nolint:recvcheck // the others are called for each window
	name   string
	shifts []Shift // ascending; the first offset also applies earlier
}

const (
	// Shifts of a zone lie between the years 1900 and 2200.
	zoneFirst = -2208988800
	zoneLast  = 7258118400
)

// NewZone returns the zone of a location.
func NewZone(location *time.Location) Zone {
	z := Zone{name: location.String()}
	last := time.Unix(zoneLast, 0)
	for at := time.Unix(zoneFirst, 0).In(location); len(z.shifts) < ShiftsMax; {
		_, offset := at.Zone()
		shift := Shift{At: at.UnixMicro(), Offset: int64(offset) * microsPerSecond}
		if n := len(z.shifts); n == 0 || z.shifts[n-1].Offset != shift.Offset {
			z.shifts = append(z.shifts, shift)
		}
		_, end := at.ZoneBounds()
		if end.IsZero() || end.After(last) {
			break
		}
		if !end.After(at) { // where a zone follows a rule, Go ends each year after 365 days, also a leap year
			end = at.Add(24 * time.Hour)
		}
		at = end
	}
	if len(z.shifts) == 1 && z.shifts[0].Offset == 0 {
		z.shifts = nil // UTC by one of its names
	}
	return z
}

// String returns the name that the zone was loaded with.
func (z Zone) String() string { return z.name }

// Time returns an instant with the zone's offset, in whole minutes as RFC 3339 requires.
func (z *Zone) Time(at metric.Timestamp) time.Time {
	offset := time.Duration(z.local(int64(at))-int64(at)) * time.Microsecond
	return at.Time().In(time.FixedZone("", int(math.Ceil(offset.Minutes()))*60))
}

// index returns the index of the shift in effect at t.
func (z *Zone) index(t int64) int {
	return max(0, sort.Search(len(z.shifts), func(i int) bool { return z.shifts[i].At > t })-1)
}

// local returns the wall-clock time at t, as if it were UTC.
func (z *Zone) local(t int64) int64 {
	if len(z.shifts) == 0 {
		return t
	}
	return t + z.shifts[z.index(t)].Offset
}

// offsetMax exceeds every real UTC offset.
const offsetMax = 36 * 3600 * microsPerSecond

// utc returns the first instant whose wall-clock time is local or later.
func (z *Zone) utc(local int64) int64 {
	for i := z.index(local - offsetMax); i < len(z.shifts); i++ {
		begin, end := int64(math.MinInt64), int64(math.MaxInt64)
		if i > 0 {
			begin = z.shifts[i].At
		}
		if i+1 < len(z.shifts) {
			end = z.shifts[i+1].At
		}
		if at := max(begin, local-z.shifts[i].Offset); at < end {
			return at
		}
	}
	return local
}

// calendar divides time by the calendar and wall clock of a zone. One of span and months is 0.
type calendar struct {
	span   int64 // of local time, from windowOrigin on, in microseconds
	months int64
	zone   Zone
	offset WindowOffset
}

// floor returns the local start of the bucket that holds a local time, and that of the next one.
func (c *calendar) floor(local int64) (start, next int64) {
	if c.months == 0 {
		start = local - modulo(local-windowOrigin-c.offset.Micros, c.span)
		return start, start + c.span
	}
	day := time.UnixMicro(local).UTC()
	month := int64(day.Year())*12 + int64(day.Month()) - 1 - c.offset.Months
	month -= modulo(month, c.months)
	for {
		start, next = c.offset.startOf(month), c.offset.startOf(month+c.months)
		switch { // The offset's days can put the time up to two buckets away.
		case local < start:
			month -= c.months
		case local >= next:
			month += c.months
		default:
			return start, next
		}
	}
}

// timeInMonth returns the local time that lies some microseconds after the start of a month, or the same time of its
// last day if the month is too short.
func timeInMonth(month, micros int64) int64 {
	lastDay := monthStart(month+1) - microsPerDay
	return min(monthStart(month)+micros, lastDay+modulo(micros, microsPerDay))
}

func monthStart(month int64) int64 {
	return time.Date(0, time.Month(month+1), 1, 0, 0, 0, 0, time.UTC).UnixMicro()
}

// modulo returns the remainder of n, never negative.
func modulo(n, of int64) int64 {
	n %= of
	if n < 0 {
		n += of
	}
	return n
}

// bounds returns the start and the end, exclusive, of the bucket that holds t.
func (c *calendar) bounds(t int64) (start, end int64) {
	local, next := c.floor(c.zone.local(t))
	start, end = c.zone.utc(local), c.zone.utc(next)
	for end <= t { // clocks were set back to before the start of a bucket that has begun
		start = end
		_, next = c.floor(next)
		end = c.zone.utc(next)
	}
	return start, end
}

// isAligned reports whether every epoch-aligned interval of the given width between from and to lies within one window.
func (c *calendar) isAligned(width, from, to int64) bool {
	if c.span%width != 0 {
		return false
	}
	for i := c.zone.index(from); i < len(c.zone.shifts) && (i == 0 || c.zone.shifts[i].At <= to); i++ {
		if c.zone.shifts[i].Offset%width != 0 || c.zone.shifts[i].At%width != 0 && i > 0 {
			return false
		}
	}
	return true
}
