package lineprotocol

import "slices"

// countSkipped counts the string fields of the current line and keeps the first few of their metric names.
func (d *Decoder) countSkipped() {
	d.skipped.Fields += d.point.stringCount
	for _, key := range d.point.stringKeys {
		if len(d.skipped.Names) == SkippedNamesMax {
			return
		}
		if name := metricName(measurementOf(d.point.prefix), key); !slices.Contains(d.skipped.Names, name) {
			d.skipped.Names = append(d.skipped.Names, name)
		}
	}
}
