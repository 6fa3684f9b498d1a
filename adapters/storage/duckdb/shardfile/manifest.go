package shardfile

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// The manifest lists the sealed files of a head, with their runs and masks. It is JSON, in the only row of the table
// manifest. Runs refer to masks by their indexes, since one deletion masks the same series in many runs.
type manifest struct {
	Files []listedFile `json:"files"`
	Masks []*Mask      `json:"masks,omitempty"`
}

type listedFile struct {
	Name    string      `json:"name"`
	Bytes   int64       `json:"bytes"`
	Weight  int64       `json:"weight"`
	Metrics [][2]int64  `json:"metrics"`
	Series  [2]int64    `json:"series"`
	Runs    []listedRun `json:"runs"`
}

type listedRun struct {
	Gen     int64 `json:"gen"`
	Day     int64 `json:"day"`
	Days    int64 `json:"days"`
	Rows    int64 `json:"rows"`
	From    int64 `json:"from"`
	To      int64 `json:"to"`
	Hours   bool  `json:"hours,omitempty"`
	Minutes bool  `json:"minutes,omitempty"`
	Masks   []int `json:"masks,omitempty"`
}

// EncodeManifest returns the manifest of the sealed ones of runs. It does not depend on their order.
func EncodeManifest(runs []Run) []byte {
	var m manifest
	indexes := map[*Mask]int{}
	for _, f := range BySealedFile(slices.SortedFunc(slices.Values(runs), compareRuns)) {
		listed := listedFile{
			Name: f.File.Name(), Bytes: f.File.Bytes, Weight: f.File.Weight,
			Series: [2]int64{f.File.SeriesIn.From, f.File.SeriesIn.To},
		}
		for _, ids := range f.File.Metrics {
			listed.Metrics = append(listed.Metrics, [2]int64{ids.From, ids.To})
		}
		for _, r := range f.Runs {
			run := listedRun{
				Gen: r.Gen, Day: r.Day, Days: r.Days, Rows: r.Rows, From: r.From, To: r.To,
				Hours: r.Hours, Minutes: r.Minutes,
			}
			for _, mask := range r.Masks {
				if _, known := indexes[mask]; !known {
					indexes[mask] = len(m.Masks)
					m.Masks = append(m.Masks, mask)
				}
				run.Masks = append(run.Masks, indexes[mask])
			}
			listed.Runs = append(listed.Runs, run)
		}
		m.Files = append(m.Files, listed)
	}
	encoded, err := json.Marshal(m)
	if err != nil {
		panic("shardfile: encode the manifest: " + err.Error()) // It has only numbers and strings.
	}
	return encoded
}

// DecodeManifest returns the runs of a manifest.
func DecodeManifest(encoded []byte) (runs []Run, err error) {
	var m manifest
	if err := json.Unmarshal(encoded, &m); err != nil {
		return nil, fmt.Errorf("the manifest: %w: %w", ErrContent, err)
	}
	for _, listed := range m.Files {
		sum, ok := shard.ParseSealedName(listed.Name)
		if !ok {
			return nil, fmt.Errorf("the manifest lists %q: %w", listed.Name, ErrContent)
		}
		file := &Sealed{
			SealedFile: shard.SealedFile{SHA256: sum, Bytes: listed.Bytes}, Weight: listed.Weight,
			SeriesIn: metric.Interval{From: listed.Series[0], To: listed.Series[1]},
		}
		for _, ids := range listed.Metrics {
			file.Metrics = append(file.Metrics, metric.Interval{From: ids[0], To: ids[1]})
		}
		for _, r := range listed.Runs {
			run := Run{
				Gen: r.Gen, Day: r.Day, Days: r.Days, Rows: r.Rows, From: r.From, To: r.To, Form: AsChunks,
				Rollups: Rollups{Hours: r.Hours, Minutes: r.Minutes}, File: file,
			}
			for _, at := range r.Masks {
				if at < 0 || at >= len(m.Masks) || m.Masks[at] == nil {
					return nil, fmt.Errorf("the manifest lacks mask %d: %w", at, ErrContent)
				}
				run.Masks = append(run.Masks, m.Masks[at])
			}
			runs = append(runs, run)
		}
	}
	return runs, nil
}

// loadSealedRuns reads the manifest of a head of FormatSealed.
func loadSealedRuns(ctx context.Context, c *engine.Conn, database string) (runs []Run, err error) {
	err = c.Query(ctx, "SELECT record FROM "+database+".manifest", nil, func(chunk engine.DataChunk) (err error) {
		if chunk.Rows() > 1 || runs != nil {
			return fmt.Errorf("several manifests: %w", ErrContent)
		}
		runs, err = DecodeManifest(chunk.Blobs(0)[0].Bytes())
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the manifest: %w", err)
	}
	return runs, nil
}

// writeManifest replaces the manifest by that of runs.
func writeManifest(ctx context.Context, c *engine.Conn, database string, runs []Run) error {
	err := c.Exec(ctx, "DELETE FROM "+database+".manifest")
	if err == nil {
		err = c.Query(ctx, "INSERT INTO "+database+".manifest VALUES ($1)", []any{EncodeManifest(runs)}, nil)
	}
	if err != nil {
		return fmt.Errorf("write the manifest: %w", err)
	}
	return nil
}
