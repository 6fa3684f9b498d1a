package show

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/guptarohit/asciigraph"
)

// LinesMax is how many lines a chart can have; more cannot be distinguished.
const LinesMax = 6

const (
	chartHeight = 10
	axisColumns = 12 // width of the y-axis labels
	ticks       = 5
)

// Line is a series of evenly spaced values; NaN is a gap.
type Line struct {
	Name   string
	Values []float64
}

var colors = [LinesMax]asciigraph.AnsiColor{
	asciigraph.DodgerBlue, asciigraph.Orange, asciigraph.MediumSeaGreen, asciigraph.Orchid, asciigraph.Gold,
	asciigraph.Tomato,
}

// Chart draws at most LinesMax lines over a time range, columns wide. Times are shown in zone; nil means UTC.
// The caption begins with notes.
func Chart(lines []Line, from, to time.Time, zone *time.Location, columns int, notes ...string) string {
	if zone == nil {
		zone = time.UTC
	}
	data, names := make([][]float64, len(lines)), make([]string, len(lines))
	lowest, highest := math.Inf(1), math.Inf(-1)
	for i, l := range lines {
		data[i], names[i] = interpolate(l.Values), textCell(l.Name)
		for _, v := range l.Values {
			if !math.IsNaN(v) {
				lowest, highest = min(lowest, v), max(highest, v)
			}
		}
	}
	if lowest > highest {
		return ""
	}
	layout := "15:04"
	switch span := to.Sub(from); {
	case span > 7*24*time.Hour:
		layout = "Jan 2"
	case span > 24*time.Hour:
		layout = "Jan 2 15:04"
	}
	return asciigraph.PlotMany(data,
		asciigraph.Height(chartHeight), asciigraph.Width(max(columns-axisColumns, chartHeight)),
		asciigraph.SeriesColors(colors[:len(lines)]...), asciigraph.SeriesLegends(names...),
		asciigraph.YAxisValueFormatter(axisFormat(lowest, highest)),
		asciigraph.Caption(strings.Join(append(slices.Clip(notes), "times in "+zone.String()), "; ")),
		asciigraph.XAxisRange(float64(from.Unix()), float64(to.Unix())), asciigraph.XAxisTickCount(ticks),
		asciigraph.XAxisValueFormatter(func(at float64) string {
			return time.Unix(int64(at), 0).In(zone).Format(layout)
		}))
}

// axisFormat returns the formatter for the y-axis labels: 5.13M, 909.7T, or with enough digits to distinguish them.
func axisFormat(lowest, highest float64) func(float64) string {
	const apart = 20 // digitsShown digits suffice for a range of at least 1/apart of the maximum
	greatest, step := max(-lowest, highest), (highest-lowest)/chartHeight
	switch {
	case highest-lowest >= greatest/apart && greatest >= 1e6 && greatest < 1e18:
		return withSIPrefix
	case highest == lowest || highest-lowest >= greatest/apart || greatest < 1e-3:
		return Number
	}
	digits := max(0, int(math.Ceil(-math.Log10(step))))
	return func(v float64) string { return strconv.FormatFloat(v, 'f', digits, 64) }
}

func withSIPrefix(v float64) string {
	unit := ""
	for _, letter := range []string{"k", "M", "G", "T", "P"} {
		if math.Abs(v) < 1000 {
			break
		}
		v, unit = v/1000, letter
	}
	return Number(v) + unit
}

// interpolate fills gaps of the typical length, which occur when samples are further apart than the windows are wide.
// Longer gaps remain.
func interpolate(values []float64) []float64 {
	var indexes, steps []int
	for i, v := range values {
		if math.IsNaN(v) {
			continue
		}
		if len(indexes) > 0 {
			steps = append(steps, i-indexes[len(indexes)-1])
		}
		indexes = append(indexes, i)
	}
	if len(steps) == 0 {
		return values
	}
	usual := slices.Sorted(slices.Values(steps))[(len(steps)-1)/2]
	filled := slices.Clone(values)
	for k, step := range steps {
		at := indexes[k]
		for i := 1; i < step && 2*step <= 3*usual; i++ {
			filled[at+i] = values[at] + (values[at+step]-values[at])*float64(i)/float64(step)
		}
	}
	return filled
}

// Spark draws a sparkline of at most columns characters; a gap is a space.
func Spark(values []float64, columns int) string {
	const bars = "▁▂▃▄▅▆▇█"
	levels := []rune(bars)
	lowest, highest := math.Inf(1), math.Inf(-1)
	for _, v := range values {
		if !math.IsNaN(v) {
			lowest, highest = min(lowest, v), max(highest, v)
		}
	}
	var b strings.Builder
	for _, v := range resampled(values, columns) {
		switch {
		case math.IsNaN(v):
			b.WriteByte(' ')
		case highest == lowest:
			b.WriteRune(levels[0])
		default:
			b.WriteRune(levels[int((v-lowest)/(highest-lowest)*float64(len(levels)-1)+0.5)])
		}
	}
	return b.String()
}

// resampled returns the averages of at most n equal parts.
func resampled(values []float64, n int) []float64 {
	if len(values) <= n {
		return values
	}
	parts := make([]float64, n)
	for i := range parts {
		sum, count := 0.0, 0
		for _, v := range values[i*len(values)/n : (i+1)*len(values)/n] {
			if !math.IsNaN(v) {
				sum, count = sum+v, count+1
			}
		}
		parts[i] = sum / float64(count) // NaN without values
	}
	return parts
}
