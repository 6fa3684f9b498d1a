package parquet

import (
	"math"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// outlineColumn has the rangefunc.Outline of a piece as a JSON array, or "" if it has none:
//
//	[MILLISECONDS,VALUE,MILLISECONDS,VALUE,…]
//
// Each time counts from the one before it, and the first from midnight. A value is null if it is the piece's minimum.
// Constant series thus share their text. Files of earlier versions lack the column.
const outlineColumn = "outline"

const leastValue = "null"

func (p *piece) setOutline(o rangefunc.Outline) {
	var text []byte
	previous := int64(p.day().Start())
	for i, at := range o.Times {
		text = strconv.AppendInt(append(text, ','), (at-previous)/int64(metric.Millisecond), 10)
		text = append(text, ',')
		if math.Float64bits(o.Values[i]) == math.Float64bits(p.total.Min()) {
			text = append(text, leastValue...)
		} else {
			text = strconv.AppendFloat(text, o.Values[i], 'g', -1, 64)
		}
		previous = at
	}
	p.outline = "[" + string(text[1:]) + "]"
}

// parseOutline returns the outline, or nil if the text is none.
func (p *piece) parseOutline() *rangefunc.Outline {
	if p.outline == "" {
		return nil
	}
	text, day := strings.Trim(p.outline, "[]"), spanOf(p.day())
	n := (strings.Count(text, ",") + 1) / 2
	o := &rangefunc.Outline{Times: make([]int64, n), Values: make([]float64, n), Samples: int(p.total.Count())}
	next := func() (field string) {
		field, text, _ = strings.Cut(text, ",")
		return field
	}
	at := day.From
	for i := range n {
		step, err := strconv.ParseUint(next(), 10, 32)
		at += int64(step) * int64(metric.Millisecond)
		o.Times[i], o.Values[i] = at, p.total.Min()
		if value := next(); value != leastValue && err == nil {
			o.Values[i], err = strconv.ParseFloat(value, 64)
		}
		if err != nil || at > day.To {
			return nil
		}
	}
	if text != "" || !o.IsValid() {
		return nil
	}
	return o
}

// decodeOutlines returns some rows of the outlines of a file.
func decodeOutlines(f *columnFile, within rows) []string {
	if !f.has(outlineColumn) {
		return make([]string, within.len())
	}
	return f.textsOf(outlineColumn, within)
}
