package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// archivedNode is one node with an archive of the metric old, for the shapes that measure memory.
type archivedNode struct {
	*system
	api *node.Client
}

// withArchivedNode runs measure on a new node, whose archive has three days of so many series.
func withArchivedNode(
	ctx context.Context, o options, folder string, series int, measure func(archivedNode) error,
) (err error) {
	s, err := startNode(ctx, o, folder)
	if err != nil {
		return err
	}
	n := archivedNode{s, node.NewClient(s.urls[0], 64)}
	defer func() { //nolint:contextcheck // what was started ends in any case
		n.api.Close()
		err = errors.Join(err, s.stop())
		if o.memory != "" {
			err = errors.Join(err, removeEmptyImage())
		}
	}()
	if err := n.fillArchive(ctx, series); err != nil {
		return fmt.Errorf("fill the archive: %w", err)
	}
	return measure(n)
}

func (n archivedNode) fillArchive(ctx context.Context, series int) error {
	now := time.Now().UTC()
	for hour := range 3 * 24 {
		at := now.AddDate(0, 0, -12).Add(time.Duration(hour) * time.Hour)
		if err := n.writeSeries(ctx, series, at, func(i int) string { return fmt.Sprint("old,i=", i) }); err != nil {
			return err
		}
	}
	store := filepath.Join(n.folder, "store")
	if err := os.Mkdir(store, 0o750); err != nil {
		return err
	}
	settings := fmt.Sprintf(`{"url":%q,"after":"3d","keep_local":"7d","start":true}`, store)
	return n.startArchive(ctx, settings, now.AddDate(0, 0, -8))
}

// startArchive waits until the days before end have left the shards.
func (n archivedNode) startArchive(ctx context.Context, settings string, end time.Time) error {
	if err := n.request(ctx, "PUT", "/cluster/archive", settings); err != nil {
		return err
	}
	return fleet.Await(ctx, settleDurationMax, func(ctx context.Context) error {
		var status struct {
			Dropped string `json:"dropped_before"`
		}
		err := n.api.Get(ctx, "/cluster/archive", &status)
		if err == nil && status.Dropped < end.Format(time.DateOnly) {
			// Frequent requests for the status would add to the CPU time of archiving.
			return errors.Join(errors.New("the archived days are still in the shards"), fleet.Pause(ctx, time.Second))
		}
		return err
	})
}

// request retries for up to two minutes, as an agent does.
func (n archivedNode) request(ctx context.Context, method, path, body string) error {
	contentType := "text/plain"
	if strings.HasPrefix(body, "{") {
		contentType = "application/json"
	}
	return fleet.Await(ctx, 2*time.Minute, func(ctx context.Context) error {
		response, err := n.api.Do(ctx, method, path, body, "Content-Type", contentType)
		if err == nil && response.Status >= http.StatusMultipleChoices {
			return fmt.Errorf("%s %s: %d %.300s", method, path, response.Status, response.Body)
		}
		return err
	})
}

// writeSeries writes a sample of each series. key returns its name and tags in line protocol.
func (n archivedNode) writeSeries(ctx context.Context, series int, at time.Time, key func(i int) string) error {
	const batch = 5000
	for from := 0; from < series; from += batch {
		var lines strings.Builder
		for i := from; i < min(from+batch, series); i++ {
			_, _ = fmt.Fprintf(&lines, "%s value=%d %d\n", key(i), int64(i)*at.Unix()%1009, at.UnixMilli())
		}
		if err := n.request(ctx, "POST", "/write?precision=ms", lines.String()); err != nil {
			return err
		}
	}
	return nil
}
