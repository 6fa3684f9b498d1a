package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"
)

// presence is what a client knows about something that it may have stored.
type presence int

const (
	absent  presence = iota
	unknown          // a request to store or delete it was not acknowledged
	present
)

// ledger is what clients have been told.
type ledger struct {
	batches   [batchCount]presence
	dashboard presence // stands for the state of the meta group
	backup    presence
	restore   presence
}

// batch is the samples of one write. Batches are six hours apart, so four share a day.
type batch int

const (
	flushedBatch batch = 0  // in the shard's file
	lateBatch    batch = 1  // of the same day, so that it causes a compaction
	deletedBatch batch = 4  // in the shard's file, until a deletion
	tableBatch   batch = 8  // in a table of the Raft log
	largeBatch   batch = 9  // in the WAL of the Raft log, where it spans several blocks
	loggedBatch  batch = 10 // after it
	tailBatch    batch = 11 // the last record of that WAL
	newBatch     batch = 12 // written during a phase
	finalBatch   batch = 16 // written after a fault
	batchCount         = 17

	batchSeconds = 6 * 3600
	seriesCount  = 4
)

// origin is the time of the first sample.
var origin = time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -10)

// sample identifies a sample of the metric m.
type sample struct {
	series int
	second int // since origin
}

func (s sample) batch() batch { return batch(s.second / batchSeconds) }

func (s sample) timestamp() string {
	return origin.Add(time.Duration(s.second) * time.Second).Format(time.RFC3339)
}

// value is random, so that samples do not compress.
func (s sample) value() float64 {
	return rand.New(rand.NewPCG(uint64(s.series), uint64(s.second))).Float64()
}

func (b batch) size() int {
	switch b {
	case largeBatch:
		return 6000
	case flushedBatch:
		return 2000
	default:
		return 200
	}
}

func (b batch) sample(i int) sample {
	return sample{series: i % seriesCount, second: int(b)*batchSeconds + i/seriesCount}
}

// change runs a request that takes an item of r.mu.ledger to the goal.
func (r *rig) change(item *presence, goal presence, request func() error) error {
	set := func(p presence) {
		r.mu.Lock()
		defer r.mu.Unlock()
		*item = p
	}
	set(unknown)
	if err := request(); err != nil {
		return err
	}
	set(goal)
	return nil
}

func (r *rig) ledger() ledger {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.ledger
}

// write returns the step that stores a batch. It uses the native API, which would keep a duplicate.
func write(b batch) step {
	return func(r *rig, ctx context.Context) error {
		samples := make([]string, b.size())
		for i := range samples {
			s := b.sample(i)
			samples[i] = fmt.Sprintf(`{"metric_name":"m","value":%v,"timestamp":%q,"tags":{"s":"%d"}}`,
				s.value(), s.timestamp(), s.series)
		}
		return r.change(&r.mu.ledger.batches[b], present, func() error {
			return r.request(ctx, http.MethodPost, "/metrics", "["+strings.Join(samples, ",")+"]",
				"Idempotency-Key", fmt.Sprint("batch-", b))
		})
	}
}

// remove returns the step that deletes a batch.
func remove(b batch) step {
	path := "/metrics/m?from=" + b.sample(0).timestamp() + "&to=" + b.sample(b.size()).timestamp()
	return func(r *rig, ctx context.Context) error {
		return r.change(&r.mu.ledger.batches[b], absent, func() error {
			return r.request(ctx, http.MethodDelete, path, "")
		})
	}
}

func (r *rig) saveDashboard(ctx context.Context) error {
	return r.change(&r.mu.ledger.dashboard, present, func() error {
		return r.request(ctx, http.MethodPut, "/dashboards/d", `{"charts":[{"title":"m","questions":"metric=m"}]}`)
	})
}

func (r *rig) backUp(ctx context.Context) error {
	return r.change(&r.mu.ledger.backup, present, func() error {
		_, err := r.command(ctx, "backup", "create", r.path(backupFile), "--server", r.first().Client.URL())
		return err
	})
}

func (r *rig) restore(ctx context.Context) error {
	return r.change(&r.mu.ledger.restore, present, func() error {
		_, err := r.command(ctx, "backup", "restore", r.path(backupFile), "--data-dir", r.first().Dir)
		return err
	})
}
