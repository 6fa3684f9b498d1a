package cluster

// Upkeep is the state of the background work on a node's sealed files, summed over its replicas.
type Upkeep struct {
	SealedFiles int
	SealedBytes int64
	// SealBacklogBytes is what is due to move from heads into sealed files. It includes the conversion of shards that
	// were written below the level of SealedFiles.
	SealBacklogBytes int64
	// EraseBacklogBytes is the size of the sealed files that still hold deleted samples.
	EraseBacklogBytes int64
	// ScrubbedBytes is the part of SealedBytes whose checksum this process has checked.
	ScrubbedBytes int64
}
