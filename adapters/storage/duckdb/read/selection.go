package read

import (
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// selection is the part of one file that a statement reads.
type selection struct {
	source
	ids     []catalog.SeriesID // of the selected series, ascending; at least one
	spans   metric.Intervals   // ascending and disjoint; at least one
	metrics metrics            // of the series, if they are of several
	cached  []*chunkBlock      // those of olderWindows; nil if the cache lacks some or was not searched
	isBatch bool               // of a scan, see batch.go
	reuse   *reuse             // of a pushdown; nil if it neither reuses nor records
}

// metrics are those whose series a selection has. The zero value means that of its view.
type metrics struct {
	ids []catalog.MetricID // ascending
	all bool               // the selection has every series of each
}

// filtering is how a statement selects series. It is the same for all of its files, which keeps the number of distinct
// SQL strings, and thus of prepared statements, small.
type filtering uint8

const (
	filterNone  filtering = iota // every series of the metric
	filterOne                    // one series per file
	filterFew                    // a short list, which DuckDB checks before it reads the other columns
	filterList                   // a long list, which DuckDB joins with the rows that it has read
	filterRange                  // all series from the first to the last
)

// fewMax bounds the metrics of a selection, and the lists with which each row is compared.
const fewMax = 64

// all reports whether the selection has every series of the metric, except perhaps evicted ones.
func (p *selection) all() bool {
	if len(p.metrics.ids) > 0 {
		return p.metrics.all
	}
	return p.query.Matchers().IsZero() && len(p.ids) == len(p.view.OfMetric())
}

// batchListMax replaces fewMax for the series of a batch, whose rows are chunks and cost more to read than rollups.
const batchListMax = 256

// areNeighbours reports whether the selection has most series of its metric from its first to its last.
func (p *selection) areNeighbours() bool {
	all := p.view.OfMetric()
	first, _ := slices.BinarySearch(all, p.ids[0])
	last, _ := slices.BinarySearch(all, p.ids[len(p.ids)-1])
	return 4*len(p.ids) >= 3*(last-first+1)
}

func chooseSeriesFilter(selections []selection) filtering {
	one, few, all := true, true, true
	for i := range selections {
		p := &selections[i]
		one = one && len(p.ids) == 1
		few = few && len(p.ids) <= fewMax
		all = all && p.all()
	}
	switch {
	case one:
		return filterOne
	case all:
		return filterNone
	case selections[0].isBatch && selections[0].areNeighbours():
		return filterRange
	case few, selections[0].isBatch && len(selections[0].ids) <= batchListMax:
		return filterFew
	}
	return filterList
}

// parameters collects the values of a statement.
type parameters []any

// bind adds a value and returns its placeholder.
func (a *parameters) bind(value any) string {
	*a = append(*a, value)
	return "$" + strconv.Itoa(len(*a))
}

// table is a table that statements read.
type table struct {
	name   string
	perDay int64 // rows of a series; 0 for any number
}

var (
	samplesTable = table{} // see shardfile.Form
	hoursTable   = table{name: "hours", perDay: 24}
	minutesTable = table{name: "minutes", perDay: 24 * 60}
)

// rowsMax bounds the rows of a table in the selections' windows.
func rowsMax(t table, selections []selection) (n int64) {
	for i := range selections {
		p := &selections[i]
		for _, w := range p.windows() {
			rows := p.extent.RowsIn(w)
			if t.perDay > 0 {
				rows = min(rows, t.perDay*w.Days*int64(len(p.ids)))
			}
			n += rows
		}
	}
	return n
}

// where returns the condition for the rows of the series of p up to the view's durable generation.
func (a *parameters) where(p *selection, f filtering) string {
	text := "metric_id = "
	if n := len(p.metrics.ids); n > 1 {
		text = "metric_id >= " + a.bind(int64(p.metrics.ids[0])) + " AND metric_id <= " +
			a.bind(int64(p.metrics.ids[n-1]))
		if f == filterNone {
			text += " AND " + isListed("metric_id", list(a, p.metrics.ids))
		}
	} else {
		text += a.bind(int64(p.metric))
	}
	text += " AND gen <= " + a.bind(int64(p.durable))
	// The rows of evicted series that are not selected may be nearly all.
	// DuckDB skips blocks only by the range of the series, not by their list.
	if (f != filterNone && f != filterOne) || !p.view.HasAllSince(p.spans[0].From) {
		text += " AND series_id BETWEEN " + a.bind(int64(p.ids[0])) + " AND " + a.bind(int64(p.ids[len(p.ids)-1]))
	}
	switch f {
	case filterOne:
		text += " AND series_id = " + a.bind(int64(p.ids[0]))
	case filterFew:
		text += " AND " + isListed("series_id", list(a, p.ids))
	case filterList:
		if groups, shift := groupsOf(p.ids); groups != nil {
			text += " AND " + isListed("series_id >> "+a.bind(shift), list(a, groups))
		}
		text += " AND series_id IN (" + a.listed(p.ids) + ")"
	case filterNone, filterRange:
	}
	return text
}

// isListed returns the condition that a list has a value. DuckDB checks it before it reads the other columns, unlike IN
// and list_contains.
func isListed(value, values string) string { return "list_position(" + values + ", " + value + ") > 0" }

// groupsOf returns at most fewMax distinct values of id >> shift that cover the ascending ids. With them DuckDB skips
// the series between a few hosts, however many each host has. They are nil unless they skip half of the range.
func groupsOf(ids []catalog.SeriesID) (groups []catalog.SeriesID, shift int64) {
	for groups = slices.Clone(ids); len(groups) > fewMax; shift++ {
		for i := range groups {
			groups[i] >>= 1
		}
		groups = slices.Compact(groups)
	}
	if 2*len(groups) > int(groups[len(groups)-1]-groups[0]) {
		return nil, 0
	}
	return groups, shift
}

// listed returns a subquery that selects ids.
func (a *parameters) listed(ids []catalog.SeriesID) string {
	return "SELECT unnest(" + list(a, ids) + ") AS id"
}

// list binds ids and returns an expression for them.
func list[T catalog.SeriesID | catalog.MetricID](a *parameters, ids []T) string {
	numbers := make([]int64, len(ids))
	for i, id := range ids {
		numbers[i] = int64(id)
	}
	return a.bind(numbers) + "::BIGINT[]"
}

// union joins the parts of a statement.
func union(members []string) string { return strings.Join(members, " UNION ALL ") }

// withSeries returns the selection with these of its series.
func (p *selection) withSeries(ids []catalog.SeriesID) selection {
	some := *p
	some.ids = ids
	return some
}

// inWindow returns the part of the selection that lies in a window.
func (p *selection) inWindow(w shardfile.Window) selection {
	part := *p
	part.spans = p.spans.Intersect(w.Span())
	return part
}
