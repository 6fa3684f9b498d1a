package duckdb_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// secret is the value of a sample that is deleted. No encoding shortens it.
const secret = 731_906.428_571_903_7

// newShardWithSecret returns a shard whose head has the secret in a series of a metric, which is then deleted.
func newShardWithSecret(t *testing.T, o duckdb.Options, name string) *sealedShard {
	t.Helper()
	s := &sealedShard{T: t, node: newNode(t, o)}
	s.start()
	key := name + `{customer="c1042"}`
	must(t, s.Append(t.Context(), 0, outbound.Columns{
		Keys: []string{key}, Series: []uint32{0}, Timestamps: []int64{1_000_000}, Values: []float64{secret},
	}))
	appendNoise(t, s.Store, "cpu", 0, 50*daySamples)
	s.flush()
	s.deleteFirstDay(name, key)
	return s
}

// deleteFirstDay deletes a day of a series, and flushes.
func (s *sealedShard) deleteFirstDay(name, key string) {
	s.Helper()
	_, err := s.Delete(s.Context(), 0, outbound.Deletion{
		Metric: named(s.T, name).Metric(), Keys: []string{key}, Range: between(s.T, 0, shardfile.DayMicros),
	})
	must(s.T, err)
	s.flush()
}

// deleteSecretAgain stores and deletes the secret.
func (s *sealedShard) deleteSecretAgain() {
	s.Helper()
	const key = `spend{customer="c1043"}`
	must(s.T, s.Append(s.Context(), 0, outbound.Columns{
		Keys: []string{key}, Series: []uint32{0}, Timestamps: []int64{1_000_000}, Values: []float64{secret},
	}))
	s.flush()
	s.deleteFirstDay("spend", key)
}

// newRewrittenShardWithSecret is newShardWithSecret for a head that was rewritten a moment before the deletion.
func newRewrittenShardWithSecret(t *testing.T) *sealedShard {
	t.Helper()
	s := newShardWithSecret(t, duckdb.Options{}, "spend")
	s.erase()
	s.deleteSecretAgain()
	return s
}

// checkSecret compares what CheckErased says, and whether a file of the shard has the secret.
func (s *sealedShard) checkSecret(wantErased bool) {
	s.Helper()
	paths, err := filepath.Glob(shardFile(s.node, 0, "*"))
	must(s.T, err)
	var holders []string
	for _, path := range paths {
		content, err := os.ReadFile(path)
		must(s.T, err)
		if bytes.Contains(content, binary.LittleEndian.AppendUint64(nil, math.Float64bits(secret))) {
			holders = append(holders, filepath.Base(path))
		}
	}
	if isErased, _ := s.CheckErased(); isErased != wantErased || (holders == nil) != wantErased {
		s.Fatalf("CheckErased=%v, and %v have the secret, want it erased: %v", isErased, holders, wantErased)
	}
}

// erase compacts as a user's flush does.
func (s *sealedShard) erase() (steps int) {
	s.Helper()
	end := s.RequestErasure()
	defer end()
	return compactFully(s.T, s.Store, true)
}

func TestRequestedFlushErasesTheHead(t *testing.T) {
	t.Parallel()
	s := newRewrittenShardWithSecret(t)
	s.compact()
	s.checkSecret(false)
	s.RequestErasure()()
	compactFully(t, s.Store, true) // as retention does
	s.checkSecret(false)
	s.restart()
	s.checkSecret(false)

	other := &sealedShard{T: t, node: newNode(t, duckdb.Options{})}
	other.start()
	manifest, _, err := move(t.Context(), s.Store, other.Store, 0)
	must(t, err)
	s.ReleaseSnapshot(0, manifest)
	_, err = other.InstallSnapshot(t.Context(), 0, manifest)
	must(t, err)
	other.checkSecret(false)
	other.erase()
	other.checkSecret(true)

	s.erase()
	s.checkSecret(true)
	s.restart()
	s.checkSecret(true)
	if steps := s.erase(); s.CompactionTotals().Rewrites > 0 {
		t.Errorf("the head was rewritten again, in %d steps", steps)
	}
	s.check(0, 50*daySamples)
}

// TestHeadIsErasedUnasked also checks that frequent deletions do not cost a copy each, and that restarts cannot put the
// erasure off.
func TestHeadIsErasedUnasked(t *testing.T) {
	t.Parallel()
	s := newShardWithSecret(t, duckdb.Options{}, "spend")
	s.compact()
	s.checkSecret(true)
	s.deleteSecretAgain()
	s.compact()
	s.checkSecret(false)
	s.restart()
	s.compact()
	s.checkSecret(true)
	s.check(0, 50*daySamples)
}

func TestSnapshotAfterErasureLacksDeletedSamples(t *testing.T) {
	t.Parallel()
	s := newRewrittenShardWithSecret(t)
	hasSecret := func() bool {
		made, err := s.MakeSnapshot(t.Context(), 0) // It is kept, as one for a new replica is.
		must(t, err)
		data, err := s.OpenSnapshot(t.Context(), 0, made.Manifest)
		must(t, err)
		content, err := io.ReadAll(data)
		must(t, errors.Join(err, data.Close()))
		return bytes.Contains(content, binary.LittleEndian.AppendUint64(nil, math.Float64bits(secret)))
	}
	if !hasSecret() {
		t.Fatal("the secret is gone before the erasure")
	}
	must(t, s.EraseDeleted(t.Context(), 0))
	if hasSecret() {
		t.Error("the snapshot has the secret")
	}
	rewrites := s.CompactionTotals().Rewrites
	if err := s.EraseDeleted(t.Context(), 0); err != nil || s.CompactionTotals().Rewrites != rewrites {
		t.Errorf("without a deletion: %v after %+v, want no rewrite", err, s.CompactionTotals())
	}
}

func TestEndOfStateRewritesNoHead(t *testing.T) {
	t.Parallel()
	s := newShardWithSecret(t, duckdb.Options{}, metric.AlertStateName)
	s.erase()
	if isErased, _ := s.CheckErased(); !isErased || s.CompactionTotals().Rewrites > 0 {
		t.Errorf("CheckErased=%v after %+v, want true without a rewrite", isErased, s.CompactionTotals())
	}
}

func TestErasureOfTheHeadMayUseTheReserve(t *testing.T) {
	t.Parallel()
	disk := &freeSpace{}
	disk.Store(math.MaxInt64)
	s := newShardWithSecret(t, duckdb.Options{Disk: disk}, "spend")
	disk.Store(duckdb.DiskFreeBytesMinDefault / 4)
	s.erase()
	if _, obstacle := s.CheckErased(); obstacle == nil || !strings.Contains(obstacle.Error(), "too full") {
		t.Errorf("the obstacle is %v, want the full disk", obstacle)
	}
	disk.Store(duckdb.DiskFreeBytesMinDefault)
	if err := s.EraseDeleted(t.Context(), 0); fault.KindOf(err) != fault.DiskFull {
		t.Errorf("EraseDeleted=%v, want the full disk: a backup must not use the reserve", err)
	}
	s.erase()
	s.checkSecret(true)
}

func TestErasureBesideOverlappingStatements(t *testing.T) {
	t.Parallel()
	s := newShardWithSecret(t, duckdb.Options{}, "spend")
	ctx, cancel := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	defer readers.Wait()
	defer cancel()
	relieve := make(chan struct{})
	for range 2 {
		readers.Go(func() {
			for ctx.Err() == nil {
				_ = s.HoldHead(ctx, func() { // It lasts until the next one has begun, or is evidently held up.
					select {
					case relieve <- struct{}{}:
					default:
					}
					time.Sleep(20 * time.Millisecond)
					select {
					case <-relieve:
					case <-time.After(time.Second):
					}
				})
			}
		})
	}
	s.erase()
	s.checkSecret(true)
}

func TestBlockedErasureWaitsForTheNextRequest(t *testing.T) {
	t.Parallel()
	s := newRewrittenShardWithSecret(t)
	compactFully(t, s.Store, true)
	end := s.RequestErasure()
	must(t, s.HoldHead(t.Context(), func() { compactFully(t, s.Store, true) }))
	if _, obstacle := s.CheckErased(); obstacle == nil || !strings.Contains(obstacle.Error(), "long query") {
		t.Errorf("the obstacle is %v, want the query", obstacle)
	}
	compactFully(t, s.Store, true)
	s.checkSecret(false)
	end()
	s.erase()
	s.checkSecret(true)
}

func TestUnfinishedCopyIsRemoved(t *testing.T) {
	t.Parallel()
	directory := t.TempDir()
	isKept := map[string]bool{
		"0/2.duckdb.new": false, "0/1.duckdb": true, "0/2.duckdb": true, "0/notes.new": true,
		"0.quarantine-1/2.duckdb.new": true,
	}
	for name := range isKept {
		path := filepath.Join(directory, "shards", name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, nil, 0o600))
	}
	duckdb.RemoveUnfinished(directory)
	for name, want := range isKept {
		if _, err := os.Stat(filepath.Join(directory, "shards", name)); (err == nil) != want {
			t.Errorf("%s: %v, want it kept: %v", name, err, want)
		}
	}
}
