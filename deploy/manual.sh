#!/usr/bin/env bash
# manual.sh DIRECTORY copies the manual and all that it links, for the package and the release archive.
set -euo pipefail
mkdir -p "$1"
directory=$(realpath "$1")
cd "$(dirname "$0")/.."
git ls-files -z docs deploy '*.md' adapters/format/native/native.go adapters/sql/duck/functions.txt \
	domain/metric/payload.go tests/bench/month/queries.go tests/bench/tsbs/statements_test.go |
	tar -c --null --files-from - | tar -x -C "$directory"
