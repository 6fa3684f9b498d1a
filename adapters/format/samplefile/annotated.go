package samplefile

import (
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// findAnnotated assigns the columns of an annotated CSV table from InfluxDB 2, which declares the type of each. Fields
// have rows of their own or, after a pivot, columns.
func (c *columns) findAnnotated(l layout, o Options) error {
	at := columnOf(c.names, "_time")
	if at < 0 {
		return fault.Field("--time", "is missing", "the column with the time: one of "+quoteNames(c.names))
	}
	c.times = []int{at}
	if o.Metric == "" {
		c.metric, c.field = columnOf(c.names, "_measurement"), columnOf(c.names, "_field")
	}
	is := func(cells []string, i int, text string) bool { return i < len(cells) && cells[i] == text }
	isText := func(i int) bool {
		return is(l.types, i, "string") || is(l.types, i, "base64Binary") || is(l.types, i, "duration") ||
			i < len(l.types) && strings.HasPrefix(l.types[i], "dateTime")
	}
	add := func(i int, v valueColumn) {
		if isText(i) {
			c.stringColumns = append(c.stringColumns, i)
			return
		}
		v.at, v.isBool, v.numberParser = i, is(l.types, i, "boolean"), &numberParser{name: c.names[i], mark: '.'}
		c.values = append(c.values, v)
	}
	value := columnOf(c.names, "_value")
	if value >= 0 {
		add(value, valueColumn{metric: o.Metric})
	}
	grouped := false // by string columns, so the other strings are fields
	for i := range c.names {
		grouped = grouped || is(l.groups, i, "true") && is(l.types, i, "string")
	}
	for i, name := range c.names {
		part := name == "_measurement" || name == "_field" // part of the metric name, or else a tag
		switch {
		case name == "" || name == "result" || name == "table" || name[0] == '_' && (!part || o.Metric == ""):
		case value >= 0 || part || is(l.groups, i, "true") || isText(i) && !grouped:
			c.tags = append(c.tags, i)
		case o.Metric != "":
			add(i, valueColumn{metric: o.Metric, tags: []metric.Tag{{Key: "_field", Value: name}}})
		case c.metric >= 0:
			add(i, valueColumn{field: name})
		default:
			add(i, valueColumn{metric: name})
		}
	}
	if len(c.values)+len(c.stringColumns) == 0 {
		return fault.Field("--value", "is missing", "the columns with numbers: some of "+quoteNames(c.names))
	}
	return nil
}
