package process

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// aggregations maps each measure to the aggregation that the nodes compute for it.
var aggregations = map[wire.Measure]aggregate.Aggregation{
	wire.Count: aggregate.Count, wire.Sum: aggregate.Sum, wire.Max: aggregate.Max,
	wire.First: aggregate.First, wire.Last: aggregate.Last, wire.FirstTime: aggregate.First,
	wire.LastTime: aggregate.Last, wire.SumError: aggregate.Sum,
}

// sendPartials sends the partial aggregates that a process requests, or returns the limit that they exceed.
func (c *session) sendPartials(
	ctx context.Context, a *wire.Aggregate, bytesMax int64,
) (declined string, err error) {
	var result aggregate.Result
	query, err := queryOf(a)
	if err == nil {
		result, err = c.source.Aggregate(ctx, query)
	}
	if errors.Is(err, errUnknownZone) {
		return wire.NoLocalDays, nil
	}
	if err != nil {
		return decline(err)
	}
	defer result.Release()
	if a.DaysIn != "" && !hasWholeDates(&result, a.DaysIn) {
		return wire.NoLocalDays, nil
	}
	b := newPartialsBuilder(a, query)
	for r := result.Read(); r.NextGroup(); {
		group := b.group(r)
		bytesMax -= group.Bytes()
		switch {
		case bytesMax < 0:
			return statement.ErrTooLarge.Code(), nil
		case group.Columns[0].Len() == 0: // the only group of a query without samples
			continue
		}
		if err := c.send(&group); err != nil {
			return "", err
		}
	}
	return "", nil
}

// decline returns the limit that an aggregation exceeds, or its error if that must end the statement.
func decline(err error) (limit string, _ error) {
	e := fault.From(err)
	if e.Code() == "native_histograms" { // a scan would find no number either
		return "", err
	}
	switch e.Kind() {
	case fault.NotFound: // the metric was deleted since its columns were read
		return "", nil
	case fault.Unprocessable, fault.Exhausted, fault.Invalid: // a scan needs less memory, and has no such limits
		return e.Code(), nil
	default:
		return "", err
	}
}

func specOf(a *wire.Aggregate) (spec aggregate.QuerySpec, err error) {
	selector, err := selectorOf(a.Select)
	if err != nil {
		return spec, err
	}
	spec = aggregate.QuerySpec{
		Metric: selector.Metric, Matchers: selector.Matchers, Range: selector.Range, GroupBy: a.GroupBy,
	}
	if spec.Window, err = windowOf(a); err == nil && a.Comparison != 0 {
		spec.Where, err = aggregate.NewWhere(a.Comparison, a.Constant)
	}
	return spec, err
}

func windowOf(a *wire.Aggregate) (calendar.Window, error) {
	if a.DaysIn != "" {
		return localDays(a.DaysIn)
	}
	return calendar.WindowOf(a.Window)
}

// queryOf returns the query for partial aggregates. Its first aggregation is the minimum.
func queryOf(a *wire.Aggregate) (query aggregate.Request, err error) {
	spec, err := specOf(a)
	if err != nil {
		return query, err
	}
	query = aggregate.Request{Aggregations: []aggregate.Aggregation{aggregate.Min}}
	for i, m := range a.Measures {
		f, known := aggregations[m]
		if !known || slices.Contains(a.Measures[:i], m) {
			return query, fmt.Errorf("a process requests the unknown or repeated measure %.64q", m)
		}
		if !slices.Contains(query.Aggregations, f) {
			query.Aggregations = append(query.Aggregations, f)
		}
	}
	query.Query, err = aggregate.NewQuery(spec)
	return query, err
}

// partialsBuilder turns the groups of a result into series, reusing the memory of the previous one.
type partialsBuilder struct {
	request *wire.Aggregate
	span    calendar.TimeRange
	places  []int // of the request's measures among the result's aggregations

	times    []int64
	minimums []float64
	measures [][]uint64
}

func newPartialsBuilder(a *wire.Aggregate, query aggregate.Request) *partialsBuilder {
	b := &partialsBuilder{request: a, span: query.Query.Range(), measures: make([][]uint64, len(a.Measures))}
	for _, m := range a.Measures {
		b.places = append(b.places, slices.Index(query.Aggregations, aggregations[m]))
	}
	return b
}

// group returns the rows of the reader's group.
func (b *partialsBuilder) group(r *aggregate.ResultReader) wire.Series {
	b.times, b.minimums = b.times[:0], b.minimums[:0]
	for i := range b.measures {
		b.measures[i] = b.measures[i][:0]
	}
	for r.NextWindow() && !r.Values[0].Null {
		at := int64(min(max(r.Start, b.span.From()), b.span.To()))
		b.times, b.minimums = append(b.times, at), append(b.minimums, r.Values[0].Number)
		for i, m := range b.request.Measures {
			var bits uint64
			switch m {
			case wire.FirstTime:
				bits = uint64(r.Ends().First.At)
			case wire.LastTime:
				bits = uint64(r.Ends().Last.At)
			case wire.SumError:
				bits = math.Float64bits(r.SumError())
			default:
				bits = math.Float64bits(r.Values[b.places[i]].Number)
			}
			b.measures[i] = append(b.measures[i], bits)
		}
	}
	columns := []rawdata.Column{rawdata.NewColumn(b.times, b.minimums)}
	return wire.Series{Tags: flatten(r.Tags), Columns: columns, Measures: b.measures}
}
