#!/usr/bin/env bash
# emulate-arm64.sh COMMAND... runs a command for which programs for arm64 are executable, through qemu-user. A wrapper
# around the server would not do, since it executes itself for SQL. The emulator is registered in a user namespace, which
# needs Linux 6.7 and leaves this machine unchanged.
set -euo pipefail
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
mkdir "$scratch/formats"

# Programs are told that pages have 16 KiB, as on a Raspberry Pi 5, whose CPU this is. Each SQL process
# translates DuckDB's code again, which on a busy machine takes longer than a query may by default.
qemu=$(command -v qemu-aarch64)
cat >"$scratch/emulator" <<EOF
#!/bin/sh
export QUERY_TIMEOUT=10m
exec $qemu -cpu cortex-a76 -p 16384 -L /usr/aarch64-linux-gnu "\$@"
EOF
chmod +x "$scratch/emulator"

# An ELF header up to its field e_machine, which is 0xb7. The fields between the magic number and that one are ignored.
ignored=$(printf '\\x00%.0s' {1..14})
format=":arm64:M::\\x7fELF$ignored\\xb7\\x00:\\xff\\xff\\xff\\xff$ignored\\xff\\xff:$scratch/emulator:"

unshare --map-root-user --mount bash -ec '
	mount -t binfmt_misc none "$0"
	printf %s "$1" >"$0/register"
	exec "${@:2}"' "$scratch/formats" "$format" "$@"
