package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// loadBatch is the number of samples in a request.
const loadBatch = 20_000

// loadAll starts and loads one system after another, and notes the CPU time that each takes until it is settled.
func (t *analysisTrial) loadAll(ctx context.Context) error {
	csv := filepath.Join(t.folder, "samples.csv")
	if err := t.writeCSV(csv); err != nil {
		return err
	}
	if err := t.start(ctx); err != nil {
		return err
	}
	const rowLoad = "load, CPU-seconds"
	for _, s := range t.systems {
		progress("load %s into %s %s", t.data.Name, s.name, s.version)
		before := s.cpu()
		ofCommand, err := t.loadInto(ctx, s, csv)
		if err == nil {
			err = s.settle(ctx)
		}
		if err != nil {
			return fmt.Errorf("load %s: %w", s.name, err)
		}
		t.report.note(rowLoad, s.name, (s.cpu() - before + ofCommand).Seconds())
		if ofCommand > 0 {
			t.report.note("of which the command import", s.name, ofCommand.Seconds())
		}
		if err := errors.Join(t.noteMemory("after the load", s), t.noteDisk(s)); err != nil {
			return err
		}
	}
	if t.data.CreateTable == "" {
		return nil
	}
	t.plain = &plainDuckDB{file: filepath.Join(t.folder, "plain.duckdb")}
	before := t.plain.cpu()
	bytes, err := t.plain.create(ctx, t.data.CreateTable, csv)
	t.report.note(rowLoad, plainName, (t.plain.cpu() - before).Seconds())
	t.report.set(rowDiskMiB, plainName, float64(bytes)/float64(mebi))
	return err
}

func (t *analysisTrial) writeCSV(name string) error {
	if err := os.MkdirAll(t.folder, 0o750); err != nil || t.data.WriteCSV == nil {
		return err
	}
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(t.data.WriteCSV(file), file.Close())
}

// loadInto returns the CPU time of the command import, if that loads the samples.
func (t *analysisTrial) loadInto(ctx context.Context, s *system, csv string) (time.Duration, error) {
	client := node.NewClient(s.urls[0], 1).WithTimeout(settleDurationMax)
	defer client.Close()
	switch {
	case t.data.WriteCSV == nil:
		var lines []byte
		for from := 0; from < t.data.Samples; from += loadBatch {
			lines = lines[:0]
			for i := from; i < min(from+loadBatch, t.data.Samples); i++ {
				lines = t.data.AppendLine(lines, i)
			}
			if err := writeLines(ctx, client, string(lines)); err != nil {
				return 0, err
			}
		}
		return 0, nil
	case s.peer:
		return 0, postRows(ctx, client, "/api/v1/import/csv?format="+t.data.CSVFormat, csv)
	}
	binary := t.binary
	if s.before {
		binary = t.before
	}
	cmd := exec.CommandContext(ctx, binary, "import", csv, "--server", s.urls[0])
	cmd.Env = []string{"AUTH_TOKEN=" + node.Token, "HOME=" + t.folder, "TMPDIR=" + t.folder}
	if output, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("import: %w: %s", err, output)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}

func writeLines(ctx context.Context, client *node.Client, lines string) error {
	return post(ctx, client, "/write?precision=ms", lines, "Content-Type", "text/plain")
}

// postRows sends a CSV file without its header.
func postRows(ctx context.Context, client *node.Client, path, csv string) (err error) {
	file, err := os.Open(csv)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	lines := bufio.NewScanner(file)
	for hasMore := lines.Scan(); hasMore; {
		var rows strings.Builder
		for range loadBatch {
			if hasMore = lines.Scan(); !hasMore {
				break
			}
			rows.WriteString(lines.Text() + "\n")
		}
		if err := post(ctx, client, path, rows.String(), "Content-Type", "text/csv"); err != nil {
			return err
		}
	}
	return lines.Err()
}

// endSeries waits until the nodes have ended and flushed the idle series. A node ends them once an hour, and a minute
// after a start, so a restart stands for that hour.
func (t *analysisTrial) endSeries(ctx context.Context) error {
	progress("wait until the series have ended")
	if err := t.restartWithoutCaches(ctx); err != nil {
		return err
	}
	used := make([]time.Duration, len(t.systems))
	if err := onAll(t.systems, func(i int, s *system) error {
		if s.peer {
			return nil
		}
		before := s.cpu()
		for began := time.Now(); s.awaitEnded(ctx, shards*endedTogetherMin) > 1.05*shards*endedTogetherMin; {
			if time.Since(began) > settleDurationMax || ctx.Err() != nil {
				return errors.Join(errors.New("the series have not ended"), context.Cause(ctx))
			}
		}
		err := errors.Join(s.awaitIdle(ctx), s.settle(ctx))
		used[i] = s.cpu() - before
		return err
	}); err != nil {
		return err
	}
	for i, s := range t.systems {
		if !s.peer {
			t.report.note("ending the series, CPU-seconds", s.name, used[i].Seconds())
		}
		if err := t.noteDisk(s); err != nil {
			return err
		}
	}
	return nil
}

// archiveAll waits until all samples have left the shards.
func (t *analysisTrial) archiveAll(ctx context.Context) error {
	progress("archive %s", t.data.Name)
	return onAll(t.systems, func(_ int, s *system) error {
		store := filepath.Join(s.folder, "store")
		if err := os.Mkdir(store, 0o750); err != nil {
			return err
		}
		n := archivedNode{s, node.NewClient(s.urls[0], 1)}
		defer n.api.Close()
		settings := fmt.Sprintf(`{"url":%q,"after":"3d","keep_local":"7d","start":true}`, store)
		if err := n.startArchive(ctx, settings, t.data.End); err != nil {
			return err
		}
		return s.settle(ctx)
	})
}

// noteMemory notes the anonymous memory of a system, and the peak of its RSS since its start.
func (t *analysisTrial) noteMemory(when string, s *system) error {
	memory, err := node.MemoryOf(s.pids...)
	t.report.raise("anonymous MiB "+when, s.name, float64(s.anonymous())/float64(mebi))
	t.report.raise("peak RSS MiB "+when, s.name, float64(memory.Peak)/float64(mebi))
	return err
}

func (t *analysisTrial) noteDisk(s *system) error {
	data, _, err := s.disk()
	t.report.set(rowDiskMiB, s.name, float64(data)/float64(mebi))
	return err
}
