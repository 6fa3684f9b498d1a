package native

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// The body of an import request is a file. If its first rows have a merge.Identity.Copy, these precede it as uvarints,
// and a parameter says how many there are.

// ModeNames has the values of a request's parameter mode.
var ModeNames = []string{
	merge.Append: "append", merge.Union: "union", merge.Restore: "restore", merge.Replace: "replace",
	merge.History: "history",
}

// EncodeRequest returns the body for rows, and the number of copies with which it begins.
func EncodeRequest(rows []merge.InputRow) (body []byte, copies int) {
	var groups [][]*merge.InputRow
	indexes := map[string]int{}
	for i := range rows {
		index, known := indexes[rows[i].Series.Key()]
		if !known {
			index = len(groups)
			indexes[rows[i].Series.Key()] = index
			groups = append(groups, nil)
		}
		groups[index] = append(groups[index], &rows[i])
		if rows[i].Copy > 0 {
			copies = len(rows)
		}
	}
	file := []byte(Magic)
	var run rawdata.Run
	for _, group := range groups {
		slices.SortStableFunc(group, func(a, b *merge.InputRow) int { return cmp.Compare(a.At, b.At) })
		run = rawdata.Run{Series: group[0].Series, Times: run.Times[:0], Values: run.Values[:0]}
		for _, r := range group {
			run.Times, run.Values = metric.AppendEvent(run.Times, run.Values, int64(r.At), r.ID, r.Value)
			if copies > 0 {
				body = binary.AppendUvarint(body, uint64(r.Copy))
			}
		}
		file = Append(file, run)
	}
	return slices.Concat(body, file, []byte(End)), copies
}

// EachInRequest calls visit with the rows of each record of a body. They are valid until it returns.
func EachInRequest(body io.Reader, copies int, visit func(metric.Series, []merge.Row) error) error {
	in := bufio.NewReader(body)
	var numbers []uint32
	for range copies {
		number, err := binary.ReadUvarint(in)
		if err != nil || number > math.MaxUint32 {
			return errDamaged
		}
		numbers = append(numbers, uint32(number))
	}
	var rows []merge.Row
	return Each(in, func(r rawdata.Run) error {
		rows = merge.AppendRows(rows[:0], 0, rawdata.ColumnOf(r.Times, r.Values))
		for i := range rows {
			if len(numbers) > 0 {
				rows[i].Copy = numbers[0]
				numbers = numbers[1:]
			}
			if id := rows[i].ID; !id.IsZero() {
				valid, err := metric.NewEventID([]byte(id.String()))
				if err != nil || valid != id || !metric.IsFinite(rows[i].Value) {
					return errDamaged
				}
			}
		}
		return visit(r.Series, rows)
	})
}
