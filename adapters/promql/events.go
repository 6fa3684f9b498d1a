package promql

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
)

// tiePolicy is what a selector does with several samples of a series in one millisecond, which Prometheus cannot have.
type tiePolicy uint8

const (
	tiesLast    tiePolicy = iota // only the last one matters
	tiesAll                      // the function gets all
	tiesDropped                  // the function gets the last one, and the result a warning
)

// tiePolicyOf returns the policy for the function around a selector. It agrees with package rangefunc.
func tiePolicyOf(hints *storage.SelectHints) tiePolicy {
	switch {
	case hints.Range == 0, hints.Func == "last_over_time":
		return tiesLast
	case strings.HasSuffix(hints.Func, "_over_time"):
		return tiesAll
	}
	return tiesDropped
}

// warnDropped reports that a sample of the current millisecond is ignored, if that lies in a range of the query.
func (it *iterator) warnDropped() {
	set := it.series.source.set
	at := it.at * microsPerMilli
	if it.warned || set.ties == tiesLast || it.at < set.from || !set.windows.Overlap(at, at) {
		return
	}
	it.warned = true
	set.querier.warnings.Add(fmt.Errorf(
		"%w: metric %q has several samples of a series in one millisecond, and %s uses only the last of them; "+
			"count events with sum_over_time, count_over_time or /aggregate",
		annotations.PromQLWarning, it.series.labels.Get(model.MetricNameLabel),
		cmp.Or(set.function, "a range selector")))
}
