# RaftMetrics: `make help` lists the main targets. A machine needs Go 1.26 and a C++ compiler.
GO ?= go
# The version that the program reports.
VERSION ?= $(shell git describe --tags --always --dirty)
MODULE = github.com/raftmetrics/raftmetrics
STAMP = -X $(MODULE)/bootstrap.tagged=$(VERSION)
SBOM = $(GO) run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
NFPM = $(GO) run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0
GOLANGCI = $(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
ACTIONLINT = $(GO) run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
COVER_MIN = 90
# Without this tag Pebble compiles a C library for zstd, which the Raft log does not use. Every go command gets it, so
# that they share one build cache.
BASE_TAGS = pebblegozstd
HAS_GO := $(shell command -v $(GO) 2>/dev/null)
export GOFLAGS := $(filter-out -tags=%,$(if $(HAS_GO),$(shell GOTOOLCHAIN=local $(GO) env GOFLAGS))) -tags=$(BASE_TAGS)
IS_LINUX = $(filter Linux,$(shell uname))
# For builds that compile everything again anyway, and whose debug information nobody reads.
NO_DWARF = -gcflags=all=-dwarf=false

.PHONY: help
help: ## list the main targets; tests/README.md and the Makefile have the others
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "  %-16s %s\n", $$1, $$2}'

# The oldest patch release of each Go version without known vulnerabilities, as in SECURITY.md.
PATCHED_GO = 1.26.10 1.27.3
.PHONY: check-go
check-go:
	@used=$$($(GO) env GOVERSION | sed -n 's/^go\([0-9]*\.[0-9]*\.[0-9]*\).*/\1/p'); \
	for patched in $(PATCHED_GO); do \
		if [ "$${used%.*}" = "$${patched%.*}" ] && [ "$${used##*.}" -lt "$${patched##*.}" ]; then \
			echo "Go $$used has known vulnerabilities: for production, build with $$patched or later (see SECURITY.md)" >&2; \
		fi; \
	done

.PHONY: build
build: check-go ## build bin/raftmetrics; DEBUG=1 keeps the symbols, TAGS=nosdplugins omits discovery for Kubernetes, Docker and Consul
	$(GO) build -tags '$(BASE_TAGS),$(TAGS)' -ldflags '$(if $(DEBUG),,-s -w) $(STAMP)' -o bin/raftmetrics .

PREFIX ?= /usr/local
# zsh and dash do not expand PREFIX=~/.local.
BINDIR = $(DESTDIR)$(patsubst ~/%,$(HOME)/%,$(PREFIX))/bin
# Under sudo, a build would download and compile everything again, with root's caches.
CAN_BUILD = $(if $(SUDO_USER),,$(HAS_GO))
.PHONY: install
install: $(if $(CAN_BUILD),build,check-built) ## install the program in PREFIX/bin (/usr/local/bin); with sudo, run make build first
	umask 022 && mkdir -p '$(BINDIR)'
	install bin/raftmetrics '$(BINDIR)/raftmetrics'

SOURCES = go.mod go.sum *.go deploy/alerts.yml adapters application bootstrap domain ports
.PHONY: check-built
check-built:
	@[ -f bin/raftmetrics ] || { echo "bin/raftmetrics is missing: run 'make build' first, without sudo" >&2; exit 1; }
	@newer=$$(find $(SOURCES) \( -name testdata -o -name '*_test.go' -o -name '*.md' -o -name '.*' \) -prune \
		-o -type f -newer bin/raftmetrics -print) && set -- $$newer && if [ $$# != 0 ]; then \
		echo "bin/raftmetrics is older than $$1: run 'make build' first, without sudo" >&2; exit 1; fi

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
# PACKAGE_CACHE names a separate build cache for the package. The image is compiled with the same flags, so make
# test-docker starts from a copy of it.
PACKAGE_GO = $(if $(PACKAGE_CACHE),GOCACHE='$(PACKAGE_CACHE)') $(GO)
# The manual links some Go files, which the underscore hides from the go command.
.PHONY: package
package: ## build bin/raftmetrics_VERSION_ARCH.deb, with a service for systemd (needs Linux)
	$(if $(IS_LINUX),,$(error the package can only be built on Linux, such as in the container golang:1.26-bookworm))
	@rm -rf bin/raftmetrics_*.deb bin/package/_manual
	deploy/manual.sh bin/package/_manual
	$(CROSS) $(PACKAGE_GO) build -trimpath -buildmode=pie $(NO_DWARF) -ldflags '-s -w $(STAMP)' -o bin/package/raftmetrics .
	$(CROSS) GO=$(GO) deploy/notices.sh >bin/package/THIRD_PARTY_NOTICES
	libc=$$(readelf --version-info bin/package/raftmetrics | grep -o 'GLIBC_[0-9.]*') && \
	PACKAGE_VERSION='$(PACKAGE_VERSION)' PACKAGE_ARCH=$(ARCH) LIBC=$$(echo "$$libc" | sort -V | tail -n 1 | cut -d _ -f 2) \
	$(NFPM) package --config deploy/nfpm.yaml --packager deb --target bin/

.PHONY: release
release: # make archives, packages, checksums and the image of this commit's tag; SKIP='arm64 image' omits steps
	deploy/release.sh $(VERSION) $(SKIP)

.PHONY: run
run: build ## build and start a single node on :8080 with its data in ./data; PORT=8081 make run takes another port
	@exec ./bin/raftmetrics

# Random tests use this seed, so a failure is the change's. .ci/long passes a fresh one.
export SEED ?= 1
export RAPID_SEED = $(SEED)
# Many test programs contain DuckDB, which mold links faster. make lint vets the code.
LINKER = $(if $(and $(IS_LINUX),$(shell command -v mold 2>/dev/null)),-ldflags=-extldflags=-fuse-ld=mold)
# SUMMARY runs go test -json, and ends with the skipped tests and their reasons.
SUMMARY = $(GO) run $(MODULE)/tests/summary
# Go's cache of results misses variables that are read before the tests begin, so it serves only the default seed.
TEST = $(SUMMARY) $(GO) test -json -vet=off $(LINKER) $(if $(filter-out 1,$(SEED)),-count=1)
# Many packages wait more than they compute, so several run at once, the slowest first.
PACKAGES = ./tests/cluster ./adapters/storage/duckdb ./bootstrap ./tests/releases \
	$(patsubst $(MODULE)%,.%,$(shell $(GO) list -find ./...))
SHORT = $(TEST) -short -parallel 4 -timeout 30m
OWN_TARGET = ./tests/collector ./tests/differential ./tests/discovery ./tests/failover ./tests/faults

# make test has five minutes on two cores, so it leaves three things to .ci/run:
# - In COSTLY, whose tests start nodes or write shard files, all but the golden files and the guarantees' tests, which
#   the table in CONTRIBUTING.md names.
# - NOT_QUICK: the suites with third-party programs or hostile input, and the tests of the benchmarks and of the model.
# - HEAVY: the tests of other packages that take seconds each.
COSTLY = ./tests/cluster ./adapters/storage/duckdb ./tests/releases ./tests/promql
GUARANTEES = $(shell grep '^|' CONTRIBUTING.md | grep -o '`Test[A-Za-z0-9]*`' | tr -d '`')
QUICK_OF_COSTLY = $(GUARANTEES) TestGoldenFile TestGoldenEndedFile
NOT_QUICK = $(OWN_TARGET) ./tests/console ./tests/e2e ./tests/hostile% ./tests/postgres ./adapters/promconfig/plugins \
	./tests/bench% ./tests/decoders ./tests/docker ./tests/model
HEAVY = TestAgentsMaySendLargeBodies TestCorpusAgrees TestEqualsShards TestOperatorConfirmsAClockJump \
	TestReleaseSkipsOnlyNamedSteps TestRequiredDeletionIsRecordedOrRejected TestRunawayStatementsEnd \
	TestSalvageOmitsOnlyDamagedBlocks TestSelectionsKeepResults TestShrinkFreesWhatStatementsLeaveBehind \
	TestSmallNodeKeepsLogSmall TestSmallestMemtableAcceptsLargeBatches TestStatementsAreCached \
	TestStatementsReadWhatTheyNeed TestSumsInEveryOperator TestTemplatesAreBounded \
	TestEachPackageRunsOnce TestInstallBuildsOnlyAsTheUser TestRepositoryIsSelfContained
# any_of is a pattern for the tests with these names.
any_of = '^($(shell echo $(1) | tr ' ' '|'))$$'

.PHONY: test test-guarantees test-units
test: ## run the quick tests, including one for each guarantee, and name those that are skipped
	@$(MAKE) --no-print-directory --keep-going --jobs 2 test-guarantees test-units
	@printf '%s\n' '' 'Passed. Left to .ci/run and .ci/long:' \
		'- the suites $(subst %,,$(NOT_QUICK:./%=%))' \
		'- all but the guarantees and golden files in $(COSTLY:./%=%)' \
		'- $(HEAVY)' | fold -s -w 120
test-guarantees:
	@$(SHORT) -p 2 -run $(call any_of,$(QUICK_OF_COSTLY)) $(COSTLY)
test-units:
	@$(SHORT) -p 3 -skip $(call any_of,$(HEAVY)) $(filter-out $(COSTLY) $(NOT_QUICK),$(PACKAGES))

.PHONY: test-long
test-long: cover test-suites test-cluster test-slow test-discovery # run the unit, end-to-end and cluster tests without -short

# The packages whose tests do less with -short. .ci/run runs SUITES in full and SLOW with -short, and .ci/long runs SLOW
# in full.
SUITES = ./tests/e2e ./tests/postgres ./tests/releases ./bootstrap ./tests/hostile/links ./tests/wire ./adapters/promconfig/plugins ./adapters/storage/memory ./tests/arch ./tests/sim
SLOW = ./adapters/storage/duckdb ./tests/console ./tests/promql ./tests/hostile ./tests/decoders ./adapters/parquet
# test-short runs what make test leaves out of the packages that no other step of .ci/run covers.
REMAINING = $(filter-out $(OWN_TARGET) $(SUITES) ./tests/cluster ./tests/model ./domain/% ./application/%,$(PACKAGES))
WITH_HEAVY = $(patsubst %/,%,$(dir $(shell grep -rlw --include='*_test.go' $(addprefix -e ,$(HEAVY)) .)))
.PHONY: test-short test-suites test-cluster test-slow
test-short:
	@$(SHORT) -p 4 -skip $(call any_of,$(QUICK_OF_COSTLY)) $(filter $(COSTLY) $(NOT_QUICK),$(REMAINING))
	@$(SHORT) -p 4 -run $(call any_of,$(HEAVY)) $(filter $(WITH_HEAVY),$(filter-out $(COSTLY) $(NOT_QUICK),$(REMAINING)))
	$(TEST) -tags $(BASE_TAGS),clockoffset ./adapters/system -run Offset
test-suites:
	$(TEST) -p 3 -parallel 3 -timeout 30m $(SUITES)
test-cluster: # alone, because it checks latency bounds
	$(TEST) -parallel 4 -timeout 30m ./tests/cluster
test-slow:
	$(TEST) -p 3 -parallel 3 -timeout 45m $(SLOW)

.PHONY: test-levels
test-levels: # the storage contract at every format level
	$(SHORT) ./adapters/storage/duckdb -run '^TestContractAtEachLevel$$' -levels

# The tests of real nodes whose operations or faults are random. .ci/run has them with the default seed.
RANDOM_OF_NODES = TestDamage TestForget TestKill TestKillWhileStarting TestMonitoringUnderRandomFaults TestRandomSQL \
	TestRoutingUnderFaults TestRulesSurviveFailover TestScrapesWhileNodes.* TestArchive
.PHONY: test-random
test-random:
	$(TEST) -p 1 -parallel 4 -timeout 30m -run $(call any_of,$(RANDOM_OF_NODES)) ./tests/e2e ./tests/cluster

.PHONY: test-sim
test-sim: # further seeds of the simulation
	$(TEST) -count=1 -timeout 10m ./tests/sim -first=$$(($(SEED) + 200)) -seeds=1800

.PHONY: test-discovery
test-discovery: bin/prometheus
	$(TEST) -count=1 -timeout 30m ./tests/discovery -prometheus $(CURDIR)/bin/prometheus

bin/otelcol: $(wildcard tests/collector/otelcol/*)
	$(GO) build -C tests/collector/otelcol -ldflags '-s -w' -o $(CURDIR)/$@ .

.PHONY: test-collector
test-collector: bin/otelcol # run deploy/otel-collector.yml in two real OpenTelemetry Collectors
	$(TEST) -count=1 ./tests/collector -collector $(CURDIR)/bin/otelcol

.PHONY: test-other-stores
test-other-stores: # migrate from real servers by the manual (apt install influxdb victoria-metrics)
	$(TEST) -count=1 ./tests/e2e -run '^TestOtherStores$$' -other-stores

.PHONY: test-large
test-large: # run the tests that need a size or -long, at modest sizes
	$(TEST) -count=1 -timeout 30m -v ./adapters/storage/duckdb -run '^Test(Churn|ReplacedSeries)$$' -churn 100000
	$(TEST) -count=1 -parallel 3 -timeout 30m -v ./tests/cluster -shard-mb 50 -outage-mb 20 -archive-size-pods 100 \
		-run '^Test(LargeShardMoves|BytesAfterAnOutage|ArchiveBoundsLocalSize)$$'
	$(TEST) -count=1 -parallel 3 -timeout 30m -v ./tests/cluster -long \
		-run '^Test(BytesToGateway|FailingFlushes|NodeWithoutWebhook|WorkThatNoNodeCanDo)$$'

.PHONY: test-radosgw
test-radosgw: # run the archive and backups against Ceph's S3 gateway (apt install radosgw ceph-mon ceph-osd)
	$(TEST) -count=1 -timeout 30m -v ./tests/cluster -run '^TestRadosgw$$' -radosgw

.PHONY: bench-wrong-input
bench-wrong-input: # compare the time of each decoder for wrong and for valid samples
	$(TEST) -timeout 30m -run '^$$' -bench WrongInput -benchtime 1x ./tests/decoders

.PHONY: test-latency
test-latency: # check the strict bounds on failover, and scrape beside a pair of Prometheus servers; needs an idle machine
	$(TEST) -count=1 -parallel 1 -timeout 45m -v ./tests/cluster -long \
		-run '^Test(Failures|Kills|RollingRestart|QuorumLoss|Levels)$$'
	$(TEST) -count=1 -timeout 15m -v ./tests/cluster -pair -run '^TestScrapesWhileNodesFail$$'

.PHONY: test-failover test-slow-links bench-links
FAILOVER = $(TEST) -count=1 -timeout 30m -v ./tests/failover -binary $(CURDIR)/bin/raftmetrics -release $(CURDIR)/bin/released
test-failover: build bin/released # count the requests that each failure of a node costs behind the load balancer; needs root and an idle machine
	$(FAILOVER) -parallel 4 -skip '^TestSlowLinks'
test-slow-links: build # far nodes, bulk writes over narrow links, and a catch-up; needs root
	$(FAILOVER) -run '^TestSlowLinks'
bench-links: build bin/released # compare with the last release: writes over fast and slow links, and an idle cluster; needs root
	$(FAILOVER) -run '^Test(BulkIngestOverSlowLinks|IdleCost|WritesBesideRelease)$$' -compare 10m

bin/released: tests/cluster/release tests/build-release.sh
	tests/build-release.sh $$(cat $<) $@

# One fault of a machine would take much of a fixed seed's time, so a script in testdata has those.
MODEL = $(TEST) -count=1 -timeout 30m -v ./tests/model -seed 16 -without machines,four-nodes
.PHONY: test-model test-model-size test-model-upgrade
test-model: # compare real nodes with a model under random operations and faults: three minutes of fixed seeds
	$(MODEL) -clusters 3 -duration 150s -with scrape,seals -script 'testdata/*.txt'
test-model-size:
	$(MODEL) -size -skip '^TestModel$$'
test-model-upgrade: bin/released
	$(MODEL) -run '^TestModel$$' -clusters 2 -duration 90s -with upgrade -release $(CURDIR)/bin/released

bin/prometheus: go.mod tests/build-prometheus.sh
	tests/build-prometheus.sh $@

DIFFERENTIAL = $(TEST) -count=1 -v ./tests/differential -reference $(CURDIR)/bin/prometheus
.PHONY: test-prometheus
test-prometheus: bin/prometheus # compare real nodes with Prometheus under random edits: two minutes of fixed seeds
	$(DIFFERENTIAL) -timeout 30m -seed 1 -lanes 3 -steps 6 -duration 100s

.PHONY: soak-sending bench-sending
soak-sending: bin/prometheus # send remote write for 30 minutes of kills, a replacement and an outage; SOAK passes flags
	$(DIFFERENTIAL) -timeout 0 -run SendingUnderFaults -send-for 30m $(SOAK)
bench-sending: bin/prometheus # measure what sending remote write costs, beside Prometheus, in 10 minutes
	$(DIFFERENTIAL) -timeout 0 -run '^$$' -bench Sending -benchtime 1x $(BENCH)

.PHONY: soak soak-model soak-prometheus
soak: # run both with fresh seeds for an hour; SOAK='-duration 8h -clusters 4' and SOAK_PROMETHEUS pass flags
	$(MAKE) --keep-going --jobs 2 soak-model soak-prometheus
soak-model:
	$(TEST) -count=1 -timeout 0 -v ./tests/model -duration 1h -clusters 2 -steps 1000 -continue \
		-logs $(CURDIR)/bin/soak $(SOAK)
soak-prometheus: bin/prometheus
	$(DIFFERENTIAL) -timeout 0 -duration 1h -lanes 2 -continue $(SOAK_PROMETHEUS)

.PHONY: test-faults
test-faults: # inject I/O errors, power cuts and flipped bits into real nodes: a fixed sample of the points
	$(TEST) -count=1 -parallel 6 -timeout 30m -v ./tests/faults

.PHONY: test-faults-all
test-faults-all: # the same at every point; FAULTS='-depth 8 -seed 2' passes flags
	$(TEST) -count=1 -parallel 4 -timeout 0 -v ./tests/faults -percent 100 -lanes 3 $(FAULTS)

.PHONY: test-docker
test-docker: # build the image, start the three containers and break each of them (needs a container engine)
	tests/docker/standin-images.sh
	RAFTMETRICS_DOCKER=1 $(TEST) -count=1 -timeout 45m -v ./tests/docker -build-cache '$(PACKAGE_CACHE)'

.PHONY: test-compose
test-compose: build # start the three containers once, with bin/raftmetrics in the image (needs Debian 12)
	tests/docker/prebuilt.sh bin/raftmetrics

.PHONY: test-package
test-package: package # install the package, alone and as a cluster of three, on copies of this machine (needs root and Debian)
	tests/package/run.sh bin/raftmetrics_*.deb
	tests/package/cluster.sh bin/raftmetrics_*.deb

.PHONY: test-runbooks
test-runbooks: bin/released # follow the operators' procedures in their situations, and test the load balancer (needs haproxy)
	$(TEST) -count=1 -parallel 2 -timeout 45m -v ./tests/e2e -run '^Test(Accidents|Balancer)$$' \
		-runbooks -release $(CURDIR)/bin/released

.PHONY: test-late-senders
test-late-senders: bin/released # take clusters through outages after which senders are late or dead
	$(TEST) -count=1 -parallel 3 -v ./tests/cluster -run '^TestLateSendersLoseNoPage$$' -release $(CURDIR)/bin/released

.PHONY: test-upgrade
test-upgrade: bin/released # upgrade a cluster of the last release to this version, node by node under load, and roll back
	tests/cluster/upgrade.sh bin/released
	$(TEST) -count=1 ./tests/promql -run '^TestNodesAgreeWithPrometheus$$/nodes=3' -release $(CURDIR)/bin/released

# The packages that compute results or stored bytes from floats, and need no C compiler.
NUMERIC = ./domain/aggregate ./domain/rangefunc ./domain/metric ./domain/merge ./domain/query/rawdata \
	./application/command ./adapters/storage/chunk ./adapters/format/decimal
.PHONY: test-arm-numeric
test-arm-numeric: # run the numeric tests for arm64 (needs Debian's qemu-user)
	$(SUMMARY) env CGO_ENABLED=0 GOARCH=arm64 $(GO) test -json -vet=off -short -timeout 30m -exec qemu-aarch64 $(NUMERIC)

# Everything is compiled again, which is faster without debug information and the plugins for service discovery.
ARM = $(CURDIR)/bin/arm64/raftmetrics
EMULATED = tests/emulate-arm64.sh $(TEST) -count=1 -parallel 2 -timeout 45m -v
.PHONY: build-arm test-arm
build-arm: ARCH = arm64
build-arm:
	$(CROSS) $(GO) build -tags $(BASE_TAGS),nosdplugins,clockoffset $(NO_DWARF) -ldflags=-w -o $(ARM) .
test-arm: build-arm # run the program for arm64 (needs Linux 6.7, and Debian's qemu-user and g++-aarch64-linux-gnu)
	$(EMULATED) ./tests/e2e -run '^TestReleaseArchive$$' -binary $(ARM)
	$(EMULATED) ./tests/releases -run '^TestStored$$' -binary $(ARM)
	$(EMULATED) ./tests/cluster -run '^TestMixedArchitectures$$' -foreign $(ARM)

.PHONY: test-wall test-firefox
test-wall: build bin/released # keep a dashboard open behind the load balancer during an upgrade and failures
	$(TEST) -count=1 -timeout 20m -v ./tests/console -run '^TestWall$$' \
		-binary $(CURDIR)/bin/raftmetrics -release $(CURDIR)/bin/released
test-firefox: build # use the console in Firefox, in a network of its own; needs root
	$(TEST) -count=1 -exec $(CURDIR)/tests/isolate.sh -v ./tests/console -run '^TestFirefox$$' \
		-binary $(CURDIR)/bin/raftmetrics -firefox

.PHONY: screenshots
screenshots: build # take the screenshots of the console in docs/images (needs Debian's chromium, pngquant and fonts-inter)
	$(GO) run ./tests/console/pictures

PEER = bin/victoria-metrics
$(PEER):
	GOBIN=$(CURDIR)/bin $(GO) install github.com/VictoriaMetrics/VictoriaMetrics/app/victoria-metrics@v1.150.0

# Prometheus 3, to compare with.
PROMETHEUS ?= prometheus
.PHONY: bench
bench: bench-basic bench-peers bench-shapes bench-refresh bench-refresh-aged bench-everyday bench-failover bench-sql ## measure everything in docs/performance.md
	$(GO) run ./tests/bench/rules -prometheus $(PROMETHEUS)
	$(GO) run ./tests/bench/targets -prometheus $(PROMETHEUS)

.PHONY: bench-basic
bench-basic: build $(PEER) # measure single requests beside etcd (apt install etcd-server), heavy panels and flushes
	$(GO) run ./tests/bench -shapes basic -etcd etcd -peer $(PEER) $(BENCH)

.PHONY: bench-refresh
bench-refresh: build $(PEER) # measure new and refreshed dashboards and an SLO rule (the node in 512 MiB needs Docker)
	$(GO) run ./tests/bench -shapes refresh -peer $(PEER) $(BENCH)

.PHONY: bench-refresh-aged
bench-refresh-aged: build $(PEER) # the same for panels of replaced pods and of an archived year
	$(GO) run ./tests/bench -shapes refresh-pods,refresh-year,refresh-year-s3 -peer $(PEER) $(BENCH)

.PHONY: bench-everyday
bench-everyday: build $(PEER) # measure 0, 5 and 50 scraped hosts beside Prometheus and VictoriaMetrics, in 7 minutes
	$(GO) run ./tests/bench -shapes everyday -peer $(PEER) -prometheus $(PROMETHEUS) $(BENCH)

.PHONY: bench-failover
bench-failover: # kill a node 20 times, and print how long writes pause
	$(GO) test ./tests/cluster -run '^$$' -bench Failover -benchtime 20x

.PHONY: bench-sql
bench-sql: # run the same SQL against PostgreSQL (apt install postgresql), and print the ratios
	$(GO) test ./tests/bench/tsbs -v -bench Statements -benchtime 1x -timeout 30m $(BENCH)

.PHONY: bench-peers
bench-peers: build $(PEER) # run the same writes and queries against VictoriaMetrics, and print the ratios
	$(GO) run ./tests/bench -peer $(PEER) -loads 5 $(BENCH)

.PHONY: bench-shapes
bench-shapes: build $(PEER) # the same with realistic data shapes; BENCH='-shapes pace,year -scale 10' selects some
	$(GO) run ./tests/bench -shapes all -peer $(PEER) $(BENCH)

.PHONY: lint
lint: lint-js lint-python ## run golangci-lint over everything, lint-js and lint-python
	$(GOLANGCI) run ./...

# "// @ts-check" is tsc's --checkJs for one file; the flag would also check the untyped modules that it imports.
# NODE_PATH lets a Node.js from another source find Debian's modules.
CONSOLE = adapters/httpapi/console
SENDERS = docs/tutorials/send
.PHONY: lint-js
lint-js: # lint and type-check the console's typed modules and the tutorial's sender (needs Debian's eslint and node-typescript)
	@cd $(CONSOLE) && if grep -rLx --include='*.js' '// @ts-check' static | grep -vxFf .eslintignore; then \
	echo 'these files must begin with "// @ts-check"'; exit 1; fi
	cd $(CONSOLE) && NODE_PATH=/usr/share/nodejs eslint --format unix static
	tsc --project $(CONSOLE)
	NODE_PATH=/usr/share/nodejs eslint --format unix --config $(CONSOLE)/.eslintrc.json $(SENDERS)/send.mjs
	tsc --allowJs --noEmit --strict --target es2022 --moduleResolution node $(SENDERS)/send.mjs $(SENDERS)/node.d.ts

TYPED_PYTHON = $(SENDERS)/send.py tests/postgres/testdata/parameters.py
.PHONY: lint-python
lint-python: # lint and type-check the typed Python programs (needs Debian's pyflakes3 and mypy)
	pyflakes3 $(TYPED_PYTHON)
	mypy --strict --cache-dir /dev/null $(TYPED_PYTHON)

.PHONY: lint-workflows
lint-workflows: # check the GitHub workflows
	$(ACTIONLINT) .github/workflows/*.yml

.PHONY: fmt
fmt: ## format the Go code as make lint expects: gofumpt, sorted imports, lines of at most 120 columns
	$(GOLANGCI) fmt ./...

.PHONY: sbom
sbom: build # write bin/raftmetrics.cdx.json: the modules in the binary (CycloneDX)
	$(SBOM) bin -json -std -version $(VERSION) -output bin/raftmetrics.cdx.json bin/raftmetrics

bin/govulncheck:
	GOBIN=$(CURDIR)/bin $(GO) install golang.org/x/vuln/cmd/govulncheck@v1.10.0

# Exit code 3 means vulnerabilities. Other failures say nothing about the code: mostly the database cannot be reached.
.PHONY: vulncheck
vulncheck: bin/govulncheck # fail when the code calls something with a known vulnerability
	@bin/govulncheck ./...; code=$$?; \
	if [ $$code = 3 ]; then exit 1; fi; \
	if [ $$code != 0 ]; then echo "vulnerabilities: SKIPPED, because govulncheck could not look them up"; fi

# The race detector makes code ten times slower, so it runs only on the packages whose code or tests start goroutines
# or synchronize.
CONCURRENT = ^[[:space:]]*go [[:alpha:]]|\.Go[^[:alnum:]]|"sync(/atomic)?"|AfterFunc|httptest\.New[[:alpha:]]*Server|contract\.Run
# The discovery plugins alone would add 359 packages to this build, so .ci/long tests them.
PLUGINS = ./adapters/promconfig/plugins/
RACE = $(filter-out $(PLUGINS), \
	$(sort $(dir $(shell grep -rlE --include='*.go' '$(CONCURRENT)' ./application ./adapters ./bootstrap))))
# Most of the time goes into compiling everything again, which is faster without optimizing the Kubernetes client.
RACE_FLAGS = -race $(NO_DWARF) -gcflags='k8s.io/...=-dwarf=false -N -l'
.PHONY: race
race: # run the tests of concurrent packages under the race detector
	$(TEST) $(RACE_FLAGS) -short -p 3 -timeout 30m ./adapters/storage/duckdb ./bootstrap $(RACE)

.PHONY: race-plugins
race-plugins:
	$(TEST) $(RACE_FLAGS) -short -timeout 30m $(PLUGINS)

.PHONY: compile-race
compile-race: # fills the build cache for race; .ci/run calls it in the background
	$(GO) list -export -deps -test $(RACE_FLAGS) $(RACE) >/dev/null

.PHONY: generate
generate: ## regenerate the mocks of all ports and the code of worker.proto (needs protoc)
	$(GO) generate ./ports/...
	@if command -v protoc >/dev/null; then $(GO) generate ./adapters/rpc/workerpb; else \
	echo "protoc (package protobuf-compiler) is not installed: the code of worker.proto was left as it is"; fi

.PHONY: reference
reference: ## regenerate docs/configuration.md and docs/reference
	$(TEST) ./tests/reference ./adapters/telemetry ./bootstrap/config ./bootstrap \
		-run 'Reference$$|ConfigurationIsDocumented' -rewrite

.PHONY: check-generated
check-generated: # fail when the committed mocks and code are out of date
	@before=$$(mktemp -d) && trap 'rm -rf "$$before"' EXIT && cp -r tests/mocks adapters/rpc/workerpb "$$before" && \
	$(MAKE) --no-print-directory generate && diff -r "$$before/mocks" tests/mocks && \
	diff -r "$$before/workerpb" adapters/rpc/workerpb && echo "generated code is up to date"

.PHONY: cover
cover: # fail when the tests cover less than 90 % of domain and application
	@mkdir -p bin
	$(TEST) -timeout 20m -coverpkg=./domain/...,./application/... -coverprofile=bin/cover.out ./domain/... ./application/...
	@$(GO) tool cover -func=bin/cover.out | awk -v min=$(COVER_MIN) '/^total:/ { total = $$3 + 0 } END { \
		printf "coverage of domain and application: %.1f %% (at least %d %%)\n", total, min; exit total < min }'
