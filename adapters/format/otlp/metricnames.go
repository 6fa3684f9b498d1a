package otlp

import (
	"github.com/prometheus/otlptranslator"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// metricNames keeps up to namesKeptMax names, of up to nameKeptBytesMax with their units: about 2 MiB at most.
const (
	namesKeptMax     = 4096
	nameKeptBytesMax = 160
)

// metricNames translates the names and units of metrics. It keeps the results, since a translation costs as much as
// several data points, and most metrics of a resource have few.
type metricNames struct {
	namer otlptranslator.MetricNamer
	units otlptranslator.UnitNamer
	kept  map[otlptranslator.Metric]metricName
}

type metricName struct{ name, unit string }

func (n *metricNames) configure(namer otlptranslator.MetricNamer) {
	if namer != n.namer {
		*n = metricNames{namer: namer}
	}
}

func (n *metricNames) translate(about otlptranslator.Metric) (metricName, error) {
	if translated, isKept := n.kept[about]; isKept {
		return translated, nil
	}
	size := len(about.Name) + len(about.Unit)
	if size > metric.SeriesKeyBytesMax {
		return metricName{}, errSeriesTooLong
	}
	name, err := n.namer.Build(about)
	if err != nil {
		return metricName{}, fault.Wrap(err, fault.Invalid, "invalid_metric_name", err.Error())
	}
	if name == "" {
		return metricName{}, errNoName
	}
	if _, err := metric.New(name); err != nil { // once, rather than for each data point
		return metricName{}, err
	}
	translated := metricName{name: name, unit: n.units.Build(about.Unit)}
	if n.kept == nil || len(n.kept) == namesKeptMax {
		n.kept = map[otlptranslator.Metric]metricName{}
	}
	if size <= nameKeptBytesMax {
		n.kept[about] = translated
	}
	return translated, nil
}
