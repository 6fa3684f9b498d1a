#!/bin/sh
# goflags.sh prints the GOFLAGS of the Makefile, tests/go-test.sh and .ci: the project's flags, and those of the user.
# Every go command gets the same flags, so that all builds share one cache.
set -eu

# The programs are stripped, so debug information would only cost time. make build DEBUG=1 removes this flag.
no_dwarf=-gcflags=all=-dwarf=false
# The compiler and the linker collect garbage less often. An exported GOGC would also reach the tests and their nodes.
fewer_collections="'-toolexec=env GOGC=400'"
# Without this tag Pebble compiles a C library for zstd, which the Raft log does not use.
tags=-tags=pebblegozstd

current=$(GOTOOLCHAIN=local "${GO:-go}" env GOFLAGS)
case $current in
*"$fewer_collections"*) echo "$current" ;; # One of these scripts has called another.
*) echo "$no_dwarf $fewer_collections $current $tags" ;; # Of two equal flags, the later one counts.
esac
