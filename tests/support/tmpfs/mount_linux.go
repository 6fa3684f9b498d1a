package tmpfs

import (
	"fmt"
	"syscall"
)

// Mount mounts an empty file system of this size.
func Mount(directory string, bytes int) error {
	return syscall.Mount("tmpfs", directory, "tmpfs", 0, fmt.Sprintf("size=%d", bytes))
}

// SetFreeSpace resizes a mounted file system. It fails if the files outgrow the new size meanwhile.
func SetFreeSpace(directory string, bytes int64) error {
	var stat syscall.Statfs_t
	if err := syscall.Statfs(directory, &stat); err != nil {
		return err
	}
	used := int64(stat.Blocks-stat.Bfree) * stat.Bsize
	return syscall.Mount("tmpfs", directory, "tmpfs", syscall.MS_REMOUNT, fmt.Sprintf("size=%d", used+bytes))
}

// Detach unmounts a file system, even if a process still uses it.
func Detach(directory string) error { return syscall.Unmount(directory, syscall.MNT_DETACH) }
