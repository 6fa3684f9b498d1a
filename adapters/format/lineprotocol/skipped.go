package lineprotocol

import "slices"

// countSkipped counts the string fields of the current line and keeps the first few of their metric names.
func (d *Decoder) countSkipped() {
	d.skipped.Fields += d.point.stringCount
	for _, key := range d.point.stringKeys {
		if len(d.skipped.Names) == SkippedNamesMax {
			return
		}
		d.skipped.addName(metricName(measurementOf(d.point.prefix), key))
	}
}

func (s *Skipped) addName(name string) {
	if len(s.Names) < SkippedNamesMax && !slices.Contains(s.Names, name) {
		s.Names = append(s.Names, name)
	}
}
