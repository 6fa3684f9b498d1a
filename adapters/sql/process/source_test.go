package process_test

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
)

// source has one metric, cpu, with two series, each of which is a page.
type source struct {
	outbound.TableSource
	scanFailure, aggregateFailure error
	results                       int      // series of 10,000 points that PromQL returns
	warnings                      []string // of PromQL
	warn                          func([]string)

	series []rawdata.Series // in place of the two
}

func (s source) allSeries() []rawdata.Series {
	if s.series != nil {
		return s.series
	}
	return cpuSeries()
}

func cpuSeries() (series []rawdata.Series) {
	for _, host := range []string{"a", "b"} {
		one, err := metric.ParseSeriesKey(`cpu{host="` + host + `"}`)
		if err != nil {
			panic(err)
		}
		series = append(series, rawdata.Series{Series: one, Columns: []rawdata.Column{
			rawdata.NewRegularColumn(0, 1e6, []float64{1, 2, 3}),
			rawdata.NewColumn([]int64{5e6, 7e6, 8e6}, []float64{4, 5, 6}),
		}})
	}
	return series
}

func (source) TagKeys(_ context.Context, name metric.Metric) ([]string, bool, error) {
	return []string{"host"}, name.String() == "cpu", nil
}

func (source) Count(context.Context, rawdata.Selector) (int64, error) { return 12, nil }

func (s source) Scan(rawdata.Selector) outbound.SampleScan {
	return &scan{pages: s.allSeries(), failure: s.scanFailure}
}

// scan fails after its first page, if at all.
type scan struct {
	pages   []rawdata.Series
	failure error
}

func (s *scan) Next(_ context.Context, use func(*rawdata.Series) error) (more bool, err error) {
	if len(s.pages) == 1 && s.failure != nil {
		return false, s.failure
	}
	err = use(&s.pages[0])
	s.pages = s.pages[1:]
	return len(s.pages) > 0, err
}

func (s source) Aggregate(_ context.Context, query aggregate.Request) (none aggregate.Result, err error) {
	if s.aggregateFailure != nil {
		return none, s.aggregateFailure
	}
	return aggregatetest.Compute(query, s.tableOf)
}

func (s source) tableOf(q aggregate.Query) (none aggregate.Table, _ error) {
	b := aggregate.NewBuilder(q)
	for _, series := range s.allSeries() {
		fold, err := b.Fold(series.Series)
		for _, c := range series.Columns {
			for i := c.From(0, int64(q.Range().From())); err == nil && i < c.Len(); i++ {
				err = fold.Add(metric.Timestamp(c.At(i)), c.Values()[i])
			}
		}
		if err != nil {
			return none, err
		}
	}
	return b.Table(), nil
}

func (s source) PromQL(_ context.Context, _ statement.PromQL, use outbound.ResultFunc) ([]string, error) {
	points := rawdata.NewRegularColumn(0, 1e6, make([]float64, 10_000))
	for range s.results {
		if err := use([]metric.Tag{{Key: "job", Value: "node"}}, points); err != nil {
			return nil, err
		}
	}
	return s.warnings, nil
}

func (s source) Warn(warnings []string) {
	if s.warn != nil {
		s.warn(warnings)
	}
}
