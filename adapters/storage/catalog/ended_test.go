package catalog_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
)

// TestEveryDeletionChangesTheEvictedSummary has deletions that neither empty a series nor narrow the bounds.
func TestEveryDeletionChangesTheEvictedSummary(t *testing.T) {
	c := catalog.New(0)
	for i, id := range define(t, c, `m{h="a"}`, `m{h="b"}`) {
		c.Observe(id, int64(100+100*i), 1)
		c.MarkEnded(id, 1)
	}
	c.Replace(c.WithoutDurable(1))
	m, _, _ := c.Metric(name(t, "m"))

	for kind, deleteSamples := range map[string]func(){
		"all series":  func() { c.DeleteEvicted(m, 120, 130, 0) },
		"some series": func() { c.DeleteSomeEvicted(m, 0) },
	} {
		before := c.Evicted(m)
		deleteSamples()
		if after := c.Evicted(m); after == before || after.Count != 2 {
			t.Errorf("after a deletion from %s: %+v, want another version of %+v with 2 series", kind, after, before)
		}
	}
}
