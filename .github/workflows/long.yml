# The script needs Debian 12, so it runs in a container. It reports the steps that need a container engine as skipped.
name: long
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        part: [search, storage, suites, integrations, operations, package, arm64, network, latency]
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
      - run: .ci/long ${{ matrix.part }}
