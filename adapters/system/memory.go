package system

import (
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Files with memory limits, relative to the root of the file system.
const (
	memInfoFile    = "proc/meminfo"
	selfCgroupFile = "proc/self/cgroup"
	cgroupDir      = "sys/fs/cgroup"
)

// MemoryBytes returns how much memory this process may use: the machine's, or the limit of its control group if that
// is less. root is the root of the file system. ok is false if neither can be read.
func MemoryBytes(root fs.FS) (bytes int64, ok bool) {
	bytes = math.MaxInt64
	if total, found := memTotal(root); found {
		bytes = total
	}
	for _, name := range limitFiles(root) {
		if limit, found := readLimit(root, name); found {
			bytes = min(bytes, limit)
		}
	}
	return bytes, bytes < math.MaxInt64
}

// memTotal reads the machine's memory, which the kernel reports in KiB.
func memTotal(root fs.FS) (int64, bool) {
	content, err := fs.ReadFile(root, memInfoFile)
	if err != nil {
		return 0, false
	}
	for line := range strings.Lines(string(content)) {
		rest, ok := strings.CutPrefix(line, "MemTotal:")
		if !ok {
			continue
		}
		kib, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(rest), "kB")), 10, 64)
		return kib << 10, err == nil
	}
	return 0, false
}

// limitFiles returns the files that may hold a limit: those of the cgroup and of all its ancestors. In a container the
// cgroup's own directory may not be visible; the root then has the container's limit.
func limitFiles(root fs.FS) (files []string) {
	content, _ := fs.ReadFile(root, selfCgroupFile) // without it only the root cgroups are checked
	for line := range strings.Lines("0::/\n0:memory:/\n" + string(content)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // hierarchy ID, controllers, path
		if len(fields) < 3 {
			continue
		}
		hierarchy, names := cgroupDir, []string{"memory.max", "memory.high"} // version 2
		if fields[1] != "" {
			if !slices.Contains(strings.Split(fields[1], ","), "memory") {
				continue
			}
			hierarchy, names = cgroupDir+"/memory", []string{"memory.limit_in_bytes", "memory.stat"} // version 1
		}
		for group := path.Clean("/" + fields[2]); ; group = path.Dir(group) {
			for _, name := range names {
				files = append(files, path.Join(hierarchy, group, name))
			}
			if group == "/" {
				break
			}
		}
	}
	return files
}

func readLimit(root fs.FS, name string) (int64, bool) {
	content, err := fs.ReadFile(root, name)
	if err != nil {
		return 0, false
	}
	text := string(content)
	// This line of memory.stat covers the ancestors that a container does not see.
	if _, rest, found := strings.Cut(text, "hierarchical_memory_limit "); found {
		text, _, _ = strings.Cut(rest, "\n")
	}
	limit, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64) // "max" means no limit
	return limit, err == nil && limit > 0
}
