// Package openmetrics writes samples in the OpenMetrics text format, for promtool tsdb create-blocks-from. It declares
// no types, so that promtool stores all labels as they are.
package openmetrics

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"
)

// End is the last line. Readers reject a file without it.
const End = "# EOF\n"

var escaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

func quote(text string) string { return `"` + escaper.Replace(text) + `"` }

// Series returns the name and labels with which the lines of a series begin. It reports whether names had to be quoted,
// which only Prometheus 3 reads.
func Series(labels map[string]string) (_ string, quoted bool) {
	var parts []string
	name := labels[model.MetricNameLabel]
	if !model.LegacyValidation.IsValidMetricName(name) {
		parts = append(parts, quote(name))
		name = ""
		quoted = true
	}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		switch {
		case key == model.MetricNameLabel:
		case model.LegacyValidation.IsValidLabelName(key):
			parts = append(parts, key+"="+quote(labels[key]))
		default:
			parts = append(parts, quote(key)+"="+quote(labels[key]))
			quoted = true
		}
	}
	if len(parts) == 0 {
		return name, false
	}
	return name + "{" + strings.Join(parts, ",") + "}", quoted
}

// AppendSample appends the line of a sample. value is a number as Prometheus' API writes it.
func AppendSample(b []byte, series, value string, millis int64) []byte {
	b = append(append(b, series...), ' ')
	b = append(append(b, value...), ' ')
	seconds := float64(millis) / 1000
	if int64(seconds*1000) != millis { // Prometheus truncates this product, and would lose a millisecond.
		seconds = math.Nextafter(seconds, 2*seconds)
	}
	return append(strconv.AppendFloat(b, seconds, 'f', -1, 64), '\n')
}
