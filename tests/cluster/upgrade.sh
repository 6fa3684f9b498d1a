#!/usr/bin/env bash
# upgrade.sh FILE upgrades a cluster of that server, the last release, to this version, node by node and under load, and
# goes back (TestUpgrade). This version is built with the next format level, so that there is a new format to switch on.
set -euo pipefail
release=$(realpath "$1")
cd "$(dirname "$0")/../.."
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

module=github.com/raftmetrics/raftmetrics
level=$(awk -F '"' '/^var supported = / { print $2 + 1 }' application/cluster/meta/level.go)
go build -ldflags "-w -X $module/bootstrap.tagged=next -X $module/application/cluster/meta.supported=$level" -o "$folder/next" .
tests/go-test.sh -timeout 20m -v -run '^TestUpgrade' ./tests/cluster -binary "$folder/next" -release "$release"
