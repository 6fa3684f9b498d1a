package month

import (
	"context"
	"math"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/util/annotations"
)

// evaluationMax bounds the evaluation of one query by Prometheus' engine.
const evaluationMax = 30 * time.Minute

// evaluate returns what Prometheus' engine computes from a source. A step of 0 means an instant query.
func evaluate(
	ctx context.Context, source storage.Queryable, expr string, start, end time.Time, step time.Duration,
) (Result, error) {
	engine := promql.NewEngine(promql.EngineOpts{
		MaxSamples: math.MaxInt32, Timeout: evaluationMax, Parser: parser.NewParser(parser.Options{}),
	})
	var query promql.Query
	var err error
	if step == 0 {
		query, err = engine.NewInstantQuery(ctx, source, nil, expr, end)
	} else {
		query, err = engine.NewRangeQuery(ctx, source, nil, expr, start, end, step)
	}
	if err != nil {
		return nil, err
	}
	defer query.Close()
	evaluated, result := query.Exec(ctx), Result{}
	switch value := evaluated.Value.(type) {
	case promql.Vector:
		for _, s := range value {
			result[keyOf(s.Metric.String(), s.T/1000)] = s.F
		}
	case promql.Matrix:
		for _, s := range value {
			name := s.Metric.String()
			for _, p := range s.Floats {
				result[keyOf(name, p.T/1000)] = p.F
			}
		}
	}
	return result, evaluated.Err
}

// source returns the generated series for Prometheus' engine.
func (d *Data) source() storage.Queryable {
	return &storage.MockQueryable{MockQuerier: &storage.MockQuerier{
		SelectMockFunction: func(_ bool, _ *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
			return &seriesSet{left: d.matching(matchers), scrapes: d.scrapes}
		},
	}}
}

// seriesSet is a storage.SeriesSet of generated series.
type seriesSet struct {
	current *series
	left    []*series
	scrapes int
}

func (s *seriesSet) Next() bool {
	if len(s.left) == 0 {
		return false
	}
	s.current, s.left = s.left[0], s.left[1:]
	return true
}

func (s *seriesSet) At() storage.Series {
	current := s.current
	return &storage.SeriesEntry{Lset: current.labels, SampleIteratorFn: func(chunkenc.Iterator) chunkenc.Iterator {
		return &iterator{series: current, values: current.values, scrape: -1, scrapes: s.scrapes}
	}}
}

func (*seriesSet) Err() error                        { return nil }
func (*seriesSet) Warnings() annotations.Annotations { return nil }

// iterator is a chunkenc.Iterator that generates the samples of a series as they are read.
type iterator struct {
	series          *series
	values          values
	scrape, scrapes int
	value           float64
}

func (it *iterator) Next() chunkenc.ValueType {
	it.scrape++
	if it.scrape >= it.scrapes {
		return chunkenc.ValNone
	}
	it.value = it.values.next()
	return chunkenc.ValFloat
}

// millis is a time in milliseconds. With int64, vet would expect Seek to be that of io.Seeker.
type millis = int64

func (it *iterator) Seek(t millis) chunkenc.ValueType {
	for it.scrape < 0 || it.scrape < it.scrapes && it.AtT() < t {
		it.Next()
	}
	if it.scrape >= it.scrapes {
		return chunkenc.ValNone
	}
	return chunkenc.ValFloat
}

func (it *iterator) At() (int64, float64) { return it.AtT(), it.value }
func (it *iterator) AtT() int64           { return it.series.at(it.scrape) }
func (*iterator) AtST() int64             { return 0 }
func (*iterator) Err() error              { return nil }

func (*iterator) AtHistogram(*histogram.Histogram) (int64, *histogram.Histogram) { return 0, nil }

func (*iterator) AtFloatHistogram(*histogram.FloatHistogram) (int64, *histogram.FloatHistogram) {
	return 0, nil
}
