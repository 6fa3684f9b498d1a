//go:build !linux

package tmpfs

import "errors"

var errNoLinux = errors.New("tmpfs needs Linux")

// Mount fails on this system.
func Mount(string, int) error { return errNoLinux }

// SetFreeSpace fails on this system.
func SetFreeSpace(string, int64) error { return errNoLinux }

// Detach fails on this system.
func Detach(string) error { return errNoLinux }
