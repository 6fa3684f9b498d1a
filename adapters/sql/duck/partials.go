package duck

import (
	"fmt"
	"slices"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pushdown"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// pushDown has the nodes compute the partials of a SELECT and makes it read these, unless they exceed a limit.
func (ts *tableSet) pushDown(p *pushdown.Partials, t *table) error {
	selected := p.Selected()
	var series []wire.Series
	for _, p.Request.Select = range selected.Reads(t.samples.Metric) {
		response, err := ts.link.do(wire.Request{Aggregate: &p.Request, BytesMax: ts.link.heldBytesLeft.Load()})
		if err == nil && response.Declined == wire.NoLocalDays && p.Request.DaysIn != "" {
			p.Request.DaysIn = ""
			return ts.pushDown(p, t)
		}
		if err != nil || response.Declined != "" {
			t.obstacle = "the partials exceed a limit: " + response.Declined
			return err
		}
		ts.link.hold(response.Series)
		series = append(series, response.Series...)
	}
	partials := heldTable(partialColumns(t.columns, p), series)
	function, err := ts.register("partials", partials)
	if err != nil {
		return err
	}
	if p.Request.DaysIn == "" {
		aligned, err := ts.alignedInZones(function, p.Request.Window, p.Zones)
		if !aligned {
			t.obstacle = "a time zone had an unusual offset"
			return err
		}
	}
	t.partials, t.merged = partials, p
	ts.steps = append(ts.steps, partialsStep(&p.Request, selected.Describe(t.samples.Metric), partials.rows))
	return p.Rewrite(ts.stmt, function+"()")
}

// partialColumns returns the columns of the table of partials.
func partialColumns(ofMetric []column, p *pushdown.Partials) []column {
	columns := slices.DeleteFunc(slices.Clone(ofMetric), func(c column) bool {
		return c == idColumn || (c.tag != "" && !slices.Contains(p.Request.GroupBy, c.tag))
	})
	for i, m := range p.Request.Measures {
		c := column{name: pushdown.MeasurePrefix + string(m), kind: mapping.TypeDouble, measure: i + 1}
		if m == wire.FirstTime || m == wire.LastTime {
			c.kind = mapping.TypeTimestamp
		}
		columns = append(columns, c)
	}
	return columns
}

// alignedInZones reports whether each window that has partials is also a window in the local time of each zone. The
// zones' current offsets suggest so, but some historical offsets were unusual or changed at unusual times.
func (ts *tableSet) alignedInZones(partials string, window int64, zones []string) (bool, error) {
	for _, zone := range zones {
		misaligned, _, err := ts.db.query(fmt.Sprintf(`SELECT count(*)::VARCHAR
			FROM (SELECT DISTINCT time_bucket(to_microseconds(%[1]d), time) AS start FROM %[2]s())
			WHERE epoch_us(local_time(start, %[3]s)) %% %[1]d <> 0
			OR local_time(start + to_microseconds(%[1]d - 1), %[3]s)
				<> local_time(start, %[3]s) + to_microseconds(%[1]d - 1)`,
			window, partials, tree.QuoteString(zone)))
		if err != nil || misaligned != "0" {
			return false, err
		}
	}
	return true, nil
}
