package query_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// endlessFiles never finish a listing. They are also the timer.
type endlessFiles struct {
	outbound.ArchiveReader
	stalls bool
	began  time.Time
}

func (endlessFiles) After(d time.Duration) <-chan time.Time { return time.After(d) }

func (endlessFiles) ArchiveSeries(ctx context.Context, _ archive.View, _ metric.Listing) ([]string, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (f endlessFiles) Stalled(string) time.Duration {
	if f.stalls {
		return time.Since(f.began)
	}
	return 0
}

func TestTimeoutNamesAStalledStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const url = "s3://bucket"
		f := func(files endlessFiles, view archive.View, timeout, wantTime time.Duration, want string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			files.began = time.Now()
			scanner := query.NewScanner(files, query.NewResultMemory(1<<20, nil), files)
			_, err := outbound.Read(ctx, scanner, reads.InDays(view), reads.List{Listing: metric.Listing{}})
			if took := time.Since(files.began); took != wantTime || !errors.Is(err, query.ErrTimeout) ||
				!strings.Contains(fault.From(err).Message(), want) {
				t.Errorf("%v after %v, want %s after %v", err, took, want, wantTime)
			}
		}
		stalled := endlessFiles{stalls: true}
		f(stalled, archive.View{URL: url}, time.Minute, 59*time.Second, url)
		f(stalled, archive.View{URL: url}, time.Second, 750*time.Millisecond, url)
		f(stalled, archive.View{URL: url, Optional: true}, time.Minute, outbound.StallAfter, url)
		f(endlessFiles{}, archive.View{URL: url, Optional: true}, time.Minute, time.Minute, "QUERY_TIMEOUT")
	})
}

// slowFiles wait for the store, and then compute until they are told to finish.
type slowFiles struct {
	endlessFiles
	store, finish      chan struct{}
	waiting, computing atomic.Int32
}

func (f *slowFiles) ArchiveSeries(ctx context.Context, _ archive.View, _ metric.Listing) ([]string, error) {
	resume := workload.Idle(ctx)
	f.waiting.Add(1)
	<-f.store
	resume()
	defer workload.Idle(workload.Background(ctx))()
	f.computing.Add(1)
	<-f.finish
	return nil, nil
}

func TestScansHoldNoSlotWhileTheyWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := &slowFiles{store: make(chan struct{}), finish: make(chan struct{})}
		scanner := query.NewScanner(files, query.NewResultMemory(1<<20, nil), files)
		for range query.OpenScansMax + 1 {
			go func() { _, _ = scanner.Read(t.Context(), reads.InDays(archive.View{}), reads.List{}) }()
		}
		f := func(what string, count *atomic.Int32, want int32) {
			t.Helper()
			synctest.Wait()
			if got := count.Load(); got != want {
				t.Errorf("%d scans %s, want %d", got, what, want)
			}
		}
		f("wait", &files.waiting, query.OpenScansMax)
		close(files.store)
		f("compute", &files.computing, query.ScansMax)
		close(files.finish)
		f("have computed", &files.computing, query.OpenScansMax+1)
	})
}
