#!/bin/sh
# goflags.sh prints the GOFLAGS of the Makefile, tests/go-test.sh and .ci: the user's flags, followed by the project's.
# Every go command gets the same flags, so that all builds share one cache.
set -eu

# Without this tag Pebble compiles a C library for zstd, which the Raft log does not use.
flags="-tags=pebblegozstd"
# The programs are stripped, so debug information would only cost time. make build DEBUG=1 overrides this flag.
flags="$flags -gcflags=all=-dwarf=false"
# The compiler and the linker collect garbage less often. An exported GOGC would also reach the tests and their nodes.
flags="$flags '-toolexec=env GOGC=400'"

# The flags are there already if one of these scripts calls another.
users=$(GOTOOLCHAIN=local "${GO:-go}" env GOFLAGS)
echo "${users%" $flags"} $flags"
