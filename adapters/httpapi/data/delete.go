package data

import (
	"net/http"
	"net/url"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/deletion"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// deleteMetric deletes a metric's samples: all, or those of some series, in a time range or with an ID.
func (a *API) deleteMetric(x *response.Exchange, r *http.Request, vars map[string]string) error {
	p, err := a.timedParams(r, "from", "to", "id", params.TagPrefix, deletion.DryRun, "timeout")
	if err != nil {
		return err
	}
	if err := deletion.CheckBody(x, r, a.config.Bodies); err != nil {
		return err
	}
	var selector metric.Selector
	if selector.Metric, err = pathMetric(vars["name"]); err != nil {
		return err
	}
	span, err := p.TimeRange()
	if err != nil {
		return err
	}
	for _, name := range []string{"from", "to", "id"} {
		if text, given := p.Get(name); given {
			x.Changes(name, text)
		}
	}
	if selector.Matchers, err = p.Matchers(); err != nil {
		return err
	}
	d := inbound.SeriesDeletion{
		Selectors: []metric.Selector{selector}, Range: span, AllowClusterState: selector.Matchers.IsZero(),
	}
	if text, given := p.Get("id"); given {
		if d.Event, err = metric.NewEventID([]byte(text)); err != nil {
			return err
		}
	}
	preview, err := deletion.Run(x, r, p, a.ports.Deletions, d)
	if preview == nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, preview)
}

// pathMetric decodes a metric name from an encoded path segment.
func pathMetric(encoded string) (metric.Metric, error) {
	text, err := url.PathUnescape(encoded)
	if err != nil {
		return metric.Metric{}, fault.Field("metric_name", "has an invalid escape in the path",
			"%XX with two hexadecimal digits")
	}
	return metric.New(text)
}
