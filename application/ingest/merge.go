package ingest

import (
	"iter"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/merge"
)

// place is where split has put an observation.
type place struct{ part, index uint32 }

// places yields the index and the place of each observation.
func (s *splitter) places() iter.Seq2[int, place] {
	return func(yield func(int, place) bool) {
		seen := make([]uint32, len(s.entries))
		for i, of := range s.entryOf {
			e := &s.entries[of]
			if !yield(i, place{e.part, e.next - e.samples + seen[of]}) {
				return
			}
			seen[of]++
		}
	}
}

// identify adds the identities of the observations, if they have any, to the columns of the parts.
func (s *splitter) identify(identities []merge.Identity) {
	if identities == nil {
		return
	}
	for i := range s.parts {
		s.parts[i].columns.Identities = make([]merge.Identity, s.parts[i].samples)
	}
	for i, p := range s.places() {
		s.parts[p.part].columns.Identities[p.index] = identities[i]
	}
}

// merged returns inbound.RecordReply.Merged, once all parts are over.
func (w *Write) merged() *merge.Result {
	if !w.request.Rule.IsMerge() || len(w.stores) == 0 {
		return nil
	}
	result := &merge.Result{Fates: make([]merge.Fate, len(w.request.Observations))}
	byPart := make([][]merge.Fate, len(w.stores))
	for i := range w.stores {
		byPart[i] = w.stores[i].fates()
		result.Overwritten += w.stores[i].outcome.Merge.Overwritten
		result.Differing += w.stores[i].outcome.Merge.Differing
	}
	for i, p := range w.splitter.places() {
		result.Fates[i] = byPart[p.part][p.index]
	}
	if w.request.Rejections != nil {
		result.Fates = slices.DeleteFunc(result.Fates, func(f merge.Fate) bool { return f == merge.Rejected })
	}
	return result
}

// fates returns those of the task's columns. Only the first outcome of a command has them.
func (t *Task) fates() []merge.Fate {
	fates := make([]merge.Fate, t.samples)
	rejected, reported := t.rejectedSeries(), t.outcome.Merge.Fates
	for i, key := range t.columns().Series {
		switch {
		case rejected[key] && t.result != pending:
			fates[i] = merge.Rejected
		case t.outcome.Verdict == command.Merged && len(reported) > 0:
			fates[i] = reported[0]
			reported = reported[1:]
		}
	}
	return fates
}
