package archive

import (
	"context"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// loadBytesDefault is the size from which a shard's batch is sent, at sampleBytes for each sample.
	loadBytesDefault, sampleBytes = 512 << 10, 20
	// loadValuesMax ends a batch, but for the rest of an event: no flush may separate an ID from its number.
	loadValuesMax = metric.BatchSamplesMax - metric.EventIDBytesMax
	// loadTriesMax bounds the tries of a batch, so that an election does not restart a large day.
	loadTriesMax = 10
	// loadMax bounds one try, which may wait for a flush.
	loadMax = time.Minute
)

// Loader returns archived samples to the shards.
type Loader interface {
	// Load stores samples in a shard whose boundary is at, and raises its Load by one. It returns once that is durable
	// on a quorum and applied. Repeating it is harmless.
	Load(ctx context.Context, id shard.ID, at archive.Boundary, columns outbound.Columns) error
}

// loadBatch is what a shard gets next.
type loadBatch struct {
	outbound.Columns
	at    archive.Boundary
	bytes int
}

func (b *loadBatch) add(key string, times []int64, values []float64) {
	if n := len(b.Keys); n == 0 || b.Keys[n-1] != key {
		b.Keys = append(b.Keys, strings.Clone(key))
		b.bytes += len(key)
	}
	for range times {
		b.Series = append(b.Series, uint32(len(b.Keys)-1))
	}
	b.Timestamps = append(b.Timestamps, times...)
	b.Values = append(b.Values, values...)
	b.bytes += sampleBytes * len(times)
}

// loadDay copies the version of the last dropped day into the shards, in the state's epoch.
func (a *Archiver) loadDay(ctx context.Context, s archive.State, v archive.Version) error {
	at := s.Boundary()
	at.Load = 1
	if err := a.Shards.Bound(ctx, at); err != nil {
		return err
	}
	placement := a.Cluster.State().Blueprint().Shards
	batches := make([]loadBatch, placement.Count())
	for i := range batches {
		batches[i].at = at
	}
	visit := func(series metric.Series, times []int64, values []float64) error {
		id := placement.Of(series)
		for b := &batches[id]; len(times) > 0; {
			// A series stays in one batch if it fits, so that no flush cuts its chunks.
			full := b.bytes >= a.loadBytes && b.Keys[len(b.Keys)-1] != series.Key()
			if full || (len(b.Values) >= loadValuesMax && !metric.IsEventIDPart(b.Values[len(b.Values)-1])) {
				if err := a.send(ctx, id, b); err != nil {
					return err
				}
			}
			n := min(len(times), max(1, loadValuesMax-len(b.Values)))
			b.add(series.Key(), times[:n], values[:n])
			times, values = times[n:], values[n:]
		}
		return nil
	}
	if err := a.Files.ReadDay(ctx, s.URL, v, s.View().Hidden, visit); err != nil {
		return err
	}
	for _, id := range placement.All() {
		if err := a.send(ctx, id, &batches[id]); err != nil {
			return err
		}
	}
	return nil
}

// send empties a batch into its shard.
func (a *Archiver) send(ctx context.Context, id shard.ID, b *loadBatch) error {
	for tries := 1; len(b.Values) > 0; tries++ {
		try, cancel := context.WithTimeout(ctx, loadMax)
		err := a.Loader.Load(try, id, b.at, b.Columns)
		cancel()
		switch {
		case err == nil:
			*b = loadBatch{at: b.at}
			b.at.Load++
		case hasCode(err, archive.ErrClosed.Code()) || a.state().Epoch != b.at.Epoch:
			return archive.ErrChanged
		case tries == loadTriesMax || !fault.IsTransient(err):
			return err
		default:
			select {
			case <-ctx.Done():
				return err
			case <-a.Timer.After(retryWait):
			}
		}
	}
	return nil
}
