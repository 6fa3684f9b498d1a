package shard

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// SealedSuffix ends the name of a sealed file.
const SealedSuffix = ".sealed"

// SealedFile identifies an immutable file with older samples of a shard. The shard's head lists its sealed files.
type SealedFile struct {
	SHA256 [sha256.Size]byte
	Bytes  int64
}

// Name returns the name of the file, which is its checksum. Files of the same name therefore have the same content.
func (f SealedFile) Name() string { return hex.EncodeToString(f.SHA256[:]) + SealedSuffix }

// ParseSealedName returns the checksum in the name of a sealed file, and whether it is such a name.
func ParseSealedName(name string) (sum [sha256.Size]byte, ok bool) {
	decoded, err := hex.DecodeString(strings.TrimSuffix(name, SealedSuffix))
	if err != nil || len(decoded) != len(sum) {
		return sum, false
	}
	sum = [sha256.Size]byte(decoded)
	return sum, SealedFile{SHA256: sum}.Name() == name
}

// SealedBytes returns the size of all files.
func SealedBytes(files []SealedFile) (bytes int64) {
	for _, f := range files {
		bytes += f.Bytes
	}
	return bytes
}

// SealedSet is a set of sealed files, by their checksums. The nil set is empty.
type SealedSet map[[sha256.Size]byte]bool

// Lacks returns those of files that are not in the set, in their order.
func (s SealedSet) Lacks(files []SealedFile) (lacking []SealedFile) {
	for _, f := range files {
		if !s[f.SHA256] {
			lacking = append(lacking, f)
		}
	}
	return lacking
}
