package archive

import (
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
