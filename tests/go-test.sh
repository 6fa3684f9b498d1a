#!/usr/bin/env bash
# go-test.sh ARGUMENT... is go test as the Makefile and .ci run it: with a fixed seed unless SEED is set, and with a
# summary that names the skipped tests and their reasons.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}
export SEED=${SEED:-1}
GOFLAGS=$(deploy/goflags.sh)
export GOFLAGS

flags=(-json -vet=off) # make lint vets the code.
if [ "$(uname)" = Linux ] && command -v mold >/dev/null; then # Many test programs contain DuckDB, which it links faster.
	flags+=(-ldflags=-extldflags=-fuse-ld=mold)
fi
# Go's cache of results knows neither the programs that flags name, nor variables that TestMain reads.
if [ "$SEED${CASES:-}${LONG:-}" != 1 ] || [ "${1:-}" != -short ]; then
	flags+=(-count=1)
fi
exec "$go" run ./tests/summary "$go" test "${flags[@]}" "$@"
