// Package aggregatetest lets tests compute an aggregation from tables that they build themselves.
package aggregatetest

import (
	"errors"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

// ErrTooLarge is the error of a table that exceeds the memory.
var ErrTooLarge = errors.New("the table is too large")

// Compute is aggregate.Compute over the tables that read returns.
func Compute(request aggregate.Request, read func(aggregate.Query) (aggregate.Table, error)) (aggregate.Result, error) {
	return aggregate.Compute(request, reader(read))
}

type reader func(aggregate.Query) (aggregate.Table, error)

func (r reader) Read(q aggregate.Query) (aggregate.Table, error) { return r(q) }
func (reader) IsTooLarge(err error) bool                         { return errors.Is(err, ErrTooLarge) }
func (reader) Settle(int64)                                      {}
