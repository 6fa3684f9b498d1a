package rawdata

import "github.com/raftmetrics/raftmetrics/domain/metric"

// PageQuery asks storage where a page should end that begins with the selector's range. Its Keys are ignored.
type PageQuery struct {
	Selector
	Samples, Series int  // that the page should have at most
	Unordered       bool // the reader can also divide a span of time by series
}

// PagePlan is an estimate, on which only the cost of a read depends.
type PagePlan struct {
	End     metric.Timestamp // exclusive; at or after the end of the range if all of that fits
	Crowded bool             // the time before End has to be divided by series; only for Unordered
}

// OnePage is the plan that does not divide a range.
var OnePage = PagePlan{End: metric.TimestampMax}

// Order is the order of pages. All orders have the samples of one series by time, and all but ByMicrosecond divide a
// series only between milliseconds, which no record spans.
type Order uint8

// The orders.
const (
	AnyOrder      Order = iota // whatever costs least
	BySeries                   // by key, also within a page
	ByMillisecond              // and by key where a millisecond exceeds a page
	ByMicrosecond              // likewise, for readers of only finite values
)
