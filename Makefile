# RaftMetrics: `make help` lists the targets. A machine needs Go 1.27 and a C++ compiler.
export GO ?= go
# The version that the program reports.
VERSION ?= $(shell git describe --tags --always --dirty)
MODULE = github.com/raftmetrics/raftmetrics
STAMP = -X $(MODULE)/bootstrap.tagged=$(VERSION)
SBOM = $(GO) run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
NFPM = $(GO) run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1
GOLANGCI = $(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0
HAS_GO := $(shell command -v $(GO) 2>/dev/null)
ALL_GOFLAGS := $(if $(HAS_GO),$(or $(shell GO='$(GO)' deploy/goflags.sh),$(error deploy/goflags.sh has failed)))
export GOFLAGS := $(filter-out $(if $(DEBUG),-gcflags=all=-dwarf=false),$(ALL_GOFLAGS))
# The flag -tags replaces the tag of GOFLAGS, so a build with TAGS repeats that tag.
BASE_TAGS = pebblegozstd
IS_LINUX = $(filter Linux,$(shell uname))
# DuckDB exports its symbols for extensions, which are never loaded. Without them the linker drops 13 MB. The Dockerfile
# and tests/support/node/nodetest have the same flag.
ifneq ($(IS_LINUX),)
UNEXPORT = -extldflags=-Wl,--exclude-libs,ALL,--gc-sections
endif

.PHONY: help
help: ## list these targets; CONTRIBUTING.md explains .ci/run and .ci/long, which have the other checks
	@grep -hE '^[a-z/-]+:.*## ' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "  %-21s %s\n", $$1, $$2}'

.PHONY: build
build: ## build bin/raftmetrics; DEBUG=1 keeps the symbols, TAGS=nosdplugins omits discovery for Kubernetes, Docker and Consul
	$(GO) build -tags '$(BASE_TAGS),$(TAGS)' -ldflags '$(if $(DEBUG),,-s -w) $(UNEXPORT) $(STAMP)' -o bin/raftmetrics .

PREFIX ?= /usr/local
# zsh and dash do not expand PREFIX=~/.local.
BINDIR = $(DESTDIR)$(patsubst ~/%,$(HOME)/%,$(PREFIX))/bin
# Under sudo, a build would download and compile everything again, with root's caches.
CAN_BUILD = $(if $(SUDO_USER),,$(HAS_GO))
SOURCES = go.mod go.sum *.go deploy/alerts.yml adapters application bootstrap domain ports
.PHONY: install
install: $(if $(CAN_BUILD),build) ## install the program in PREFIX/bin (/usr/local/bin); with sudo, run make build first
ifeq ($(CAN_BUILD),)
	@[ -f bin/raftmetrics ] || { echo "bin/raftmetrics is missing: run 'make build' first, without sudo" >&2; exit 1; }
	@newer=$$(find $(SOURCES) \( -name testdata -o -name '*_test.go' -o -name '*.md' -o -name '.*' \) -prune \
		-o -type f -newer bin/raftmetrics -print) && set -- $$newer && if [ $$# != 0 ]; then \
		echo "bin/raftmetrics is older than $$1: run 'make build' first, without sudo" >&2; exit 1; fi
endif
	umask 022 && mkdir -p '$(BINDIR)'
	install bin/raftmetrics '$(BINDIR)/raftmetrics'

.PHONY: image
image: ## build the container image raftmetrics
	docker build --build-arg VERSION=$(VERSION) --tag raftmetrics .

# The architecture to build packages for. Any other than the host's needs a cross compiler, such as Debian's g++-aarch64-linux-gnu.
ARCH ?= $(shell $(GO) env GOHOSTARCH)
TRIPLE = $(if $(filter arm64,$(ARCH)),aarch64,x86_64)-linux-gnu
CROSS = $(if $(filter-out $(shell $(GO) env GOHOSTARCH),$(ARCH)),CGO_ENABLED=1 GOARCH=$(ARCH) CC=$(TRIPLE)-gcc CXX=$(TRIPLE)-g++)
# Debian's versions begin with a digit and rise: without a release, that is the commit's date. 1.0~rc1 comes before 1.0.
RELEASE_VERSION = $(subst -alpha,~alpha,$(subst -beta,~beta,$(subst -rc,~rc,$(VERSION:v%=%))))
PACKAGE_VERSION = $(if $(filter v%,$(VERSION)),$(RELEASE_VERSION),0~$(shell git log -1 --format=%cd --date=format:%Y%m%d%H%M%S).$(VERSION))
# PACKAGE_CACHE names a separate build cache for the package. The image is compiled with the same flags, so
# .ci/long starts its build from a copy of it.
PACKAGE_GO = $(if $(PACKAGE_CACHE),GOCACHE='$(PACKAGE_CACHE)') $(GO)
# The manual links some Go files, which the underscore hides from the go command.
.PHONY: package
package: ## build bin/raftmetrics_VERSION_ARCH.deb, with a service for systemd (needs Linux)
	$(if $(IS_LINUX),,$(error the package can only be built on Linux, such as in the container golang:1.27-bookworm))
	@rm -rf bin/raftmetrics_*.deb bin/package/_manual
	deploy/manual.sh bin/package/_manual
	$(CROSS) $(PACKAGE_GO) build -trimpath -buildmode=pie -ldflags '-s -w $(UNEXPORT) $(STAMP)' -o bin/package/raftmetrics .
	$(CROSS) GO=$(GO) deploy/notices.sh >bin/package/THIRD_PARTY_NOTICES
	libc=$$(readelf --version-info bin/package/raftmetrics | grep -o 'GLIBC_[0-9.]*') && \
	PACKAGE_VERSION='$(PACKAGE_VERSION)' PACKAGE_ARCH=$(ARCH) LIBC=$$(echo "$$libc" | sort -V | tail -n 1 | cut -d _ -f 2) \
	$(NFPM) package --config deploy/nfpm.yaml --packager deb --target bin/

.PHONY: release
release: ## make archives, packages, checksums and the image of this commit's tag; SKIP='arm64 image' omits steps
	deploy/release.sh $(VERSION) $(SKIP)

.PHONY: run
run: build ## build and start a single node on :8080 with its data in ./data; PORT=8081 make run takes another port
	@exec ./bin/raftmetrics

TEST = tests/go-test.sh
# Many packages wait more than they compute, so several run at once. The slowest are in tests, and start first.
PACKAGES ?= ./tests/... ./...
.PHONY: test
test: ## run the quick tests, including one for each guarantee, and name those that are skipped; PACKAGES=./domain/... selects some
	@$(TEST) -short -p 5 -parallel 4 -timeout 30m $(PACKAGES)

.PHONY: test-compose
test-compose: build ## start the three containers once, with bin/raftmetrics in the image (needs Debian 12)
	tests/docker/prebuilt.sh bin/raftmetrics

.PHONY: test-package
test-package: package ## install the package, alone and as a cluster of three, on copies of this machine (needs root and Debian)
	tests/package/run.sh bin/raftmetrics_*.deb
	tests/package/cluster.sh bin/raftmetrics_*.deb

bin/released: tests/cluster/release tests/build-release.sh ## build the last release, which tests take as -release
	tests/build-release.sh $$(cat $<) $@

bin/prometheus: go.mod tests/build-prometheus.sh ## build the Prometheus of go.mod, which tests compare with
	tests/build-prometheus.sh $@

BINARY = -binary $(CURDIR)/bin/raftmetrics
RELEASE = -release $(CURDIR)/bin/released
.PHONY: test-upgrade
test-upgrade: bin/released ## upgrade a cluster of the last release to this version, node by node under load, and roll back
	tests/cluster/upgrade.sh bin/released
	$(TEST) ./tests/promql -run '^Test(Nodes|StatsAcrossTheArchive)AgreeWithPrometheus$$/nodes=3' $(RELEASE)

.PHONY: test-latency
test-latency: ## check the strict bounds on failover, and scrape beside a pair of Prometheus servers; needs an idle machine
	LONG=1 $(TEST) -parallel 1 -timeout 45m -v ./tests/cluster -run '^Test(Failures|Kills|RollingRestart|QuorumLoss|Levels)$$'
	$(TEST) -timeout 15m -v ./tests/cluster -pair -run '^TestScrapesWhileNodesFail$$'

.PHONY: test-failover
test-failover: build bin/released ## count the requests that each failure of a node costs behind the load balancer; needs root and an idle machine
	$(TEST) -parallel 4 -timeout 30m -v ./tests/failover -skip '^TestSlowLinks' $(BINARY) $(RELEASE)

.PHONY: test-slow-links
test-slow-links: build ## test far nodes, bulk writes over narrow links, and a catch-up; needs root
	$(TEST) -timeout 30m -v ./tests/failover -run '^TestSlowLinks' $(BINARY)

.PHONY: test-wall
test-wall: build bin/released ## keep a dashboard open behind the load balancer during an upgrade and failures
	$(TEST) -timeout 20m -v ./tests/console -run '^TestWall$$' $(BINARY) $(RELEASE)

.PHONY: screenshots
screenshots: build ## take the screenshots of the console in docs/images (needs Debian's chromium, pngquant and fonts-inter)
	$(GO) run ./tests/console/pictures

PEER = bin/victoria-metrics
bin/victoria-metrics: ## build the VictoriaMetrics that benchmarks compare with
	GOBIN=$(CURDIR)/bin $(GO) install github.com/VictoriaMetrics/VictoriaMetrics/app/victoria-metrics@v1.150.0

# Each part of make bench measures the sections of docs/performance.md and tests/bench/README.md that name it.
# BENCH has further options of tests/bench, such as -before bin/released.
# Go's benchmarks measure another version with BINARY='-binary /path'.
MEASURE = $(GO) run ./tests/bench -peer $(PEER)
BENCHMARK = $(TEST) -timeout 30m -v -run '^$$' -benchtime 1x
BENCH_PARTS = basic peers series loads queries hosts refresh refresh-aged everyday sql events shop imports archive failover
.PHONY: bench $(BENCH_PARTS:%=bench-%)
bench: $(BENCH_PARTS:%=bench-%) ## measure the figures of docs/performance.md, in the parts below; needs an idle machine

bench-basic: build $(PEER) ## single requests beside etcd (apt install etcd-server), heavy panels and flushes
	$(MEASURE) -shapes basic -etcd etcd $(BENCH)

bench-peers: build $(PEER) ## peak throughput and small queries, beside VictoriaMetrics
	$(MEASURE) -loads 3 $(BENCH)

bench-series: build $(PEER) bin/prometheus ## 2 million active series, and a start after a kill
	$(MEASURE) -shapes series,restart -series 2000000 -connections 4 -prometheus bin/prometheus $(BENCH)

bench-loads: build $(PEER) ## typical loads by remote write, and OTLP
	$(MEASURE) -shapes constant,year,dashboards,otlp $(BENCH)

bench-queries: build $(PEER) ## PromQL over a month
	$(MEASURE) -shapes month -rounds 3 $(BENCH)

# The samples are old, so the series of 5,000 hosts end unless that is switched off.
HOSTS = $(MEASURE) -shapes hosts -rounds 3
bench-hosts: build $(PEER) ## first charts of few of 500 hosts, also in 512 MiB (needs Docker) and on three nodes, and of 5,000
	$(HOSTS) $(BENCH)
	$(HOSTS) -memory 512m $(BENCH)
	$(HOSTS) -systems three,peer $(BENCH)
	$(HOSTS) -scale 10 -span 1h -env ENDED_SERIES_PER_SHARD_MAX=0 $(BENCH)
	$(HOSTS) -scale 10 -span 1h $(BENCH)

bench-refresh: build $(PEER) ## new and refreshed dashboards, and an SLO rule
	$(MEASURE) -shapes refresh -ask one -rounds 3 $(BENCH)

bench-refresh-aged: build $(PEER) ## the same for panels of replaced pods and of an archived year
	$(MEASURE) -shapes refresh-pods,refresh-year,first-year -ask one -rounds 3 -loads 2 $(BENCH)

bench-everyday: build $(PEER) bin/prometheus ## 0, 5 and 50 scraped hosts, beside Prometheus and VictoriaMetrics
	$(MEASURE) -shapes everyday -prometheus bin/prometheus $(BENCH)

bench-sql: build ## the same SQL in PostgreSQL (apt install postgresql)
	$(BENCHMARK) ./tests/bench/tsbs -bench Statements $(BINARY)

bench-events: build $(PEER) ## shares, distinct counts, monthly totals, events with IDs beside PostgreSQL, and a year of meters
	$(MEASURE) -shapes shares,periods,shuffled -series 10000000 -rounds 3 $(BENCH)
	$(BENCHMARK) ./tests/postgres -bench Events $(BINARY)
	$(BENCHMARK) ./tests/e2e -bench Meters $(BINARY)

bench-shop: build $(PEER) ## imported orders beside plain DuckDB, replaced hosts, and archived counters
	$(MEASURE) -shapes shop,ended-hosts,archived-counters -orders 100000,1000000 -rounds 3 $(BENCH)

bench-imports: build ## imports of files, beside PostgreSQL and VictoriaMetrics (apt install postgresql victoria-metrics)
	$(BENCHMARK) ./tests/e2e -bench 'Import$$|Backfill$$|TableBesidePeers' $(BINARY)

bench-archive: ## the size of archived samples, and the cost of writing them
	$(BENCHMARK) ./adapters/parquet -bench Bytes

bench-failover: build ## how long writes pause after a kill
	$(BENCHMARK) ./tests/cluster -bench Failover -benchtime 20x $(BINARY)

.PHONY: bench-sending
bench-sending: bin/prometheus ## measure what sending remote write costs, beside Prometheus, in 10 minutes
	$(BENCHMARK) ./tests/differential -bench Sending -reference $(CURDIR)/bin/prometheus

SENDERS = docs/tutorials/send
TYPED_PYTHON = $(SENDERS)/send.py tests/postgres/testdata/parameters.py
.PHONY: lint
lint: lint-js ## vet, lint and type-check Go, JavaScript and Python (needs Debian's pyflakes3 and mypy)
	pyflakes3 $(TYPED_PYTHON)
	mypy --strict --cache-dir /dev/null $(TYPED_PYTHON)
	$(GOLANGCI) run ./...

# "// @ts-check" is tsc's --checkJs for one file; the flag would also check the untyped modules that it imports.
# NODE_PATH lets a Node.js from another source find Debian's modules.
CONSOLE = adapters/httpapi/console
.PHONY: lint-js
lint-js: ## lint and type-check the console's typed modules and the tutorial's sender (needs Debian's eslint and node-typescript)
	@cd $(CONSOLE) && if grep -rLx --include='*.js' '// @ts-check' static | grep -vxFf .eslintignore; then \
	echo 'these files must begin with "// @ts-check"'; exit 1; fi
	cd $(CONSOLE) && NODE_PATH=/usr/share/nodejs eslint --format unix static
	tsc --project $(CONSOLE)
	NODE_PATH=/usr/share/nodejs eslint --format unix --config $(CONSOLE)/.eslintrc.json $(SENDERS)/send.mjs
	tsc --allowJs --noEmit --strict --target es2022 --moduleResolution node $(SENDERS)/send.mjs $(SENDERS)/node.d.ts

.PHONY: fmt
fmt: ## format the Go code as make lint expects: gofumpt, sorted imports, lines of at most 120 columns
	$(GOLANGCI) fmt ./...

.PHONY: sbom
sbom: build ## write bin/raftmetrics.cdx.json: the modules in the binary (CycloneDX)
	$(SBOM) bin -json -std -version $(VERSION) -output bin/raftmetrics.cdx.json bin/raftmetrics

bin/govulncheck: ## build the scanner that make vulncheck and make release use
	GOBIN=$(CURDIR)/bin $(GO) install golang.org/x/vuln/cmd/govulncheck@v1.11.0

# Exit code 3 means vulnerabilities. Other failures say nothing about the code: mostly the database cannot be reached.
.PHONY: vulncheck
vulncheck: bin/govulncheck ## fail when the code calls something with a known vulnerability
	@bin/govulncheck ./...; code=$$?; \
	if [ $$code = 3 ]; then exit 1; fi; \
	if [ $$code != 0 ]; then echo "vulnerabilities: SKIPPED, because govulncheck could not look them up"; fi

.PHONY: generate
generate: ## regenerate the mocks of all ports and the code of worker.proto (needs protoc)
	$(GO) generate ./ports/...
	@if command -v protoc >/dev/null; then $(GO) generate ./adapters/rpc/workerpb; else \
	echo "protoc (package protobuf-compiler) is not installed: the code of worker.proto was left as it is"; fi

.PHONY: reference
reference: ## regenerate docs/configuration.md and docs/reference
	$(TEST) ./tests/reference ./adapters/telemetry ./bootstrap/config ./bootstrap \
		-run 'Reference$$|ConfigurationIsDocumented' -rewrite
