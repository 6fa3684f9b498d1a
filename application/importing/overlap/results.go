package overlap

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/merge"
)

func lastResult(g *rule.GroupStatus) int64 { return g.LastEvaluation.Add(-g.QueryOffset).UnixMilli() }

// nextResult returns the first timestamp after another at which a group writes results, both in milliseconds.
func nextResult(g *rule.GroupStatus, after int64) int64 {
	return g.Next(time.UnixMilli(after).Add(g.QueryOffset)).Add(-g.QueryOffset).UnixMilli()
}

// alignResults moves each new result of a rule onto the one that g has stored for the same interval, if any, so that it
// replaces it. The imported one wins, because a catch-up before the import has lacked its input.
func alignResults(samples []merge.HistorySample, g *rule.GroupStatus, stored storedSamples) {
	taken := map[int64]bool{}
	for _, one := range samples {
		if !one.IsStale() {
			taken[one.Millis] = true
		}
	}
	for i, one := range samples {
		if one.IsStale() {
			continue
		}
		slot := nextResult(g, one.Millis-1)
		_, known := stored[one.Millis]
		_, evaluated := stored[slot]
		_, follows := stored[slot-g.Interval.Milliseconds()]
		ended := follows && slot <= lastResult(g) // Queries do not show the stale marker that would hide the result.
		if (evaluated || ended) && !known && !taken[slot] {
			samples[i].Millis = slot
			taken[slot] = true
		}
	}
}

// dropLaterResults leaves the time since the import began to g, if it writes the series. Only a catch-up skips what was
// imported.
func dropLaterResults(series *merge.HistorySeries, g *rule.GroupStatus, stored storedSamples) {
	last := lastResult(g)
	if _, writes := stored[last]; writes {
		series.Samples = slices.DeleteFunc(series.Samples, func(s merge.HistorySample) bool { return s.Millis > last })
	}
}
