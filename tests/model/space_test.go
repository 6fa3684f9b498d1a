package model

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// deadPercentMax is the share of a sealed file from which metrics that have nothing live in it must leave the disk.
const deadPercentMax = 5

// checkSpace checks the bound on dead bytes in the sealed files of all nodes, after a flush.
func (w *world) checkSpace() error {
	if !w.has("seals") || w.runsRelease() || len(w.soundNodes()) < len(w.Nodes) {
		return errSkip
	}
	flush := call(http.MethodPost, "/cluster/flush", "")
	return w.await(0, func(ctx context.Context, c *node.Client) error {
		if err := flush(ctx, c); err != nil {
			return err
		}
		for _, n := range w.Nodes {
			paths, err := filepath.Glob(filepath.Join(n.Dir, "shards", "?", "*.sealed"))
			must(w.t, err)
			for _, path := range paths {
				if err := w.checkSealedFile(ctx, path); err != nil {
					return fmt.Errorf("%w: %s: %w", errNotYet, path, err) // A snapshot or a rewrite may be under way.
				}
			}
		}
		return nil
	})
}

func (w *world) checkSealedFile(ctx context.Context, path string) error {
	manifest, err := os.ReadFile(filepath.Join(filepath.Dir(path), "SEALED"))
	if err != nil || !strings.Contains(string(manifest), filepath.Base(path)) {
		return err // Without an error, only a snapshot keeps the file.
	}
	weights, isLive := map[oracle.Kind]int64{}, map[oracle.Kind]bool{}
	var days []time.Time
	err = w.eachSealedDay(ctx, path, func(kind oracle.Kind, start time.Time, bytes int64) {
		days = append(days, start)
		weights[kind] += bytes
		isLive[kind] = isLive[kind] || w.mayBeLive(kind, start)
	})
	if err != nil || w.hasCutoffAmong(days) {
		return err
	}
	var all, dead int64
	for kind, bytes := range weights {
		all += bytes
		if !isLive[kind] {
			dead += bytes
		}
	}
	if dead*100 >= all*deadPercentMax {
		return fmt.Errorf("%d of %d bytes are dead: weights %v, live %v", dead, all, weights, isLive)
	}
	return nil
}

// hasCutoffAmong reports whether a retention or the archive may have passed some of days, but not all.
func (w *world) hasCutoffAmong(days []time.Time) bool {
	firstEnd := slices.MinFunc(days, time.Time.Compare).Add(day)
	lastEnd := slices.MaxFunc(days, time.Time.Compare).Add(day)
	for kind := range w.retention {
		if w.isExpired(kind, firstEnd) && !w.isExpired(kind, lastEnd) {
			return true
		}
	}
	return firstEnd.Before(lastEnd) && !w.closedBefore().Before(firstEnd)
}

// mayBeLive reports whether a node may still need a metric's day. It keeps the day of a cut-off whole.
func (w *world) mayBeLive(kind oracle.Kind, start time.Time) bool {
	samples, isModelled := w.samples[kind]
	end := start.Add(day)
	if !isModelled || (w.isExpired(kind, start) && !w.isExpired(kind, end.Add(time.Hour))) {
		return true
	}
	return slices.ContainsFunc(samples, func(s oracle.Sample) bool { return !s.At.Before(start) && s.At.Before(end) })
}

// eachSealedDay reads the size of each metric and day from a sealed file.
func (w *world) eachSealedDay(ctx context.Context, path string, use func(oracle.Kind, time.Time, int64)) error {
	//nolint:contextcheck // starting DuckDB waits for nothing
	instance, err := engine.Open(engine.Options{
		Directory: filepath.Dir(
			path,
		),
		TempDirectory:  w.dir,
		TempBytesMax:   1 << 20,
		MemoryBytesMax: 64 << 20,
		Threads:        1,
	})
	if err != nil {
		return err
	}
	defer instance.Close()
	c, err := instance.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.Exec(ctx, "ATTACH "+engine.QuoteString(path)+" AS sealed (READ_ONLY)"); err != nil {
		return err
	}
	const statement = `SELECT coalesce(name, ''), day, bytes FROM sealed.days
		LEFT JOIN (SELECT DISTINCT metric_id, split_part(key, '{', 1) AS name FROM sealed.series) USING (metric_id)`
	return c.Query(ctx, statement, nil, func(rows engine.DataChunk) error {
		for i, number := range rows.Int64s(1) {
			use(oracle.Kind(rows.StringAt(0, i)), time.Unix(0, 0).Add(time.Duration(number)*day), rows.Int64s(2)[i])
		}
		return nil
	})
}
