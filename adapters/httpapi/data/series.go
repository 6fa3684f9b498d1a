package data

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// listings maps the list parameter of GET /series to the kind of listing. The parameter also names the field of the
// response.
var listings = map[string]metric.ListingKind{
	"series":     metric.ListSeries,
	"metrics":    metric.ListMetrics,
	"tag_keys":   metric.ListTagKeys,
	"tag_values": metric.ListTagValues,
}

// getSeries lists series, metrics, tag keys or tag values.
func (a *API) getSeries(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := a.timedParams(r,
		"metric", "list", "key", params.TagPrefix, "from", "limit", "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	list := "series"
	if text, given := p.Get("list"); given {
		list = text
	}
	var req inbound.ListRequest
	if req.Listing, err = listing(p, list); err != nil {
		return err
	}
	req.Suspects = p.Suspects()
	if req.Requirement, err = p.Requirement(); err != nil {
		return err
	}
	ctx, end, err := a.ports.Reads.Begin(x, r, p, req.Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	listed, err := a.ports.Queries.ListSeries(ctx, req)
	if err != nil {
		return err
	}
	return x.StreamJSON(ctx, r, response.ShortBytes, func(t *response.Encoder) { writeListed(t, list, listed) })
}

func listing(p params.Params, list string) (metric.Listing, error) {
	kind, known := listings[list]
	if !known {
		return metric.Listing{}, fault.Field("list", "is unknown", "series, metrics, tag_keys or tag_values")
	}
	spec := metric.ListingSpec{Kind: kind}
	spec.Key, _ = p.Get("key")
	if (kind == metric.ListTagValues) != (spec.Key != "") {
		return metric.Listing{}, fault.Field("key", "does not go with list",
			"a tag key with list=tag_values, and only there")
	}
	times, err := p.TimeRange()
	if err != nil {
		return metric.Listing{}, err
	}
	if times.From() > metric.TimestampMin {
		spec.Since = times.From()
	}
	if text, given := p.Get("metric"); given {
		if spec.Metric, err = params.ParseMetric(text); err != nil {
			return metric.Listing{}, err
		}
	}
	if spec.Matchers, err = p.Matchers(); err != nil {
		return metric.Listing{}, err
	}
	if spec.Limit, err = p.PositiveInt("limit", metric.ListingMax); err != nil {
		return metric.Listing{}, err
	}
	return metric.NewListing(spec)
}

// writeListed appends {"<list>":[…],"truncated":…}, series as objects, everything else as strings.
func writeListed(t *response.Encoder, list string, listed inbound.Listed) {
	t.Buf = append(append(append(t.Buf, `{"`...), list...), `":[`...)
	for i, item := range listed.Items {
		if i > 0 {
			t.Buf = append(t.Buf, ',')
		}
		if listings[list] == metric.ListSeries {
			writeSeries(t, item)
		} else {
			t.Buf = response.AppendText(t.Buf, item)
		}
		if !t.FlushIfFull() {
			return
		}
	}
	t.Buf = append(t.Buf, `],"truncated":`...)
	t.Buf = append(strconv.AppendBool(t.Buf, listed.Truncated), '}')
}

func writeSeries(t *response.Encoder, key string) {
	series, err := metric.ParseSeriesKey(key)
	if err != nil {
		t.Err = fmt.Errorf("list series: %w",
			fault.Wrap(err, fault.Internal, "internal", "a listed series has no canonical key"))
		return
	}
	t.Buf = append(t.Buf, `{"metric_name":`...)
	t.Buf = response.AppendText(t.Buf, series.Name().String())
	t.Buf = append(t.Buf, `,"tags":`...)
	t.Buf = appendTags(t.Buf, series.Tags().All())
	t.Buf = append(t.Buf, '}')
}
