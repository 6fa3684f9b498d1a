package memtable

import "context"

// WantsIndex reports whether BuildIndexes would speed up queries or writes. It does not block.
func (t *Table) WantsIndex() bool { return t.indexWanted.Load() }

// BuildIndexes builds the series indexes that queries found stale, and the filter of evicted keys. Appends and queries
// continue in the meantime. If ctx is canceled, it stops after the current metric.
func (t *Table) BuildIndexes(ctx context.Context) {
	t.indexWanted.Store(false)
	t.buildKeyFilter(ctx)
	t.mu.RLock()
	names := t.mu.catalog.WantedIndexes()
	t.mu.RUnlock()
	for _, name := range names {
		t.mu.RLock()
		s := t.selectionOf(name)
		if !s.known {
			t.mu.RUnlock()
			continue
		}
		index := t.mu.catalog.Index(s.metric)
		t.mu.RUnlock()
		if ctx.Err() != nil {
			t.indexWanted.Store(true)
			return
		}
		index.Build(s.list, s.ids)
	}
}
