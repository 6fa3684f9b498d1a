package model

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// archive is what the model knows of the archive. It changes no result, only what may be rejected.
type archive struct {
	prefix           string    // in the store; "" without an archive
	after, keepLocal int       // days
	closed, dropped  time.Time // the bounds that earlier settings have reached
	reopened         bool      // no day is closed until the archive is started again
}

// closedBefore returns the time before which days may be closed by the end of a step.
func (w *world) closedBefore() time.Time { return w.bound(w.archive.closed, w.archive.after) }

// droppedBefore returns the time before which days may have left the shards by the end of a step.
func (w *world) droppedBefore() time.Time { return w.bound(w.archive.dropped, w.archive.keepLocal) }

func (w *world) bound(reached time.Time, age int) time.Time {
	due := w.now().Add(15*time.Minute).Truncate(day).AddDate(0, 0, -age)
	if w.archive.prefix == "" || due.Before(reached) {
		return reached
	}
	return due
}

// setArchive sets up the archive or changes its ages. These mostly fall, so that days keep becoming due.
func (w *world) setArchive() error {
	after := max(2, cmp.Or(w.archive.after, historyDays-2)+pick(w, -2, -1, -1, 0, 1))
	w.archive = archive{
		prefix: cmp.Or(w.archive.prefix, w.unique("archive")), after: after, keepLocal: after + pick(w, 0, 0, 1, 2),
		closed: w.closedBefore(), dropped: w.droppedBefore(),
	}
	settings := fmt.Sprintf(`{"url":%q,"after":"%dd","keep_local":"%dd","start":true}`,
		w.store.URL(w.archive.prefix), after, w.archive.keepLocal)
	w.notef("%s", settings)
	return w.change(archived, call(http.MethodPut, "/cluster/archive", settings))
}

// removeArchive sets up an archive that closes nothing, and removes it again.
func (w *world) removeArchive() error {
	if w.archive.prefix != "" {
		return errSkip
	}
	url := w.store.URL(w.unique("unused"))
	err := w.change(archived, command("archive", "set", url, "--after", "9y", "--keep-local", "9y", "--yes"))
	return cmp.Or(err, w.change(archived, command("archive", "set", "off", "--yes")))
}

// awaitArchived expects the days that are due to leave the shards, and no others.
func (w *world) awaitArchived() error {
	if w.archive.prefix == "" || w.isExcused(archived) || len(w.soundNodes()) < len(w.Nodes) {
		return errSkip
	}
	if w.archive.reopened {
		w.archive.reopened = false
		if err := w.change(archived, call(http.MethodPut, "/cluster/archive", `{"start":true}`)); err != nil {
			return err
		}
	}
	due := w.everything("")
	due.Until = w.now().Add(-runMax).Truncate(day).AddDate(0, 0, -w.archive.keepLocal)
	return w.await(w.backoff, func(ctx context.Context, c *node.Client) error {
		var status map[string]any
		if err := c.Get(ctx, "/cluster/archive", &status); err != nil {
			return err
		}
		dropped, _ := time.Parse(time.DateOnly, fmt.Sprint(status["dropped_before"])) // zero until a day is dropped
		if dropped.After(w.droppedBefore()) {
			return fmt.Errorf("days are dropped early: %v", status)
		}
		due.From = dropped
		for _, due.Kind = range allKinds {
			if status["role"] != "writer" || len(selected(w.samples, due)) > 0 {
				return fmt.Errorf("days before %v are %w not dropped: %v", due.Until, errNotYet, status)
			}
		}
		return nil
	})
}

func (w *world) verifyArchive() error {
	if w.archive.prefix == "" {
		return errSkip
	}
	return w.change(archived, command("archive", "verify"))
}

func (w *world) adoptArchive() error {
	if w.archive.prefix == "" {
		return errSkip
	}
	return w.change(archived, command("archive", "adopt", "--yes"))
}

// moveArchive copies the objects until the cluster accepts the copy. The originals stay, for earlier backups.
func (w *world) moveArchive() error {
	if err := w.awaitArchived(); err != nil {
		return err
	}
	from, to := w.archive.prefix+"/", w.unique("archive")
	w.archive.prefix = to
	return w.change(archived, func(ctx context.Context, c *node.Client) error {
		w.store.Copy(from, to+"/")
		return command("archive", "set", w.store.URL(to), "--yes")(ctx, c)
	})
}

func (w *world) removeCaches() error {
	for _, n := range w.Nodes {
		_ = os.RemoveAll(filepath.Join(n.Dir, "archive-cache")) // The node may be adding a file.
	}
	return nil
}
