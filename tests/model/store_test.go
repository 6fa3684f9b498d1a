package model

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

// dayInStore draws a metric, and a day of which only the archive has its samples. It returns the day's folder.
func (w *world) dayInStore() (kind oracle.Kind, folder string, err error) {
	if w.isFaulty(theStore) {
		return "", "", errSkip
	}
	if err := w.awaitArchived(); err != nil {
		return "", "", err
	}
	q := w.everything(pick(w, oracle.Kinds...))
	q.Until = w.now().Add(-runMax).Truncate(day).AddDate(0, 0, -w.archive.keepLocal)
	samples := selected(w.samples, q)
	if len(samples) == 0 {
		return "", "", errSkip
	}
	folder = "/day=" + pick(w, samples...).At.UTC().Format(time.DateOnly)
	w.notef("%s %s", q.Kind, folder)
	return q.Kind, folder, nil
}

// zeroFiles overwrites the Parquet files with a prefix, and returns what they held.
func (w *world) zeroFiles(prefix string) map[string][]byte {
	saved := map[string][]byte{}
	for _, key := range w.store.Keys(prefix) {
		if strings.HasSuffix(key, ".parquet") {
			saved[key] = w.store.Object(key)
			w.store.SetObject(key, make([]byte, len(saved[key])))
		}
	}
	return saved
}

// damageDay expects a query to be right or to mark the day in /health, and verify to clear the mark after a repair.
func (w *world) damageDay() error {
	kind, folder, err := w.dayInStore()
	if err != nil {
		return err
	}
	saved := w.zeroFiles(w.archive.prefix + folder)
	err = inOrder(w.removeCaches, func() error {
		return w.await(0, func(ctx context.Context, c *node.Client) error {
			err := compareSamples(w.samples, w.everything(kind))(ctx, c)
			if !mentions(err, "archive_object_damaged") {
				return err // Nodes may have the day in memory.
			}
			h, errHealth := healthOf(ctx, w.gateway())
			if slices.ContainsFunc(h.Problems, func(p problem) bool { return p.Code == "archive_damaged" }) {
				w.notef("(marked)")
				return nil
			}
			return fmt.Errorf("/health %w shows %v after %w", errNotYet, h, errors.Join(err, errHealth))
		})
	})
	for key, content := range saved {
		w.store.SetObject(key, content)
	}
	return errors.Join(err, w.verifyArchive())
}

// damageMonths overwrites the monthly files for good, which must change no result.
func (w *world) damageMonths() error {
	if len(w.zeroFiles(w.archive.prefix+"/month=")) == 0 {
		return errSkip
	}
	return w.removeCaches()
}

// moveToBadCopy expects the archive to stay where it is.
func (w *world) moveToBadCopy() error {
	_, folder, err := w.dayInStore()
	if err != nil {
		return err
	}
	to := w.unique("copy")
	w.store.Copy(w.archive.prefix+"/", to+"/")
	switch pins := w.store.Keys(to + "/pins/"); {
	case len(pins) > 0 && w.oneIn(2):
		w.notef("without a pin")
		w.store.RemoveObject(pick(w, pins...))
	case w.oneIn(3):
		w.notef("without conditional writes")
		w.store.Inject(s3test.Fault{Effect: s3test.RefuseConditions, Key: to + "/"})
	default:
		w.zeroFiles(to + folder)
	}
	return w.await(0, func(ctx context.Context, c *node.Client) error {
		err := call(http.MethodPut, "/cluster/archive", fmt.Sprintf(`{"url":%q}`, w.store.URL(to)))(ctx, c)
		switch {
		case err == nil:
			return errors.New("the archive has moved to a bad copy")
		case hasStatus(err, http.StatusConflict, http.StatusUnprocessableEntity):
			return nil
		}
		return err
	})
}

// ignoreConditions makes the store ignore conditional writes, which must change no result.
func (w *world) ignoreConditions() error {
	if w.isFaulty(theStore) {
		return errSkip
	}
	w.store.Inject(s3test.Fault{Effect: s3test.IgnoreConditions})
	return w.begin(fault{part: theStore, end: w.store.Heal})
}
