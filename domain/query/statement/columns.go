package statement

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// ErrTooWide is returned for a metric with too many tags for a table.
var ErrTooWide = fault.Newf(fault.Unprocessable, "too_many_columns",
	"a metric has more than %d different tags, too many for a table with a column for each", TagsMax).
	WithDetail("limit", TagsMax)

// TooWide returns ErrTooWide with the name of the metric.
func TooWide(name metric.Metric) error {
	return ErrTooWide.WithKindAndMessage(ErrTooWide.Kind(), fmt.Sprintf(
		"metric %q has more than %d different tags, too many for a table with a column for each", name, TagsMax))
}

// Samples is a table of samples that were read.
type Samples struct {
	Series []rawdata.Series
	IDs    bool // its last column is metric.EventIDColumn
}

// TagColumns returns the distinct tag keys of the series, ascending, or ErrTooWide.
func (s Samples) TagColumns() ([]string, error) {
	distinct := map[string]struct{}{}
	for i := range s.Series {
		for _, tag := range s.Series[i].Series.Tags().All() {
			if s.IDs && strings.EqualFold(tag.Key, metric.EventIDColumn) {
				return nil, fault.Field("format", "has one column for the event IDs and the tag "+tag.Key, "ndjson")
			}
			distinct[tag.Key] = struct{}{}
		}
		if len(distinct) > TagsMax {
			return nil, TooWide(s.Series[i].Series.Name())
		}
	}
	return slices.Sorted(maps.Keys(distinct)), nil
}

// RenamedTagPrefix and the name of a column are a key in the metadata of a Parquet result. Its value is the key of the
// tag, which the column could not have as its name.
const RenamedTagPrefix = "raftmetrics.tag."

// LocalTimesKey is in the metadata of a Parquet result whose first column is derived from local times.
const LocalTimesKey = "raftmetrics.local_times"
