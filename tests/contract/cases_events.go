package contract

import (
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// testEvents tests that samples with IDs are replaced only with write.Rewrite.
func testEvents(t env) {
	a := seriesOf(t, `m{h="a"}`)
	event := func(text string, at int64, value float64) (values []sample) {
		id, _ := metric.NewEventID([]byte(text)) // The empty text is no ID.
		for _, one := range append(metric.AppendEventID(nil, id), value) {
			values = append(values, sample{a, at, one})
		}
		return values
	}
	runScript(t, func(step func(operation)) {
		t.Helper()
		write := func(o operation, events ...[]sample) {
			o.samples = slices.Concat(events...)
			step(o)
		}
		adding, replacing := operation{}, operation{replace: true}
		rewriting := operation{replace: true, ties: true, events: true}
		write(adding, event("", 10, 1), event("order-0001", 10, 2), event("", 10, 3), event("b", 20, 4))
		write(replacing, event("", 10, 5), event("", 20, 4))
		write(adding, event("order-0002", 10, 6))
		write(replacing, event("", 10, 7))
		write(rewriting, event("", 20, 4)) // Equal to the newest sample.
		write(rewriting, event("order-0002", 10, 8), event("", 10, 7))
		write(replacing, event("", 10, 9), event("", 20, 1))

		crowd := func(at int64, events int, value float64) (values []sample) {
			for i := range events {
				values = append(values, event(strconv.Itoa(i), at, value)...)
			}
			return values
		}
		write(adding, crowd(30, 400, 1), event("", 40, 1))
		write(rewriting, crowd(30, 383, 2), crowd(40, 300, 2))
		write(rewriting, crowd(30, 300, 3))
		write(rewriting, crowd(40, 400, 4))
	})
}
