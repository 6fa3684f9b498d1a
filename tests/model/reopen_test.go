package model

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

func (w *world) canRewind() bool { return w.archive.prefix != "" }

func (w *world) drawDay() (time.Time, string) {
	start := w.daysAgo(2 + w.rand.IntN(historyDays))
	date := start.Format(time.DateOnly)
	w.notef("%s", date)
	return start, date
}

// beginReopening leaves the loading of the days to race with the next steps.
func (w *world) beginReopening() error {
	if !w.canRewind() {
		return errSkip
	}
	_, date := w.drawDay()
	w.archive.reopened = true
	err := w.change(local, call(http.MethodPost, "/cluster/archive/reopen?from="+date, ""))
	if mentions(err, "archive_attaching") {
		return errSkip
	}
	return err
}

// reopenAndWrite expects the reopened days to accept samples by every protocol, and deletes events.
func (w *world) reopenAndWrite() error {
	if !w.canRewind() {
		return errSkip
	}
	first, date := w.drawDay()
	w.archive.reopened = true
	if err := w.change(archived, command("archive", "reopen", date, "--yes")); err != nil {
		return err
	}
	for _, p := range protocols {
		samples := slices.DeleteFunc(p.draw(w, 20), func(s oracle.Sample) bool {
			return s.At.Before(first) || w.isExpired(p.kind, s.At)
		})
		if err := inOrder(func() error { return p.write(w, samples) }); err != nil {
			return err
		}
	}
	return inOrder(w.deleteEvent, w.deleteEvent) // Their days must be archived again nevertheless.
}

// stopArchiving returns the time before which only the archive has the days, and keeps that from moving.
func (w *world) stopArchiving() (dropped time.Time, err error) {
	if !w.canRewind() {
		return dropped, errSkip
	}
	if err := w.awaitArchived(); err != nil {
		return dropped, err
	}
	err = w.change(archived, func(ctx context.Context, c *node.Client) error {
		// Giving up no day is a step, which rejects any drop that is under way.
		err := call(http.MethodPut, "/cluster/archive", `{"after":"9y","keep_local":"9y"}`)(ctx, c)
		if err == nil {
			today := w.now().Format(time.DateOnly)
			err = call(http.MethodPost, "/cluster/archive/forget?from="+today+"&to="+today, "")(ctx, c)
		}
		var status struct {
			Dropped string `json:"dropped_before"`
		}
		if err == nil {
			err = c.Get(ctx, "/cluster/archive", &status)
		}
		dropped, _ = time.Parse(time.DateOnly, status.Dropped) // zero until a day is dropped
		return err
	})
	return dropped, err
}

func (w *world) lose(from, until time.Time) {
	for kind, samples := range w.samples {
		w.samples[kind] = slices.DeleteFunc(samples, func(s oracle.Sample) bool {
			return !s.At.Before(from) && s.At.Before(until)
		})
	}
}

// forgetDay gives up a day, which changes nothing if the shards have it.
func (w *world) forgetDay() error {
	dropped, err := w.stopArchiving()
	if err != nil {
		return err
	}
	start, date := w.drawDay()
	if start.Before(dropped) {
		w.lose(start, start.Add(day))
	}
	if err := w.change(local, command("archive", "forget", date, "--yes")); err != nil {
		return err
	}
	return w.setArchive()
}

// detachArchive loses the dropped days, and opens all.
func (w *world) detachArchive() error {
	dropped, err := w.stopArchiving()
	if err != nil {
		return err
	}
	w.lose(time.Time{}, dropped)
	w.archive = archive{}
	err = w.change(local, call(http.MethodPost, "/cluster/archive/detach", ""))
	if err != nil && !mentions(err, "no_archive") { // An earlier attempt may have succeeded.
		return err
	}
	return w.writeHistory()
}
