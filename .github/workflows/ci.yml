# The script needs Debian 12, so it runs in a container. It reports the steps that need a container engine as skipped.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        part: [quick, lint, units, suites, random, cluster, race]
    timeout-minutes: 90
    runs-on: ubuntu-24.04
    container:
      image: buildpack-deps:bookworm
      options: --init --privileged # tests create namespaces and mounts
    steps:
      - uses: actions/checkout@v5.0.0
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-go@v6.0.0 # also keeps Go's caches
        with: {go-version: '1.27', check-latest: true}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run ${{ matrix.part }}
