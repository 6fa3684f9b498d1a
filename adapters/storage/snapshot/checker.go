package snapshot

import (
	"crypto/sha256"
	"hash"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Checker writes received data to another writer and compares it with its manifest.
type Checker struct {
	to       io.Writer
	manifest Manifest
	hash     hash.Hash
	taken    int64
}

// NewChecker returns a checker that writes to to.
func NewChecker(to io.Writer, m Manifest) *Checker {
	return &Checker{to: to, manifest: m, hash: sha256.New()}
}

// ErrData means that received data is not that of its manifest.
var ErrData = fault.New(fault.Corrupt, "snapshot_damaged",
	"the received data does not match the snapshot's manifest; it is fetched again")

// Write implements io.Writer. Data beyond the manifest's length is Corrupt and is not written.
func (c *Checker) Write(b []byte) (int, error) {
	if int64(len(b)) > c.manifest.Bytes-c.taken {
		return 0, ErrData
	}
	n, err := c.to.Write(b)
	c.taken += int64(n)
	c.hash.Write(b[:n])
	return n, err
}

// Check returns Corrupt unless length and checksum of the written data match the manifest.
func (c *Checker) Check() error {
	if c.taken != c.manifest.Bytes || [sha256.Size]byte(c.hash.Sum(nil)) != c.manifest.SHA256 {
		return ErrData
	}
	return nil
}
