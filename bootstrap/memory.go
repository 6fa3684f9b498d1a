package bootstrap

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// nodeMemory implements system.Memory.
type nodeMemory struct{ node *Node }

// Usage implements system.Memory.
func (m nodeMemory) Usage() (used, reclaimable int64) {
	reclaimable = system.FreeHeapBytes() + m.node.parquet.ReclaimableBytes()
	if files := m.files(); files != nil {
		reclaimable += files.ReclaimableBytes()
	}
	return system.AnonymousBytes(), reclaimable
}

// Reclaim implements system.Memory.
func (m nodeMemory) Reclaim(ctx context.Context) {
	m.node.parquet.Reclaim()
	if files := m.files(); files != nil {
		files.Reclaim(ctx)
	}
	system.ReleaseFreeBytes()
}

// files returns the node's storage, or nil if that is in memory or not open yet.
func (m nodeMemory) files() outbound.DiskStorage {
	if member := m.node.member.Load(); member != nil {
		return member.storage.files
	}
	return nil
}
