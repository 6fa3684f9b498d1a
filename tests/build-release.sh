#!/usr/bin/env bash
# Builds the server of a commit, such as a release: tests/build-release.sh COMMIT FILE
# FILE-level6 is the same with the highest format level 6, and stands in for earlier releases.
set -euo pipefail
commit=$1 file=$2
[[ $file == /* ]] || file=$PWD/$file
cd "$(dirname "$0")/.."
if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
	echo "This clone lacks commit $commit, a release. Get it with: git fetch --unshallow" >&2
	exit 1
fi
source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
git archive "$commit" | tar -x -f - -C "$source"
cd "$source"
# Up to 695281ac, timestamps have a method AppendText. Go 1.27's encoding/json calls it, and would store strings where
# these releases, built with Go 1.26, store numbers.
if grep -rq 'Timestamp) AppendText' domain; then
	"$(go env GOROOT)/bin/gofmt" -w -r 'AppendText -> AppendString' adapters domain
fi
module=github.com/raftmetrics/raftmetrics
flags="-w -X $module/bootstrap.tagged=release-${commit:0:12}"
go build -ldflags "$flags -X $module/application/cluster/meta.supported=6" -o "$file-level6" .
go build -ldflags "$flags" -o "$file" .
