package memtable

import (
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
)

// seriesTimes maps series to times. Adjacent series share an entry, so that each takes about 10 bytes. The zero value
// is empty.
type seriesTimes struct {
	groups map[catalog.SeriesID]*timeGroup // by ID / timeGroupLen
}

const timeGroupLen = 16

// timeGroup has noTime for the series that are not in the map.
type timeGroup [timeGroupLen]int64

const noTime = math.MinInt64

var emptyTimeGroup = timeGroup(slices.Repeat([]int64{noTime}, timeGroupLen))

func (s *seriesTimes) get(id catalog.SeriesID) (at int64, ok bool) {
	group := s.groups[id/timeGroupLen]
	if group == nil {
		return 0, false
	}
	at = group[id%timeGroupLen]
	return at, at != noTime
}

func (s *seriesTimes) set(id catalog.SeriesID, at int64) {
	if s.groups == nil {
		s.groups = map[catalog.SeriesID]*timeGroup{}
	}
	group := s.groups[id/timeGroupLen]
	if group == nil {
		group = new(emptyTimeGroup)
		s.groups[id/timeGroupLen] = group
	}
	group[id%timeGroupLen] = at
}

// deleteFunc deletes the series for which isDeleted returns true.
func (s *seriesTimes) deleteFunc(isDeleted func(id catalog.SeriesID, at int64) bool) {
	for number, group := range s.groups {
		for i, at := range group {
			if at != noTime && isDeleted(number*timeGroupLen+catalog.SeriesID(i), at) {
				group[i] = noTime
			}
		}
		if *group == emptyTimeGroup {
			delete(s.groups, number)
		}
	}
}
