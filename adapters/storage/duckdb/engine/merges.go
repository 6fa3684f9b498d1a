package engine

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
)

// mergesMaxDefault is DuckDB's default of max_vacuum_tasks.
const mergesMaxDefault = 100

// mergeLimits are the limits of the running calls of WithMergesMax.
type mergeLimits struct {
	sync.Mutex
	active []int64
}

// WithMergesMax calls run while a checkpoint merges small or partly deleted row groups at most limit times for each
// table. The setting belongs to the instance, so the lowest limit of concurrent calls applies.
func (c *Conn) WithMergesMax(ctx context.Context, limit int64, run func() error) error {
	if limit >= mergesMaxDefault {
		return run()
	}
	err := c.changeMergeLimits(ctx, func(active []int64) []int64 { return append(active, limit) })
	if err == nil {
		err = run()
	}
	restored := c.changeMergeLimits(ctx, func(active []int64) []int64 {
		i := slices.Index(active, limit)
		return slices.Delete(active, i, i+1)
	})
	if errors.Is(restored, ErrRejected) {
		return err // A failed instance is closed.
	}
	return errors.Join(err, restored)
}

func (c *Conn) changeMergeLimits(ctx context.Context, change func([]int64) []int64) error {
	limits := &c.instance.merges
	limits.Lock()
	defer limits.Unlock()
	limits.active = change(limits.active)
	lowest := slices.Min(append([]int64{mergesMaxDefault}, limits.active...))
	return c.Exec(context.WithoutCancel(ctx), "SET max_vacuum_tasks = "+strconv.FormatInt(lowest, 10))
}
