#!/usr/bin/env bash
# Starts the stack on the Dockerfile's last stage, with a binary that is already built: tests/docker/prebuilt.sh FILE
set -euo pipefail
binary=$(realpath "$1")
cd "$(dirname "$0")/../.."
tests/docker/standin-images.sh runtime
context=$(mktemp -d)
image=raftmetrics-prebuilt-$$
trap 'rm -rf "$context"; docker image rm --force "$image" >/dev/null' EXIT
cp "$binary" "$context/raftmetrics"
cp --parents /etc/ssl/certs/ca-certificates.crt "$context"
deploy/notices.sh >"$context/THIRD_PARTY_NOTICES"
sed -n -e 's/--from=build //' -e '/^ARG RUNTIME_IMAGE/p' -e '/^FROM ${RUNTIME_IMAGE}/,$p' Dockerfile >"$context/Dockerfile"
docker build --quiet --tag "$image" "$context"
RAFTMETRICS_DOCKER=1 tests/go-test.sh -timeout 30m -v ./tests/docker -short -image "$image"
