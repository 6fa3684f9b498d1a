package model

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// undelete exports a metric, deletes one of its series, and restores that.
func (w *world) undelete() error {
	kind, host := pick(w, protocols...).kind, pick(w, hosts...)
	samples := slices.Clone(w.samples[kind])
	if len(samples) == 0 {
		return errSkip
	}
	export, err := w.exportNative(kind)
	if err != nil {
		return err
	}
	if err := w.perform(local, rangeDeletion(oracle.Query{Kind: kind, Host: host, Until: w.daysAgo(-1)})); err != nil {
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
	if err := w.perform(archived, w.nativeImport(kind, export, samples)); err != nil {
		return err
	}
	return w.audit(kind)
}
