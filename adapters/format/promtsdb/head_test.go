package promtsdb

import (
	"errors"
	"log/slog"
	"math"
	"path/filepath"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/tsdb/record"
	"github.com/prometheus/prometheus/tsdb/tombstones"
	"github.com/prometheus/prometheus/tsdb/wlog"
	"github.com/prometheus/prometheus/util/compression"
)

// TestSeriesWithSeveralReferences compares the import of a WAL with the server's own replay.
func TestSeriesWithSeveralReferences(t *testing.T) {
	t.Parallel()
	var encode record.Encoder
	series := func(ref chunks.HeadSeriesRef, name string) []byte {
		return encode.Series([]record.RefSeries{{Ref: ref, Labels: labels.FromStrings("__name__", name)}}, nil)
	}
	sample := func(ref chunks.HeadSeriesRef, at int64, value float64) []byte {
		return encode.Samples([]record.RefSample{{Ref: ref, T: at, V: value}}, nil)
	}
	deletion := func(ref storage.SeriesRef, from, to int64) []byte {
		stone := tombstones.Stone{Ref: ref, Intervals: tombstones.Intervals{{Mint: from, Maxt: to}}}
		return encode.Tombstones([]tombstones.Stone{stone}, nil)
	}
	f := func(name string, count int, records ...[]byte) {
		t.Helper()
		dir := t.TempDir()
		log, err := wlog.New(slog.New(slog.DiscardHandler), nil, filepath.Join(dir, walDir), compression.None)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(log.Log(records...), log.Close()); err != nil {
			t.Fatal(err)
		}
		got := imported(t, dir)
		db, err := tsdb.Open(dir, nil, nil, tsdb.DefaultOptions(), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = db.Close() }()
		if want := queried(t, db); !slices.Equal(got, want) || len(got) != count {
			t.Errorf("%s: got %q, want these %d: %q", name, got, count, want)
		}
	}
	f("deleted by the first", 2, series(1, "a"), sample(1, 10, 1), series(2, "a"), sample(2, 20, 2), sample(2, 30, 3),
		series(3, "b"), sample(3, 20, 4), deletion(1, 10, 20))
	f("deleted by the second", 1, series(1, "a"), sample(1, 10, 1), series(2, "a"), sample(2, 20, 2), sample(1, 30, 3),
		sample(1, 40, 4), deletion(2, 10, 30))
	f("evicted and back", 1, series(1, "a"), sample(1, 10, 1), deletion(1, math.MinInt64, math.MaxInt64),
		series(2, "a"), sample(2, 20, 2))
	f("unknown series", 1, series(1, "a"), sample(1, 10, 1), deletion(7, 0, 20))
	f("repeated timestamp", 1, series(1, "a"), sample(1, 10, 1), sample(1, 10, 2))
}
