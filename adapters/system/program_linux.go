package system

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// ReleaseProgram unmaps the pages of the program's file, and lets the system take them first when it needs memory. Those that are
// used again come back from its cache. A start touches some 20 MiB that nothing else does. After a failure they stay.
func ReleaseProgram() {
	program, _ := os.Readlink("/proc/self/exe")
	mappings, _ := os.ReadFile("/proc/self/smaps")
	piece := 16 * uintptr(os.Getpagesize())
	for _, m := range unchangedMappings(string(mappings), program) {
		// Linux keeps files in units of up to 2 MiB, and maps and reclaims those as a whole. Advice about a part splits one.
		for at := m.begin; at+piece <= m.end; at += piece {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, at, piece, unix.MADV_COLD)
		}
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, m.begin, m.end-m.begin, unix.MADV_DONTNEED)
	}
}

type mapping struct{ begin, end uintptr }

// unchangedMappings returns the parts of memory that equal a file and cannot be written, by the text of smaps in proc(5). Pages
// that the loader has relocated, or that a debugger has changed, are anonymous or swapped there.
func unchangedMappings(smaps, file string) (all []mapping) {
	var m mapping
	unchanged := false
	for line := range strings.Lines(smaps) {
		fields := strings.Fields(line)
		switch {
		case len(fields) < 2:
		case !strings.HasSuffix(fields[0], ":"):
			_, err := fmt.Sscanf(fields[0], "%x-%x", &m.begin, &m.end)
			unchanged = err == nil && file != "" && strings.HasSuffix(line, "  "+file+"\n") && !strings.Contains(fields[1], "w")
		case fields[0] == "Anonymous:":
			unchanged = unchanged && fields[1] == "0"
		case fields[0] == "Swap:" && unchanged && fields[1] == "0": // it follows Anonymous
			all = append(all, m)
		}
	}
	return all
}
