//go:build !linux

package folder

// ReleaseZeros does nothing on this system.
func (f Dir) ReleaseZeros(uint64) error { return nil }

// ReleaseBlocks does nothing on this system.
func ReleaseBlocks(string, int64, map[int64]bool) error { return nil }
