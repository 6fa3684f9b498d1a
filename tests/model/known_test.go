package model

// fixedSinceRelease lists the steps that the last release lacks or gets wrong. They wait until no node runs it.
var fixedSinceRelease = []string{
	"disk-crawls", "two-faults", // It elects no leader if the quorum needs a slow disk.
	"store-hangs", "store-fails", // It takes minutes to report most failures.
	"log-damaged", "record-damaged", // It takes some damage for a torn tail, and gives up a shard for its pointer.
}
