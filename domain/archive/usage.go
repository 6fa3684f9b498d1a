package archive

import (
	"slices"
	"sort"

	"github.com/raftmetrics/raftmetrics/domain/bytesize"
)

// Usage is the size of the data in a node's shard files, by the days of its samples.
type Usage []UsageSpan

// UsageSpan is data that is assumed to be spread evenly over the days from First until before End.
type UsageSpan struct {
	First, End Day
	Bytes      bytesize.Size
}

// Breakdown divides the data of shard files by what a size limit may do with it.
type Breakdown struct {
	Future  bytesize.Size // samples that are dated in the future
	Forever bytesize.Size // other samples of the metrics that a rule keeps forever
	History Usage         // everything else
}

// Plus returns the data of both.
func (b Breakdown) Plus(o Breakdown) Breakdown {
	return Breakdown{
		Future: b.Future + o.Future, Forever: b.Forever + o.Forever, History: slices.Concat(b.History, o.History),
	}
}

// Total returns the size of all data.
func (b Breakdown) Total() bytesize.Size { return b.Future + b.Forever + b.History.Total() }

// Excess returns how much history exceeds a limit that may take the days from first until before end. Future samples
// never count. Those that are kept forever count unless taking all these days would not make room for them.
func (b Breakdown) Excess(limit bytesize.Size, first, end Day) bytesize.Size {
	excess := b.History.Total() - limit
	if float64(excess+b.Forever) <= b.History.between(first, end) {
		excess += b.Forever
	}
	return excess
}

// Total returns the size of all data.
func (u Usage) Total() (total bytesize.Size) {
	for _, s := range u {
		total += s.Bytes
	}
	return total
}

// Covering returns the earliest day by which the data from first on is estimated to reach a positive size. If the days
// before end have less, it returns end and false.
func (u Usage) Covering(size bytesize.Size, first, end Day) (Day, bool) {
	n := sort.Search(int(end-first), func(i int) bool { return u.between(first, first+Day(i)+1) >= float64(size) })
	day := first + Day(n) + 1
	return min(day, end), day <= end
}

func (u Usage) between(first, end Day) (bytes float64) {
	for _, s := range u {
		if days := min(end, s.End) - max(first, s.First); days > 0 {
			bytes += float64(s.Bytes) * float64(days) / float64(s.End-s.First)
		}
	}
	return bytes
}
