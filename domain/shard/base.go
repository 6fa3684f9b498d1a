package shard

// Base is what the store of an incremental backup has already. The zero Base asks for a full copy.
type Base struct {
	Sealed SealedSet
	// Nodes names, for each shard, the node that the last backup has copied. Other replicas have other sealed files.
	Nodes map[ID]string
}
