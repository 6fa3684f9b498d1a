package parquet

import (
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// spanOf returns the times of a day.
func spanOf(day archive.Day) metric.Interval { return metric.Between(day.Start(), (day+1).Start()-1) }
