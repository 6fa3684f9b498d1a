package process

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// sendAggregateTable sends the result of a call of aggregate().
func (c *session) sendAggregateTable(
	ctx context.Context, call *wire.AggregateTable, bytesLeft int64,
) (response wire.Trailer, err error) {
	request, zone, err := requestOf(call)
	if err != nil {
		return response, withArgumentNames(fault.From(err))
	}
	response.Layout = wire.Layout{
		HasWindows: !request.Query.Window().IsZero(), GroupBy: request.Query.GroupBy(),
		Aggregations: request.Aggregations,
	}
	if call.OnlyColumns {
		return response, nil
	}
	if err := c.checkFilters(ctx, request.Query); err != nil {
		return response, err
	}
	result, err := c.source.Aggregate(ctx, request)
	if err != nil {
		return response, err
	}
	defer result.Release()
	rows := windowRows{measures: make([][]uint64, len(request.Aggregations)+1)}
	if call.LocalStarts {
		rows.zone = &zone
		rows.measures = append(rows.measures, nil)
	}
	for r := result.Read(); r.NextGroup(); {
		group := rows.group(r)
		bytesLeft -= group.Bytes()
		switch {
		case bytesLeft < 0:
			return response, statement.ErrTooLarge
		case group.Columns[0].Len() == 0:
			continue
		}
		if err := c.send(&group); err != nil {
			return response, err
		}
	}
	response.Warnings = result.Warnings
	if result.Truncated {
		response.Warnings = append(response.Warnings,
			fmt.Sprintf("aggregate() of %s is truncated by its limit of %d", request.Query.Metric(), request.Limit))
	}
	return response, nil
}

// requestOf parses a call as GET /aggregate does.
func requestOf(call *wire.AggregateTable) (aggregate.Request, calendar.Zone, error) {
	p, err := params.ParseTimed(call.Query, call.Now, params.OfAggregate...)
	if err != nil {
		return aggregate.Request{}, p.Zone, err
	}
	names := p.All("metric")
	if len(names) > 1 {
		return aggregate.Request{}, p.Zone, fault.Field("metric", "is given more than once",
			"a call of aggregate() for each metric")
	}
	requests, err := p.AggregateRequests(names)
	if err != nil {
		return aggregate.Request{}, p.Zone, err
	}
	return requests[0].Request, p.Zone, nil
}

// withArgumentNames returns an error of the parser with the names that a statement uses.
func withArgumentNames(e *fault.Error) error {
	e = e.WithFieldNames(params.FieldNames).WithFieldNames(wire.ArgumentNames)
	message := "aggregate(): " + e.Message()
	if e.Code() == "unknown_parameter" { // it lists the known ones
		message += wire.ArgumentHint
	}
	return e.WithKindAndMessage(e.Kind(), message)
}

// windowRows turns the groups of a result into series, reusing the memory of the previous one.
type windowRows struct {
	starts   []int64
	partial  []float64
	measures [][]uint64
	zone     *calendar.Zone // nil without local starts
}

// group returns the rows of the reader's group, as wire.AggregateTable describes them.
func (w *windowRows) group(r *aggregate.ResultReader) wire.Series {
	w.starts, w.partial = w.starts[:0], w.partial[:0]
	for i := range w.measures {
		w.measures[i] = w.measures[i][:0]
	}
	for r.NextWindow() {
		var partial float64
		if r.IsCut() {
			partial = 1
		}
		w.starts = append(w.starts, int64(r.Start))
		w.partial = append(w.partial, partial)
		times := w.measures[len(r.Values):]
		times[0] = append(times[0], uint64(r.End))
		if w.zone != nil {
			local := w.zone.Time(r.Start)
			_, offset := local.Zone()
			times[1] = append(times[1], uint64(local.Add(time.Duration(offset)*time.Second).UnixMicro()))
		}
		for i, v := range r.Values {
			w.measures[i] = append(w.measures[i], bitsOf(v))
		}
	}
	columns := []rawdata.Column{rawdata.NewColumn(w.starts, w.partial)}
	return wire.Series{Tags: flatten(r.Tags), Columns: columns, Measures: w.measures}
}

func bitsOf(v aggregate.Value) uint64 {
	switch {
	case v.Aggregation.IsCount():
		return uint64(v.Number)
	case v.Null:
		return math.Float64bits(math.NaN())
	default:
		return math.Float64bits(v.Number)
	}
}
