package system

/*
#define _GNU_SOURCE
#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#ifndef MADV_COLD
#define MADV_COLD 20 // kernels before 5.4 refuse it
#endif

// Only segments that were never writable equal their file: the loader relocates others, and protects them afterwards.
static int release_segments(struct dl_phdr_info *object, size_t size, void *data) {
	const ElfW(Addr) page = sysconf(_SC_PAGESIZE), piece = 16 * page;
	for (int i = 0; i < object->dlpi_phnum; i++) {
		const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
		ElfW(Addr) begin = (object->dlpi_addr + segment->p_vaddr + page - 1) / page * page;
		ElfW(Addr) end = (object->dlpi_addr + segment->p_vaddr + segment->p_filesz) / page * page;
		if (segment->p_type != PT_LOAD || segment->p_flags & PF_W || begin >= end) {
			continue;
		}
		// Linux keeps files in units of up to 2 MiB, and maps and reclaims those as a whole. Advice about a part splits one.
		for (ElfW(Addr) at = begin; at + piece <= end; at += piece) {
			madvise((void *)at, piece, MADV_COLD);
		}
		madvise((void *)begin, end - begin, MADV_DONTNEED);
	}
	return 1; // the first object is the program
}

static void release_program(void) { dl_iterate_phdr(release_segments, NULL); }
*/
import "C"

// ReleaseProgram unmaps the pages of the program's file, and lets the system take them first when it needs memory. Those that are
// used again come back from its cache. A start touches some 20 MiB that nothing else does.
func ReleaseProgram() { C.release_program() }
