package model

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// undelete exports a metric, deletes one of its series, and restores that. The model stays as it is.
func (w *world) undelete() error {
	kind, host := pick(w, protocols...).kind, pick(w, hosts...)
	samples := w.samples[kind]
	if len(samples) == 0 {
		return errSkip
	}
	w.notef("%s %s", kind, host)
	var export []byte
	if err := w.change(archived, func(ctx context.Context, c *node.Client) (err error) {
		export, err = output(ctx, c, "export", string(kind), "-o", "native")
		return err
	}); err != nil {
		return err
	}
	err := w.change(local, call(http.MethodDelete, "/metrics/"+string(kind)+"?tag.host="+host, ""))
	if err != nil && !mentions(err, "metric_not_found") { // An earlier attempt may have deleted the last series.
		return err
	}
	if w.canRewind() {
		w.archive.reopened = true
		oldest := slices.MinFunc(samples, func(a, b oracle.Sample) int { return a.At.Compare(b.At) })
		date := oldest.At.UTC().Format(time.DateOnly)
		if err := w.change(archived, command("archive", "reopen", date, "--yes")); err != nil {
			return err
		}
	}
	if err := w.change(archived, command("import", w.writeFile("export", string(export)))); err != nil {
		return err
	}
	return w.audit(kind)
}
