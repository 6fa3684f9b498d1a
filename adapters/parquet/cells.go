package parquet

import (
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// cellsMax bounds groups times windows of a statement, so that DuckDB's hash table fits into scanBytes.
	cellsMax = 1 << 16
	// cellRowsMax bounds the rows of all its executions.
	cellRowsMax = 4 * cellsMax
	cellBytes   = 56
)

// rollupKind is a kind of file that has rollups.
type rollupKind struct {
	statement string
	width     int64 // of the time that a rollup covers
}

var (
	monthlyRollups = rollupKind{selectCells("time"), 24 * hourMicros}
	dailyRollups   = rollupKind{selectCells("first_time"), 24 * hourMicros}
	hourlyRollups  = rollupKind{selectCells("time"), hourMicros}
)

// selectCells merges rollups by group and window. $6 has the window of each slot of time; slots begin at $7 and have
// the width $8.
//
// Neither sum nor fsum of doubles is exact enough. So the whole part of each sum and the next 62 bits are added as
// integers of 128 bits, and only the rest by fsum. The signs decide between 0 and -0, which min and max take as equal.
func selectCells(timeColumn string) string {
	return `WITH selected AS (
			SELECT *, ($6::BIGINT[])[(epoch_us(` + timeColumn + `) - $7) // $8 + 1] AS win` + fromSelected("count > 0") + `
		), checked AS (
			SELECT *, if(abs(sum) < 9e18, sum, 0) AS safe FROM selected WHERE win >= 0
		), split AS (
			SELECT *, (safe - trunc(safe)) * pow(2, 62) AS scaled FROM checked
		)
		SELECT class, win, sum(count)::BIGINT, sum(trunc(safe)::BIGINT), sum(trunc(scaled)::BIGINT),
			fsum((scaled - trunc(scaled)) * pow(2, -62) + sum_error),
			min(min), bool_or(signbit(min))::BIGINT, max(max), bool_and(signbit(max))::BIGINT,
			bool_or(safe <> sum)::BIGINT
		FROM split GROUP BY class, win`
}

// cells is the result of selectCells.
type cells struct {
	list     []cell
	groups   [][]string // of the grouper
	declined bool       // a sum is too large for integers, or there are too many cells
}

type cell struct {
	group, window int32
	partial       aggregate.Partial
}

func (all cells) add(c engine.DataChunk) cells {
	if all.declined || slices.Contains(c.Int64s(10), 1) || len(all.list) > cellRowsMax {
		return cells{declined: true}
	}
	group, window, count := c.Int64s(0), c.Int64s(1), c.Int64s(2)
	whole, fraction, rest := c.Int128s(3), c.Int128s(4), c.Float64s(5)
	least, leastNegative, greatest, greatestNegative := c.Float64s(6), c.Int64s(7), c.Float64s(8), c.Int64s(9)
	for i := range c.Rows() {
		var sum aggregate.Partial
		addInt128(&sum, whole[i], 1)
		addInt128(&sum, fraction[i], 0x1p-62)
		sum.Add(rest[i])
		parts := sum.Parts()
		parts.Count = uint64(count[i])
		parts.Min = math.Copysign(least[i], float64(-leastNegative[i]))
		parts.Max = math.Copysign(greatest[i], float64(-greatestNegative[i]))
		partial, err := aggregate.RestorePartial(parts)
		if err != nil { // A walk names the file.
			return cells{declined: true}
		}
		all.list = append(all.list, cell{group: int32(group[i]), window: int32(window[i]), partial: partial})
	}
	return all
}

// addInt128 adds n times a power of two, in pieces that floats hold exactly.
func addInt128(sum *aggregate.Partial, n engine.Int128, unit float64) {
	sum.Add(float64(n.High) * 0x1p64 * unit)
	sum.Add(float64(n.Low&^math.MaxUint32) * unit)
	sum.Add(float64(n.Low&math.MaxUint32) * unit)
}

func (all cells) mergeInto(b *aggregate.Builder, starts []metric.Timestamp) (err error) {
	handles := make([]aggregate.GroupHandle, max(len(all.groups), 1))
	for _, c := range all.list {
		if handles[c.group] == (aggregate.GroupHandle{}) {
			var tags []string
			if all.groups != nil {
				tags = slices.Clone(all.groups[c.group])
			}
			if handles[c.group], err = b.Group(tags); err != nil {
				return err
			}
		}
		into, err := handles[c.group].Cell(starts[c.window])
		if err != nil {
			return err
		}
		into.Merge(c.partial)
	}
	return nil
}
