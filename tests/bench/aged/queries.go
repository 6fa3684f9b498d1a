package aged

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/month"
)

// MonthRate is a panel over all of Wide.
func (d *Data) MonthRate() month.Query {
	return month.PromQL(d.source(Wide), "month-rate", "sum(rate("+Wide+"[1h]))",
		d.Boundary.Add(time.Hour-30*day), d.Boundary.Add(-time.Hour), time.Hour)
}

// YearRate is a panel over all of Steady.
func (d *Data) YearRate() month.Query {
	const step = 12 * time.Hour
	return month.PromQL(d.source(Steady), "year-rate", "sum(rate("+Steady+"[12h]))",
		d.begin.Truncate(step).Add(step), d.end, step)
}

// DeltaTotal charts the last hour of the total of Orders.
func (d *Data) DeltaTotal() month.Query {
	return month.PromQL(
		d.source(Orders),
		"hour-delta-total",
		"sum("+Orders+")",
		d.end.Add(-time.Hour),
		d.end,
		time.Minute,
	)
}

// LabelValues is a dashboard variable over the whole history.
func (d *Data) LabelValues() month.Query {
	return month.Query{
		Name: "year-label-values", Method: http.MethodGet,
		Path: fmt.Sprintf("/api/v1/label/namespace/values?match[]=%s&start=%d&end=%d",
			Churn, d.begin.Unix(), d.end.Unix()),
		Parse: func(body string) (month.Result, error) {
			var response struct{ Data []string }
			err := json.Unmarshal([]byte(body), &response)
			got := month.Result{}
			for _, value := range response.Data {
				got[value]++
			}
			return got, err
		},
		Expect: d.ofChurn(func(want month.Result, namespace string, _ *series) { want[namespace] = 1 }),
	}
}

// Daily aggregates all of Churn by namespace and day.
func (d *Data) Daily() month.Query {
	return aggregate("year-by-day", url.Values{"agg": {"count,sum"}, "window": {"1d"}},
		d.ofChurn(func(want month.Result, namespace string, s *series) {
			for i := 0; i < s.count; {
				start := time.UnixMilli(s.at(i)).Truncate(day)
				end := s.from(start.Add(day).UnixMilli())
				want.Add("count", namespace, start.Unix(), float64(end-i))
				sum := 0.0
				for ; i < end; i++ {
					sum += s.value(i)
				}
				want.Add("sum", namespace, start.Unix(), sum)
			}
		}))
}

// LastHour returns queries of Churn and Orders that should not depend on the length of the history.
func (d *Data) LastHour() []month.Query {
	from := d.end.Add(-time.Hour)
	return []month.Query{
		month.PromQL(
			d.source(Churn),
			"hour-rate",
			"sum by (namespace) (rate("+Churn+"[1h]))",
			from,
			d.end,
			time.Minute,
		),
		aggregate("hour-increase", url.Values{"agg": {"increase"}, "from": {from.Format(time.RFC3339)}},
			d.ofChurn(func(want month.Result, namespace string, s *series) {
				want.Add("increase", namespace, 0, s.value(s.count-1)-s.value(max(0, s.from(from.UnixMilli())-1)))
			})),
		{
			Name: "hour-sql", Method: http.MethodPost, Path: "/sql", Parse: month.ParseRows("namespace"),
			Body: fmt.Sprintf("SELECT namespace, count(*) AS count FROM %s WHERE time >= '%s' GROUP BY namespace",
				Churn, from.Format(time.DateTime)),
			Expect: d.ofChurn(func(want month.Result, namespace string, s *series) {
				want.Add("count", namespace, 0, float64(s.count-s.from(from.UnixMilli())))
			}),
		},
		d.DeltaTotal(),
	}
}

type expectation = func(context.Context) (month.Result, error)

// ofChurn expects what add makes of all series of Churn.
func (d *Data) ofChurn(add func(want month.Result, namespace string, s *series)) expectation {
	return func(context.Context) (month.Result, error) {
		want := month.Result{}
		for _, s := range d.series[Churn] {
			add(want, s.labels.Get("namespace"), s)
		}
		return want, nil
	}
}

func aggregate(name string, parameters url.Values, expect expectation) month.Query {
	parameters.Set("metric", Churn)
	parameters.Set("group_by", "namespace")
	return month.Query{
		Name: name, Method: http.MethodGet, Path: "/aggregate?" + parameters.Encode(),
		Parse: month.ParseAggregate("namespace"), Expect: expect,
	}
}
