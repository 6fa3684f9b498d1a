package httpapi

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// listings maps the list parameter of GET /series, which also names the member of the answer, to what it lists.
var listings = map[string]metric.ListingKind{
	"series":     metric.ListSeries,
	"metrics":    metric.ListMetrics,
	"tag_keys":   metric.ListTagKeys,
	"tag_values": metric.ListTagValues,
}

// getSeries lists series, metrics, tag keys or tag values.
func (s *Server) getSeries(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := params.Parse(r, "metric", "list", "key", params.TagPrefix, "limit", "level", "freshness", "timeout")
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
	if req.Requirement, err = p.Requirement(); err != nil {
		return err
	}
	ctx, end, err := s.reading(x, r, p, req.Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	listed, err := s.ports.Queries.ListSeries(ctx, req)
	if err != nil {
		return err
	}
	return x.SendMade(ctx, r, response.ShortBytes, func(t *response.Text) { writeListed(t, list, listed) })
}

func listing(p params.Params, list string) (metric.Listing, error) {
	kind, known := listings[list]
	if !known {
		return metric.Listing{}, fault.Field("list", "is unknown", "series, metrics, tag_keys or tag_values")
	}
	spec := metric.ListingSpec{Kind: kind}
	spec.Key, _ = p.Get("key")
	if (kind == metric.ListTagValues) != (spec.Key != "") {
		return metric.Listing{}, fault.Field("key", "does not go with list", "a tag key with list=tag_values, and only there")
	}
	var err error
	if text, given := p.Get("metric"); given {
		if spec.Metric, err = params.MetricOf(text); err != nil {
			return metric.Listing{}, err
		}
	}
	if spec.Matchers, err = p.Matchers(); err != nil {
		return metric.Listing{}, err
	}
	if spec.Limit, err = p.Whole("limit", metric.ListingMax); err != nil {
		return metric.Listing{}, err
	}
	return metric.NewListing(spec)
}

// writeListed appends {"<list>":[…],"truncated":…}, series as objects, everything else as strings.
func writeListed(t *response.Text, list string, listed inbound.Listed) {
	t.Text = append(append(append(t.Text, `{"`...), list...), `":[`...)
	for i, item := range listed.Items {
		if i > 0 {
			t.Text = append(t.Text, ',')
		}
		if listings[list] == metric.ListSeries {
			writeSeries(t, item)
		} else {
			t.Text = response.AppendText(t.Text, item)
		}
		if !t.GoOn() {
			return
		}
	}
	t.Text = append(t.Text, `],"truncated":`...)
	t.Text = append(strconv.AppendBool(t.Text, listed.Truncated), '}')
}

func writeSeries(t *response.Text, key string) {
	series, err := metric.ParseSeriesKey(key)
	if err != nil {
		t.Err = fmt.Errorf("list series: %w", fault.Wrap(err, fault.Internal, "internal", "a listed series has no canonical key"))
		return
	}
	t.Text = append(t.Text, `{"metric_name":`...)
	t.Text = response.AppendText(t.Text, series.Name().String())
	t.Text = append(t.Text, `,"tags":`...)
	t.Text = appendTags(t.Text, series.Tags().All())
	t.Text = append(t.Text, '}')
}
