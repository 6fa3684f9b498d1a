#!/usr/bin/env bash
# Builds the server of a commit, such as a release: tests/build-release.sh COMMIT FILE
# A second program, such as FILE-level7, is linked without the commit's highest format level. It stands in for the
# release before, and creates clusters whose level has not been raised.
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
# Another release of Go may encode data in another way, so the commit is built with the release that it requires.
required=$(awk '$1 == "go" { print $2 }' go.mod)
[[ $(go env GOVERSION) == go${required%.*}.* ]] || export GOTOOLCHAIN=go$required
module=github.com/raftmetrics/raftmetrics
flags="-w -X $module/bootstrap.tagged=release-${commit:0:12}"
lower=$(awk -F '"' '/^var supported = / { print $2 - 1 }' application/cluster/meta/level.go)
go build -ldflags "$flags -X $module/application/cluster/meta.supported=$lower" -o "$file-level$lower" .
go build -ldflags "$flags" -o "$file" .
