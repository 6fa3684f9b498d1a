// Package samplestore is an in-memory fake of the raw samples that use cases write and read back.
package samplestore

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// ErrDown is what a Store returns while it is down.
var ErrDown = fault.New(fault.Unavailable, "no_leader", "no leader")

// Store implements inbound.Recorder, with replacing writes, outbound.ShardDeleter, and Samples of inbound.Queries. The
// zero value is empty.
type Store struct {
	inbound.Queries
	Down atomic.Bool
	mu   sync.Mutex
	all  map[string]*series // by key
}

type series struct {
	metric.Series
	samples map[int64]float64
}

// Record implements inbound.Recorder.
func (s *Store) Record(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.Down.Load():
		return inbound.RecordReply{}, ErrDown
	case len(req.Observations) > metric.BatchSamplesMax:
		return inbound.RecordReply{}, metric.ErrTooManySamples
	case s.all == nil:
		s.all = map[string]*series{}
	}
	for _, o := range req.Observations {
		sample := o.At(0)
		key := sample.Series().Key()
		if s.all[key] == nil {
			s.all[key] = &series{sample.Series(), map[int64]float64{}}
		}
		s.all[key].samples[int64(sample.Timestamp())] = sample.Value()
	}
	return inbound.RecordReply{Stored: len(req.Observations)}, nil
}

// Delete implements outbound.ShardDeleter.
func (s *Store) Delete(_ context.Context, req outbound.Deletion) (outbound.Deleted, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, one := range s.all {
		if one.Name() == req.Metric {
			maps.DeleteFunc(one.samples, func(at int64, _ float64) bool {
				return req.Range.Contains(metric.Timestamp(at))
			})
		}
		if len(one.samples) == 0 {
			delete(s.all, key)
		}
	}
	return outbound.Deleted{}, nil
}

// Samples implements inbound.Queries.
func (s *Store) Samples(_ context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Down.Load() {
		return nil, nil, ErrDown
	}
	result := make(rawdata.Result, len(req.Query.Selectors()))
	for i, selector := range req.Query.Selectors() {
		for _, one := range s.all {
			if one.Name() != selector.Metric || !selector.Matchers.Match(one.Tags()) {
				continue
			}
			var times []int64
			var values []float64
			for _, at := range slices.Sorted(maps.Keys(one.samples)) {
				if selector.Range.Contains(metric.Timestamp(at)) {
					times, values = append(times, at), append(values, one.samples[at])
				}
			}
			if len(times) > 0 {
				columns := []rawdata.Column{rawdata.NewColumn(times, values)}
				result[i] = append(result[i], rawdata.Series{Series: one.Series, Columns: columns})
			}
		}
	}
	return result, func() {}, nil
}

// Count returns the number of series of a metric.
func (s *Store) Count(metricName string) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.all {
		if one.Name().String() == metricName {
			n++
		}
	}
	return n
}

// Pages is an inbound.Cursor with one series in each page.
type Pages []rawdata.Series

// OmittedDays implements inbound.Cursor.
func (*Pages) OmittedDays() error { return nil }

// Next implements inbound.Cursor.
func (p *Pages) Next(_ context.Context, use func(*rawdata.Series) error) (more bool, err error) {
	if len(*p) > 0 {
		err = use(&(*p)[0])
		*p = (*p)[1:]
	}
	return len(*p) > 0, err
}
