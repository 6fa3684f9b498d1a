package admission

import "syscall"

// platformAcceptErrors are the transient errors of accept(2) that only Linux has.
var platformAcceptErrors = []error{syscall.ENONET}
