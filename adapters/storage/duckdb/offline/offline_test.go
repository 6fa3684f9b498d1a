package offline_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/offline"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	memoryBytes = 128 << 20
	hour        = 3_600_000_000
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func options(directory, cluster string) duckdb.Options {
	return duckdb.Options{
		Directory: directory, Cluster: cluster, MemoryBytesMax: memoryBytes, Threads: 1, CacheBytesMax: -1,
	}
}

// opened calls use with the open shard 0 of a data directory.
func opened(t *testing.T, directory, cluster string, use func(*duckdb.Store, outbound.AppliedState)) {
	t.Helper()
	store, err := duckdb.New(options(directory, cluster))
	must(t, err)
	state, err := store.Open(t.Context(), 0)
	must(t, err)
	use(store, state)
	must(t, store.Close())
}

// written returns the data directory of a node of cluster "old". Its shard 0 has 3 samples of 4 series each, of which
// one has expired, and one was deleted. Two series have ended. Its policy has epoch 9.
func written(t *testing.T) string {
	t.Helper()
	directory := t.TempDir()
	opened(t, directory, "old", func(s *duckdb.Store, _ outbound.AppliedState) {
		c := outbound.Columns{}
		for i := range 4 {
			c.Keys = append(c.Keys, fmt.Sprintf(`cpu{host="%d"}`, i))
			for _, at := range []int64{hour, 5 * hour, 5 * hour} {
				c.Series = append(c.Series, uint32(i))
				c.Timestamps, c.Values = append(c.Timestamps, at), append(c.Values, float64(len(c.Values)))
			}
		}
		must(t, s.Append(t.Context(), 0, c))
		must(t, s.Retain(t.Context(), 0, metric.Cutoffs{Epoch: 9, Default: 2 * hour}))
		_, err := s.EndSeries(t.Context(), 0, outbound.Ending{Before: 6 * hour, Limit: 2})
		must(t, err)
		s.Cut(0, outbound.AppliedState{Index: 7, Term: 3, Membership: []byte("replicas"), Machine: []byte("machine")})
		_, err = s.Flush(t.Context(), 0)
		must(t, err)
	})
	return directory
}

// content returns the samples of a shard by series.
func content(ctx context.Context, s *duckdb.Store, id shard.ID) (map[string]string, error) {
	samples := map[string]string{}
	err := s.ReadShard(ctx, id, func(c outbound.Columns) error {
		for i, series := range c.Series {
			samples[c.Keys[series]] += fmt.Sprintf("%d=%v ", c.Timestamps[i]/hour, c.Values[i])
		}
		return nil
	})
	return samples, err
}

var want = map[string]string{
	`cpu{host="0"}`: "5=1 5=2 ", `cpu{host="1"}`: "5=4 5=5 ", `cpu{host="2"}`: "5=7 5=8 ",
	`cpu{host="3"}`: "5=10 5=11 ",
}

func open(t *testing.T) *offline.Files {
	t.Helper()
	files, err := offline.Open(offline.Options{Scratch: t.TempDir(), MemoryBytesMax: memoryBytes, Threads: 1})
	must(t, err)
	t.Cleanup(files.Close)
	return files
}

func TestAShardMovesToANewCluster(t *testing.T) {
	from, to, files := written(t), t.TempDir(), open(t)
	paths, err := offline.Paths(from, 0)
	if err != nil || len(paths) != 1 {
		t.Fatalf("paths %v, %v", paths, err)
	}
	before, err := os.ReadFile(paths[0])
	must(t, err)
	must(t, os.WriteFile(paths[0]+".wal", []byte("a write that was killed"), 0o600))
	found, err := files.Read(t.Context(), paths[0], "old", 0)
	if err != nil || found.Index != 7 || found.Term != 3 || found.Newest != 5*hour || found.Samples == 0 {
		t.Errorf("found %+v, %v", found, err)
	}
	must(t, offline.Place(to, 0, nil, bytes.NewReader(before)))
	kept := func(_ context.Context, state outbound.AppliedState) ([]byte, error) {
		return append([]byte("kept of "), state.Machine...), nil
	}
	must(t, files.ChangeCluster(t.Context(), to, 0, offline.ClusterChange{From: "old", To: "new", Machine: kept}))
	opened(t, to, "new", func(s *duckdb.Store, state outbound.AppliedState) {
		if state.Index != 7 || state.Membership != nil || string(state.Machine) != "kept of machine" {
			t.Errorf("state %+v, want that of the file without its replicas", state)
		}
		if got, err := content(t.Context(), s, 0); err != nil || !maps.Equal(got, want) {
			t.Errorf("content %v, %v; want %v", got, err, want)
		}
		must(t, s.Retain(t.Context(), 0, metric.Cutoffs{Epoch: 2, Default: metric.TimestampMin}))
		old := outbound.Columns{
			Keys: []string{"cpu"}, Series: []uint32{0}, Timestamps: []int64{hour}, Values: []float64{1},
		}
		if err := s.Append(t.Context(), 0, old); err != nil {
			t.Errorf("the first policy of the new cluster does not apply: %v", err)
		}
	})
	if after, err := os.ReadFile(paths[0]); err != nil || !bytes.Equal(before, after) {
		t.Errorf("the source was changed: %v", err)
	}
}

func TestACorruptFileIsFound(t *testing.T) {
	paths, err := offline.Paths(written(t), 0)
	must(t, err)
	text, err := os.ReadFile(paths[0])
	must(t, err)
	const headers = 3 * 4 << 10
	for at := headers + 1000; at < len(text); at += 4 << 10 {
		text[at] ^= 1
	}
	must(t, os.WriteFile(paths[0], text, 0o600))
	if _, err := open(t).Read(t.Context(), paths[0], "old", 0); fault.KindOf(err) != fault.Corrupt {
		t.Errorf("err=%v, want Corrupt", err)
	}
}

func TestSamplesAreRedistributed(t *testing.T) {
	paths, err := offline.Paths(written(t), 0)
	must(t, err)
	file, err := os.Open(paths[0])
	must(t, err)
	defer func() { must(t, file.Close()) }()
	placement, err := shard.NewMap(3, 3)
	must(t, err)
	to := t.TempDir()
	d, err := offline.NewDistributor(t.Context(), options(to, "new"), placement, "old", filepath.Join(to, "scratch"))
	must(t, err)
	must(t, d.Add(t.Context(), 0, nil, file))
	must(t, d.Finish(t.Context()))
	must(t, d.Close())

	store, err := duckdb.New(options(to, "new"))
	must(t, err)
	all, used, ended := map[string]string{}, 0, 0
	for _, id := range placement.All() {
		if state, err := store.Open(t.Context(), id); err != nil || state.Index < 2 {
			t.Fatalf("shard %v at %d, %v; want a position behind the first entry", id, state.Index, err)
		}
		part, err := content(t.Context(), store, id)
		must(t, err)
		for key := range part {
			series, err := metric.ParseSeriesKey(key)
			must(t, err)
			if placement.Of(series) != id {
				t.Errorf("%s is in shard %v", key, id)
			}
		}
		used += min(len(part), 1)
		ended += store.CountSeries(id).Ended
		maps.Copy(all, part)
	}
	must(t, store.Close())
	if !maps.Equal(all, want) || used < 2 || ended < 2 {
		t.Errorf("%d shards have %v, of which %d have ended; want %v", used, all, ended, want)
	}
}

func TestTornFileIsReadAsOfItsLastCheckpoint(t *testing.T) {
	paths, err := offline.Paths(written(t), 0)
	must(t, err)
	whole, err := os.ReadFile(paths[0])
	must(t, err)
	must(t, folder.SaveUndo(paths[0], []int64{0}))
	torn := bytes.Clone(whole)
	torn[3*4096]++ // the checksum of block 0
	must(t, os.WriteFile(paths[0], torn, 0o600))
	must(t, folder.SaveUndo(paths[0], []int64{0})) // a retry
	files := open(t)
	_, err = files.Read(t.Context(), paths[0], "old", 0)
	must(t, err)
	_, r, err := files.OpenFile(t.Context(), paths[0])
	must(t, err)
	got, err := io.ReadAll(r)
	must(t, err)
	must(t, r.Close())
	if left, _ := os.ReadFile(paths[0]); !bytes.Equal(got, whole) || !bytes.Equal(left, torn) {
		t.Error("want the whole content, and an unchanged source")
	}
}
