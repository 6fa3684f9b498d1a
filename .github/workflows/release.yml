# Builds a tagged version and keeps its files with the run. It publishes nothing.
name: release
on:
  push:
    tags: ['v*']
permissions:
  contents: read
jobs:
  release:
    timeout-minutes: 180
    runs-on: ubuntu-24.04
    container: buildpack-deps:bookworm # with a newer glibc, the packages would not install on Debian 12
    steps:
      - uses: actions/checkout@v5.0.0
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-go@v6.0.0 # also keeps Go's caches
        with: {go-version: '1.27', check-latest: true}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update && apt-get install -y g++-aarch64-linux-gnu
      - run: make release SKIP=image # the container has no engine
      - uses: actions/upload-artifact@v4.6.2
        with: {name: release, path: bin/release, if-no-files-found: error}
  image:
    needs: release # which checks for patch releases and vulnerabilities
    timeout-minutes: 60
    runs-on: ubuntu-24.04 # the Dockerfile compiles in Debian 12
    steps:
      - uses: actions/checkout@v5.0.0
        with: {fetch-depth: 0, persist-credentials: false}
      - run: make release SKIP='patches vulnerabilities amd64 arm64'
      - uses: actions/upload-artifact@v4.6.2
        with: {name: image, path: bin/release, if-no-files-found: error}
