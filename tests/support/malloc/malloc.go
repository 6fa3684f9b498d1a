// Package malloc measures the C heap for tests, which cannot use cgo themselves.
package malloc

/*
#cgo CFLAGS: -Wno-deprecated-declarations
#include <stdlib.h>
#ifdef __GLIBC__
#include <malloc.h>
static int in_use(void) { return mallinfo().uordblks; }
#else
static int in_use(void) { return 0; }
#endif
*/
import "C"

// InUse returns the bytes of small allocations, or 0 without glibc.
func InUse() int { return int(C.in_use()) }
