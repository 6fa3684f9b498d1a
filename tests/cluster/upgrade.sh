#!/usr/bin/env bash
# Upgrades a cluster of the last release to this version, node by node and under load, and goes back (TestUpgrade). The
# file release names the commit of that release. This version is built with the next format level, so that there is a new
# format to switch on.
set -euo pipefail
cd "$(dirname "$0")/../.."
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

tests/build-release.sh "$(cat tests/cluster/release)" "$folder/release"
module=github.com/raftmetrics/raftmetrics
level=$(awk -F '"' '/^var supported = / { print $2 + 1 }' application/cluster/meta/level.go)
go build -ldflags "-X $module/bootstrap.tagged=next -X $module/application/cluster/meta.supported=$level" -o "$folder/next" .
go test -count=1 -timeout 20m -v -run '^TestUpgrade' ./tests/cluster -binary "$folder/next" -release "$folder/release"
