package statement

import (
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// ErrTooWide is returned for a metric with too many tags for a table.
var ErrTooWide = fault.Newf(fault.Unprocessable, "too_many_columns",
	"a metric has more than %d different tags, too many for a table with a column for each", TagsMax).
	WithDetail("limit", TagsMax)

// TagColumns returns the distinct tag keys of found, ascending, or ErrTooWide.
func TagColumns(found []rawdata.Series) ([]string, error) {
	distinct := map[string]struct{}{}
	for i := range found {
		for _, tag := range found[i].Series.Tags().All() {
			distinct[tag.Key] = struct{}{}
		}
		if len(distinct) > TagsMax {
			return nil, ErrTooWide
		}
	}
	return slices.Sorted(maps.Keys(distinct)), nil
}

// RenamedTagPrefix and the name of a column are a key in the metadata of a Parquet result. Its value is the key of the
// tag, which the column could not have as its name.
const RenamedTagPrefix = "raftmetrics.tag."

// LocalTimesKey is in the metadata of a Parquet result whose first column is derived from local times.
const LocalTimesKey = "raftmetrics.local_times"
