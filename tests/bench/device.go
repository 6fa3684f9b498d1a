package main

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// device is the statistics file of a block device (Linux only), or "" for none.
type device string

// deviceOf returns the device that has a folder. File systems such as tmpfs and overlayfs have none.
func deviceOf(folder string) device {
	var info syscall.Stat_t
	if err := syscall.Stat(folder, &info); err != nil {
		return ""
	}
	number := uint64(info.Dev) //nolint:unconvert // its type depends on the platform
	d := device(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(number), unix.Minor(number)))
	if _, err := d.writtenBytes(); err != nil {
		return ""
	}
	return d
}

// ownDevice returns the device of a system, unless another of them or the operating system writes to it too.
func ownDevice(s *system, all []*system) device {
	d := deviceOf(s.folder)
	shares := func(other *system) bool { return other != s && deviceOf(other.folder) == d }
	if d == deviceOf("/") || slices.ContainsFunc(all, shares) {
		return ""
	}
	return d
}

// writtenBytes returns what the device has been sent by anyone, including the file system's journal.
func (d device) writtenBytes() (int64, error) {
	const sectorsWritten, sectorBytes = 6, 512 // the field, and its unit on every device
	content, err := os.ReadFile(string(d))
	if err != nil {
		return 0, err
	}
	fields := strings.Fields(string(content))
	if len(fields) <= sectorsWritten {
		return 0, fmt.Errorf("%s has only %d fields", d, len(fields))
	}
	sectors, err := strconv.ParseInt(fields[sectorsWritten], 10, 64)
	return sectors * sectorBytes, err
}

// flushedBytes is writtenBytes after the page cache has been written back. It is 0 without a device.
func (d device) flushedBytes() (int64, error) {
	if d == "" {
		return 0, nil
	}
	syscall.Sync()
	return d.writtenBytes()
}
