package aggregate

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// windowOf returns the window that contains at. Finding a known one is cheaper than computing it in a time zone.
func (b *Builder) windowOf(at int64) metric.Interval {
	for i := b.recentWindow; i < min(b.recentWindow+2, len(b.windows)); i++ {
		if b.windows[i].Contains(at) {
			b.recentWindow = i
			return b.windows[i]
		}
	}
	low, high := 0, len(b.windows)
	for low < high {
		if middle := (low + high) / 2; b.windows[middle].To < at {
			low = middle + 1
		} else {
			high = middle
		}
	}
	if low < len(b.windows) && b.windows[low].From <= at {
		b.recentWindow = low
		return b.windows[low]
	}
	start, end := b.query.window.Bounds(metric.Timestamp(at))
	window := metric.Between(start, end-1)
	if len(b.windows) < WindowsMax {
		b.windows, b.recentWindow = slices.Insert(b.windows, low, window), low
	}
	return window
}
