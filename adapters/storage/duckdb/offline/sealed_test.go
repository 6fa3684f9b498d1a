package offline_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/offline"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const sealedDays, daySamples = 3, 2000

// sealedHistory returns the head of a shard with a sealed file for each of sealedDays, and one more day in the head.
func sealedHistory(t *testing.T) (directory, head string) {
	t.Helper()
	o := options(t.TempDir(), "old")
	o.SealBytes = daySamples * 15
	s, err := duckdb.New(o)
	must(t, err)
	_, err = s.Open(t.Context(), 0)
	must(t, err)
	for day := range int64(sealedDays + 1) {
		c := outbound.Columns{Keys: []string{`cpu{host="a"}`, `memory{host="a"}`}}
		for i := range int64(daySamples) {
			at := day*24*hour + i*1e6
			c.Series, c.Timestamps, c.Values = append(c.Series, uint32(i%2)), append(c.Timestamps, at),
				append(c.Values, valueAt(at))
		}
		must(t, s.Append(t.Context(), 0, c))
		s.Cut(0, outbound.AppliedState{Index: uint64(day + 2), Term: 1})
		_, err = s.Flush(t.Context(), 0)
		must(t, err)
	}
	for more := true; more; {
		more, err = s.Compact(t.Context(), 0, true)
		must(t, err)
	}
	must(t, s.Close())
	paths, err := offline.Paths(o.Directory, 0)
	must(t, err)
	return o.Directory, paths[0]
}

func TestSalvageOfSealedFiles(t *testing.T) {
	tier.Slow(t)
	const all = (sealedDays + 1) * daySamples
	replace := func(head, table, column string) {
		must(t, os.Rename(damaged(t, head, table, column), head))
	}
	f := func(name string, want int64, wantLoss shard.Loss, damage func(head string)) {
		t.Run(name, func(t *testing.T) {
			directory, head := sealedHistory(t)
			damage(head)
			files := open(t)
			paths, err := offline.Paths(directory, 0)
			must(t, err)
			if _, err := files.Read(t.Context(), paths[0], "old", 0); err == nil {
				t.Fatal("the damage is not found")
			}
			path, loss, err := files.Salvage(t.Context(), paths[0], "old", 0)
			must(t, err)
			if loss.HeadLost != wantLoss.HeadLost || loss.LogUnusable != wantLoss.LogUnusable ||
				(!loss.HeadLost && loss.Samples() != all-want) {
				t.Errorf("the loss is %+v, want %+v and %d samples", loss, wantLoss, all-want)
			}
			_, err = files.Read(t.Context(), path, "old", 0)
			must(t, err)
			expectPlaced(t, files, path, want)
		})
	}
	headLost := shard.Loss{HeadLost: true, LogUnusable: true}
	f("a sealed file", all-daySamples, shard.Loss{}, func(head string) {
		sealed, err := filepath.Glob(filepath.Join(filepath.Dir(head), "*.sealed"))
		must(t, errors.Join(err, os.Truncate(sealed[0], 1<<16)))
	})
	f("the manifest", all, shard.Loss{}, func(head string) { replace(head, "manifest", "record") })
	f("the keys", all, shard.Loss{LogUnusable: true}, func(head string) { replace(head, "series", "key") })
	f("an overwritten head", all-daySamples, headLost, func(head string) {
		must(t, os.WriteFile(head, make([]byte, 1<<16), 0o600))
	})
	f("a removed head", all-daySamples, headLost, func(head string) {
		must(t, errors.Join(os.Remove(head), os.Remove(filepath.Join(filepath.Dir(head), "CURRENT"))))
	})
}

// expectPlaced checks the values and the number of the samples of a head and its sealed files, in a new directory.
func expectPlaced(t *testing.T, files *offline.Files, path string, want int64) {
	t.Helper()
	sealed, data, err := files.OpenFile(t.Context(), path)
	must(t, err)
	to := t.TempDir()
	must(t, errors.Join(offline.Place(to, 0, sealed, data), data.Close()))
	opened(t, to, "old", func(s *duckdb.Store, _ outbound.AppliedState) {
		var right int64
		must(t, s.ReadShard(t.Context(), 0, func(c outbound.Columns) error {
			for i, at := range c.Timestamps {
				if c.Values[i] == valueAt(at) {
					right++
				}
			}
			return nil
		}))
		if series := s.CountSeries(0); right != want || series != (outbound.SeriesCount{Stored: 2}) {
			t.Errorf("%d right samples of %+v, want %d of two series", right, series, want)
		}
	})
}
