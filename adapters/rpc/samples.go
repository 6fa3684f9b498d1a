package rpc

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math"

	"github.com/klauspost/compress/s2"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
)

const (
	// partSamplesMax bounds the samples in one part of a response, which keeps a part at about 1 MiB at most.
	partSamplesMax = 1 << 16
	// partSeriesMax bounds the series in one part.
	partSeriesMax = 1 << 11
)

func (c *Client) samples(ctx context.Context, read *workerpb.Read, q rawdata.Query) (rawdata.Result, error) {
	request := &workerpb.SamplesRequest{
		Read: read, Selectors: encodeSelectors(q.Selectors()...), InlineMax: uint32(q.InlineMax()),
	}
	var rejected error // by this node, as for its memory: the other one is not unreachable
	// The call holds its connection until the last part has arrived.
	receive := func(ctx context.Context, request *workerpb.SamplesRequest) (*rawdata.Result, error) {
		parts, err := c.rpc.Samples(ctx, request)
		if err != nil {
			return nil, err
		}
		defer func() { _ = parts.Close() }() // Receive has returned the call's error.
		response := newSamplesAssembler(q)
		for {
			part, err := parts.Receive()
			if errors.Is(err, io.EOF) {
				return &response.all, nil
			}
			if err != nil {
				return nil, err
			}
			if rejected = response.add(part); rejected != nil {
				return nil, rejected
			}
		}
	}
	response, _, err := call(ctx, c, receive, request)
	if err != nil {
		return nil, cmp.Or(rejected, err)
	}
	return *response, nil
}

// Samples implements workerpb.WorkerHandler.
func (s *Server) Samples(
	ctx context.Context, req *workerpb.SamplesRequest, to workerpb.WorkerSamplesServerStream,
) error {
	ctx, end, err := s.admit(ctx, selectionsOf(req.GetSelectors())...)
	if err != nil {
		return err
	}
	defer end()
	q, invalid := decodeSelectors(req.GetSelectors())
	result, err := serveRead(ctx, s, req.GetRead(), reads.Samples{Query: q.Deferring(int(req.GetInlineMax()))}, invalid)
	if err != nil {
		return err
	}
	return sendSamples(result, to.Send)
}

func encodeSelectors(selectors ...rawdata.Selector) []*workerpb.Selector {
	list := make([]*workerpb.Selector, len(selectors))
	for i, s := range selectors {
		list[i] = &workerpb.Selector{
			Metric: s.Metric.String(), Matchers: encodeMatchers(s.Matchers), From: int64(s.Range.From()),
			To:     int64(s.Range.To()),
			Newest: s.Newest, Keys: s.Keys,
			WindowStart: s.Windows.Start, WindowStep: s.Windows.Step, WindowWidth: s.Windows.Width,
		}
	}
	return list
}

func decodeSelectors(list []*workerpb.Selector) (rawdata.Query, error) {
	selectors := make([]rawdata.Selector, len(list))
	var selections selectionDecoder
	for i, m := range list {
		selectors[i].Newest, selectors[i].Keys = m.GetNewest(), m.GetKeys()
		selectors[i].Windows = rawdata.Windows{
			Start: m.GetWindowStart(), Step: m.GetWindowStep(), Width: m.GetWindowWidth(),
		}
		var err error
		if selectors[i].Metric, err = metric.New(m.GetMetric()); err != nil {
			return rawdata.Query{}, err
		}
		if selectors[i].Matchers, err = selections.decode(m.GetMatchers()); err != nil {
			return rawdata.Query{}, err
		}
		from, to := metric.Timestamp(m.GetFrom()), metric.Timestamp(m.GetTo())
		if selectors[i].Range, err = calendar.NewTimeRange(&from, &to); err != nil {
			return rawdata.Query{}, err
		}
	}
	return rawdata.NewQuery(selectors...)
}

// sendSamples streams a result in parts.
func sendSamples(result rawdata.Result, send func(*workerpb.SamplesResponse) error) error {
	part, samples := &workerpb.SamplesResponse{}, 0
	flush := func() error {
		err := send(part)
		part, samples = &workerpb.SamplesResponse{}, 0
		return err
	}
	for i := range result {
		for k := range result[i] {
			deferred := result[i][k].Deferred
			series := &workerpb.SampleSeries{
				Selector: uint32(i), Key: result[i][k].Series.Key(),
				DeferredSamples: uint64(deferred.Samples), DeferredFirst: deferred.First, DeferredLast: deferred.Last,
			}
			part.Series = append(part.Series, series)
			for _, column := range result[i][k].Columns {
				for first := 0; first < column.Len(); {
					n := min(column.Len()-first, partSamplesMax-samples)
					piece := column.Slice(first, first+n)
					series.Columns = append(series.Columns, encodeColumn(&piece))
					first += n
					samples += n
					if samples < partSamplesMax {
						continue
					}
					if err := flush(); err != nil {
						return err
					}
					series = &workerpb.SampleSeries{Selector: uint32(i)}
					part.Series = append(part.Series, series)
				}
			}
			if len(part.GetSeries()) >= partSeriesMax {
				if err := flush(); err != nil {
					return err
				}
			}
		}
	}
	return flush()
}

func encodeColumn(c *rawdata.Column) *workerpb.SampleColumn {
	m := &workerpb.SampleColumn{First: c.At(0)}
	if step, regular := c.Step(); regular {
		m.Step = step
	} else {
		times, last := make([]int64, c.Len()), c.At(0)
		for i := range times {
			at := c.At(i)
			times[i], last = at-last, at
		}
		m.Times = times
	}
	raw := make([]byte, 0, 8*c.Len())
	for _, v := range c.Values() {
		raw = binary.LittleEndian.AppendUint64(raw, math.Float64bits(v))
	}
	m.Values = s2.EncodeSnappy(nil, raw)
	return m
}

// samplesAssembler reassembles a result from its parts.
type samplesAssembler struct {
	all    rawdata.Result
	budget *rawdata.Budget
	raw    []byte
	last   *rawdata.Series
}

func newSamplesAssembler(q rawdata.Query) *samplesAssembler {
	return &samplesAssembler{all: make(rawdata.Result, len(q.Selectors())), budget: q.Budget()}
}

func (a *samplesAssembler) add(part *workerpb.SamplesResponse) error {
	for _, m := range part.GetSeries() {
		if m.GetKey() != "" {
			series, err := metric.ParseSeriesKey(m.GetKey())
			if err != nil || int(m.GetSelector()) >= len(a.all) {
				return errMessage.WithCause(err)
			}
			first := m.GetDeferredFirst()
			if len(m.GetColumns()) > 0 {
				first = m.GetColumns()[0].GetFirst()
			}
			if err := a.budget.TakeSeries(series, first); err != nil {
				return err
			}
			of := &a.all[m.GetSelector()]
			*of = append(*of, rawdata.Series{Series: series, Deferred: rawdata.Summary{
				Samples: int(min(m.GetDeferredSamples(), aggregate.SamplesMax)), First: m.GetDeferredFirst(),
				Last: m.GetDeferredLast(),
			}})
			a.last = &(*of)[len(*of)-1]
		}
		if a.last == nil {
			return errMessage
		}
		for _, c := range m.GetColumns() {
			column, err := a.column(c)
			if err != nil {
				return err
			}
			a.last.Columns = append(a.last.Columns, column)
		}
	}
	return nil
}

func (a *samplesAssembler) column(m *workerpb.SampleColumn) (rawdata.Column, error) {
	size, err := s2.DecodedLen(m.GetValues())
	n := size / 8
	if err != nil || n == 0 || n > partSamplesMax || size%8 != 0 || len(m.GetTimes()) != 0 && len(m.GetTimes()) != n {
		return rawdata.Column{}, errMessage.WithCause(err)
	}
	if err := a.budget.Take(n); err != nil {
		return rawdata.Column{}, err
	}
	if a.raw, err = s2.Decode(a.raw[:cap(a.raw)], m.GetValues()); err != nil {
		return rawdata.Column{}, errMessage.WithCause(err)
	}
	values := make([]float64, n)
	for i := range values {
		values[i] = math.Float64frombits(binary.LittleEndian.Uint64(a.raw[8*i:]))
	}
	if len(m.GetTimes()) == 0 {
		return rawdata.NewRegularColumn(m.GetFirst(), m.GetStep(), values), nil
	}
	times, at := make([]int64, n), m.GetFirst()
	for i, step := range m.GetTimes() {
		if step < 0 {
			return rawdata.Column{}, errMessage
		}
		at += step
		times[i] = at
	}
	return rawdata.NewColumn(times, values), nil
}
