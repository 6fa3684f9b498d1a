// The first step of a process's sandbox: see confine_linux.go.

#define _GNU_SOURCE // for O_PATH
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

// The errno of each restriction that the kernel rejected, or 0.
int raftmetrics_privileges_errno, raftmetrics_files_errno;

// Landlock's calls have the same numbers on all architectures. The headers of many systems are older than the kernel.
enum { create_ruleset = 444, add_rule = 445, restrict_self = 446, path_beneath = 1, read_file = 1 << 2 };

struct ruleset { uint64_t files, network, scopes; };
struct rule { uint64_t access; int32_t file; } __attribute__((packed));

// The rights that each kernel version can restrict: all file access, TCP, and access to other processes.
static const struct { struct ruleset deny; size_t size; } known[] = {
	{{0xffff, 3, 3}, 24}, // Linux 6.12
	{{0xffff, 3, 0}, 16}, // 6.10
	{{0x7fff, 3, 0}, 16}, // 6.7
	{{0x7fff, 0, 0}, 8},  // 6.2
	{{0x3fff, 0, 0}, 8},  // 5.19
	{{0x1fff, 0, 0}, 8},  // 5.13
};

// The files that the C library, the Go runtime and DuckDB's allocator read at startup.
static const char *const readable[] = {
	"/proc/self/maps", "/proc/sys/vm/overcommit_memory", "/sys/devices/system/cpu/online",
	"/sys/kernel/mm/transparent_hugepage/hpage_pmd_size",
};

static int restrict_files(void) {
	int rules = -1;
	for (size_t i = 0; rules < 0 && i < sizeof known / sizeof *known; i++)
		rules = syscall(create_ruleset, &known[i].deny, known[i].size, 0);
	if (rules < 0)
		return errno;
	for (size_t i = 0; i < sizeof readable / sizeof *readable; i++) {
		struct rule r = {read_file, open(readable[i], O_PATH | O_CLOEXEC)};
		if (r.file < 0)
			continue; // some machines have no such file
		syscall(add_rule, rules, path_beneath, &r, 0); // if this fails, the file stays inaccessible
		close(r.file);
	}
	int error = syscall(restrict_self, rules, 0) ? errno : 0;
	close(rules);
	return error;
}

// This runs before main, while the process has one thread. All later threads inherit its restrictions. The C library
// passes the program's arguments.
__attribute__((constructor)) static void raftmetrics_confine(int argc, char **argv) {
	if (argc != 2 || strcmp(argv[1], "run-statement"))
		return;
	// Make the OOM killer choose this process first. Some containers have no such file.
	int file = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	if (file >= 0) {
		if (write(file, "1000", 4) < 0) {} // denied in some containers
		close(file);
	}
	// During calls of DuckDB, Go's monitor thread would wake every 20 microseconds. Nothing here needs precise timers.
	prctl(PR_SET_TIMERSLACK, 2000000UL, 0, 0, 0);
	raftmetrics_privileges_errno = prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) ? errno : 0;
	raftmetrics_files_errno = restrict_files();
}
