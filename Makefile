# Everything that is done to this repository, by name. `make help` lists it.

SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# The version comes from tools/ldflags, whose comment says why Go's own stamp is off.
# With -trimpath, all clones on a machine share the build cache.
export GOFLAGS := $(strip $(GOFLAGS) -buildvcs=false -trimpath)
LDFLAGS = $(shell GOOS= GOARCH= go -C tools run -buildvcs=false -trimpath ./ldflags)

# The profile lets the compiler inline more. With fused multiply-add, that might change the rounding of a command's result.
PGO = $(if $(filter amd64v1 amd64v2,$(shell go env GOARCH)$(shell go env GOAMD64)),cmd/quord/amd64.pgo,off)

ARGS ?=

# The stages of `make check`, `make soak` and `make release-check` are targets of this file. The lists BESIDE hold those that do not
# depend on real time: they run at the lowest priority while the others wait for elections and timeouts.
CHECK_STAGES := race-live live differential e2e examples
CHECK_BESIDE := lint unit race-calm purego
SOAK_STAGES := copies sizes large chaos misses seeds fuzz
SOAK_BESIDE := worlds power residents
RELEASE_STAGES := s3 failover regions watched story disks upgrade portable aging packaged systemd podman kubernetes race-live-long mutants
RELEASE_BESIDE := race-long fixed-worlds arm64 amd64v3 sim footprint cross compiler
RELEASE_AFTER := short-day overload repeat

# The sizes of the long stages. SEED is fresh unless it is given.
ifndef SEED
SEED := $(shell echo $$((RANDOM * 32768 + RANDOM + 1)))
endif
export SEED
# Some property tests fail if they see fewer than 100 cases.
CHECKS ?= 100
SEQUENCES ?= 4
WORLDS ?= 10
DRAWS ?= 70
SIZES ?= drawn
POWER_CUTS ?= 2000
CHAOS_TIME ?= 150s
AGING_TIME ?= 20m
SCALE ?= 2
REPEATS ?= 2
FUZZTIME ?= 10000x
SOAK_TIMEOUT ?= 90m

# Every stage runs its tests with GOTEST. tools/stages sets JSON, and learns from it which tests were skipped.
# `make lint` runs go vet, so go test need not repeat it for each kind of build.
# The compiler takes a fifth less time if it collects its garbage only at 1 GiB. That changes nothing in its output.
LARGE_HEAP := -toolexec 'env GOGC=off GOMEMLIMIT=1GiB'
GOTEST = go test -vet=off $(LARGE_HEAP) $(JSON)

# These stages work without cgo, as a release does. So they share the packages that `make run` or one of them has compiled.
# With cgo, Pebble takes its memory from malloc. The race detector and `make soak` test that.
# The compiler also saves time without data for debuggers, and without inlining in the tests' Redis client and the code that uses it.
NOT_INLINED := github.com/redis/go-redis/... github.com/quorddb/quord/test/...
QUICK_BUILDS := run stages short lint unit live purego differential e2e examples
$(QUICK_BUILDS): export CGO_ENABLED = 0
$(QUICK_BUILDS): export GOFLAGS += -gcflags=all=-dwarf=false $(foreach p,$(NOT_INLINED),'-gcflags=$p=-dwarf=false -l')

RACE_BUILDS := race-live race-live-long race-calm race-long
$(RACE_BUILDS): export CGO_ENABLED = 1
$(RACE_BUILDS): export GOFLAGS += -gcflags=all=-dwarf=false

.PHONY: help
help: ## lists what can be done
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "  make %-14s %s\n", $$1, $$2}'

.PHONY: build
build: lab ## builds bin/quord, bin/quordsim and bin/lab; the compiler's profile makes that take minutes
	@mkdir -p bin
	go build -pgo $(PGO) -ldflags '$(LDFLAGS)' -o bin/ ./cmd/quord ./cmd/quordsim

.PHONY: lab
lab: ## builds bin/lab: the experiments of the papers on the ring
	@mkdir -p bin
	go -C lab build -o ../bin/ .

# Only the command line changes these: such names are common in the environment.
VERSION :=
TARGETS :=
OUT := dist

.PHONY: dist
dist: ## the files of a release in dist/: binaries, deb, rpm, images, chart (VERSION=v1.2.3 TARGETS='linux/amd64'; PGO=off saves minutes)
	@go -C tools run ./dist -root .. -out '$(OUT)' -version '$(VERSION)' $(if $(TARGETS),-targets '$(TARGETS)') \
		$(if $(filter PGO=off,$(MAKEOVERRIDES)),-pgo=false)

.PHONY: busybox
busybox: ## gets the shell for the image VERSION-redis of `make dist`, and its source, from Debian
	@tools/busybox.sh bin/tools/busybox amd64 arm64
	@tools/busybox-source.sh bin/tools/busybox amd64 arm64

.PHONY: image
image: ## only the image that replaces Redis in a Compose file, for this machine; it gets the shell from Debian
	@tools/busybox.sh bin/tools/busybox $$(go env GOARCH)
	@go -C tools run ./dist -root .. -out bin/image -version '$(VERSION)' -trial -pgo=false

.PHONY: run
run: ## builds bin/quord quickly, and starts a ring of three on loopback (more: make run ARGS='--nodes 5')
	go build -ldflags '$(LDFLAGS)' -o bin/ ./cmd/quord
	@exec bin/quord dev $(ARGS)

.PHONY: test
test: stages ## the tests of the product in their short form, and three real nodes of which one is killed; needs only Go
	@bin/tools/stages -brief short

# The cache of go test does not know the sources of the binaries that the other modules build: hence -count 1.
SHORT = $(GOTEST) -short -timeout 1h

# Of the other modules, `make test` has only these packages. The short tests of the others take much longer to compile
# than to run, so they are left to `make check`.
ALSO_SHORT := ./test/smoke ./test/policy ./test/mutants ./lab/...

# With -trimpath, the build cache tells a main module from the same code as a dependency. In a workspace all modules are main ones, so
# Quord is not compiled a second time for test and lab.
bin/short.work: go.mod
	@mkdir -p bin && rm -f $@ && GOWORK='$(CURDIR)/$@' go work init . test lab

# The heaps of the short tests are small, so they collect their garbage less often.
.PHONY: short
short: bin/short.work
	@failed=0; GOGC=400 $(SHORT) ./... || failed=1; \
	GOWORK='$(CURDIR)/$<' $(SHORT) -count 1 $(ALSO_SHORT) || failed=1; \
	exit $$failed

.PHONY: check
check: packages stages ## after make test: lint, the tests at full size, the race detector, real Redis and clients; up to an hour on two cores
	@bin/tools/stages -beside '$(CHECK_BESIDE)' $(CHECK_STAGES)

.PHONY: soak release-check
soak: ## the checks that fresh seeds can make fail; up to 90 minutes (any stages: make soak STAGES='chaos fuzz' SEED=7)
release-check: ## once for a release: upgrades, packages, real places, mutants, other processors; several hours

LONG_soak := -beside '$(SOAK_BESIDE)' $(SOAK_STAGES)
LONG_release-check := -beside '$(RELEASE_BESIDE)' -after '$(RELEASE_AFTER)' $(RELEASE_STAGES)

soak release-check: packages stages
	@echo "$@: SEED=$(SEED)"
	@bin/tools/stages -strict $(or $(STAGES),$(LONG_$@)) || \
		{ echo "$@: a stage again with the same seeds: make $@ SEED=$(SEED) STAGES=name"; exit 1; }
	@echo "$@: passed with SEED=$(SEED)"

.PHONY: stages
stages:
	@mkdir -p bin/tools && go -C tools build -o ../bin/tools/ ./stages

# The race detector needs a C compiler; the tests of the protocol compare with a real redis-server and use its tools, and the
# end-to-end tests run programs in Python, JavaScript and Ruby. The example of a tracker needs BitTorrent clients.
.PHONY: packages
packages:
	@tools/debian-packages.sh redis-server=redis-server redis-cli=redis-tools gcc=gcc gcc=libc6-dev \
		aria2c=aria2 mktorrent=mktorrent openssl=openssl \
		/usr/sbin/haproxy=haproxy sidekiq=ruby-sidekiq /usr/lib/python3/dist-packages/redis=python3-redis \
		$(foreach p,celery rq limits django-redis channels-redis,/usr/lib/python3/dist-packages/$(subst -,_,$p)=python3-$p)

# The commands that Debian's Redis lacks are compared with Valkey and with Redis 8, if micromamba can install them.
.PHONY: valkey
valkey:
	@tools/conda.sh valkey 9.1 valkey-server
	@tools/conda.sh redis 8.8 redis-server

# Debian lacks the Python libraries that use search. This Redis OM does not start with the newest Python and pydantic.
.PHONY: search-libraries
search-libraries:
	@tools/conda.sh redisvl 0.16 redisvl redis-py=7.1
	@tools/conda.sh redis-om 0.3.5 redis-om redis-py=5.3 python=3.11 pydantic=2.11

# Only these packages start goroutines (TestRaceDetectorWatchesEveryGoroutine). The race detector makes tests ten times as slow, and
# would find nothing in the others, except where several goroutines read the core.
CONCURRENT := ./cmd/quord ./internal/node/... ./internal/front/... ./internal/cluster/peer/... ./internal/base/loop/... \
	./internal/cli/archive ./internal/cli/backup ./internal/cli/bench ./internal/cli/bucket ./internal/cli/client ./internal/cli/migrate \
	./internal/cli/redisconf ./internal/cli/standalone ./internal/cli/standby ./internal/cli/target ./internal/storage/store/...

# These packages of the module test start no nodes.
CALM_TESTS := aging corpus day mutants peers portable search

# `make test` has the short form of internal/core and internal/sim, and `make release-check` the full one.
# This prints the tests of the core that have no short form.
NOT_SHORT = awk -F '[ (]' '/^func / {name = $$2} /short.Skip/ {print name}' internal/core/*_test.go | paste -sd '|'

.PHONY: unit fixed-worlds
unit: ## unit tests of the packages without goroutines; fuzz targets run their corpora
	$(GOTEST) -timeout 30m $$(go list ./... | grep -vxF "$$(go list $(CONCURRENT) ./internal/core ./internal/sim)")
	$(GOTEST) -timeout 30m ./internal/core -run "^($$($(NOT_SHORT)))$$"
	$(GOTEST) -timeout 30m ./internal/sim -run '^TestWorlds$$' -seed 101 -seeds 5 # one world of each kind
	cd tools && $(GOTEST) -count 1 ./...
	cd test && $(GOTEST) -count 1 $(addprefix ./,$(CALM_TESTS))

fixed-worlds: ## all tests of the core and the simulator at full size, with their fixed seeds
	$(GOTEST) -timeout $(SOAK_TIMEOUT) ./internal/core ./internal/sim

CALM := ./internal/storage/store/...
LIVE := $(filter-out $(CALM),$(CONCURRENT))

.PHONY: race live $(RACE_BUILDS)
race: $(RACE_BUILDS) ## unit tests of the packages with goroutines, under the race detector

# These are slow under the race detector. `make check` runs them without it, and those of SHORT_LIVE also in their short form with it.
# `make release-check` runs them whole with it.
SHORT_LIVE := TestPipelinesAnswerAsOneRedis|TestNoClientNoticesASplit|TestSearchWaitsForTheRebuild
LONG_LIVE := $(SHORT_LIVE)|TestClientsThatReadAreServed|TestSessionsStayWithinTheirMemory|TestTheBoundOfKeysHasASetting
LONG_LIVE := $(LONG_LIVE)|TestLargeDocumentsAreIndexedOrCounted|TestALargeDocumentMakesRoomForTheOthers
WITH_LONG_LIVE := ./internal/front/server ./internal/node

# Elections and leases in real time need the processor: -p 1 runs one package at a time. It would also compile on one core, so go build
# comes first.
race-live: packages valkey
	go build $(LARGE_HEAP) -race $(LIVE)
	$(GOTEST) -race -timeout 15m -p 1 -skip '^($(LONG_LIVE))$$' $(LIVE)
	$(GOTEST) -race -timeout 15m -p 1 -short -run '^($(SHORT_LIVE))$$' $(WITH_LONG_LIVE)

live: packages valkey
	$(GOTEST) -timeout 15m -p 1 -run '^($(LONG_LIVE))$$' $(WITH_LONG_LIVE)

race-live-long: packages valkey
	$(GOTEST) -race -timeout 30m -p 1 -run '^($(LONG_LIVE))$$' $(WITH_LONG_LIVE)

# `make check` runs the tests of the store whole without the race detector, and in their short form with it, except for these.
# `make release-check` runs them whole with it.
LONG_RACES := TestKeysThatAreReadStay|TestSpaceReturns|TestTheNextOpenMendsADamagedTable|TestDamagedTableCanBeWrittenOver
LONG_RACES := $(LONG_RACES)|TestLongReadsRunInTheBackground|TestPowerCutDuringReplay|TestPowerCutDuringAnIngestion
LONG_RACES := $(LONG_RACES)|TestBothLookupsFindTheSame|TestUnreadableEndOfATable|TestTablesWithADamagedEnd
LONG_RACES := $(LONG_RACES)|TestALowDiskFreesOverwrittenValues|TestALowDiskFreesATruncatedLog|TestDeletedCollectionsLeaveLittleGarbage
LONG_RACES := $(LONG_RACES)|TestStore

# Of TestStore, only the subtests whose names begin with Readers read beside writes.
race-calm:
	$(GOTEST) -race -timeout 30m -run 'Read|Lease' -skip '^($(LONG_RACES))$$' ./internal/core
	$(GOTEST) -race -timeout 30m -short -skip '^($(LONG_RACES))$$' $(CALM)
	$(GOTEST) -race -timeout 30m -short -run '^TestStore$$//^Readers' ./internal/storage/store

race-long:
	$(GOTEST) -race -timeout $(SOAK_TIMEOUT) -run '^($(LONG_RACES))$$' ./internal/core
	$(GOTEST) -race -timeout $(SOAK_TIMEOUT) $(CALM)

# Without cgo Pebble takes its memory from the Go heap: another allocator, another program.
.PHONY: purego
purego:
	$(GOTEST) -timeout 30m ./internal/storage/store/...

.PHONY: sim
sim: ## the lab's tests: the papers' figures from the production ring, small; the whole: make sim-full
	cd lab && CGO_ENABLED=1 $(GOTEST) -race -timeout $(SOAK_TIMEOUT) -skip Figure10Distribution ./...
	cd lab && $(GOTEST) -timeout $(SOAK_TIMEOUT) ./experiment -args -scale $(SCALE)

.PHONY: sim-full
sim-full: lab ## the papers' figures at full size into doc/figures/, with their tables; takes hours
	tools/sim-full.sh

.PHONY: differential
differential: packages valkey ## the same commands for Quord, Redis and Valkey
	cd test && $(GOTEST) -count 1 -timeout 15m -parallel 4 ./differential

.PHONY: sizes
sizes: packages valkey ## drawn commands in every context, at each size at which another path begins (all, for an hour: SIZES=all)
	cd test && $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -run SizesInEveryContext ./differential -sizes $(SIZES) -seed $(SEED)

# The tests of test/e2e mostly wait, so E2E_PARALLEL of them run at a time. The main job runs alone. `make test` has smoke and policy.
E2E_PARALLEL ?= 3

.PHONY: e2e
e2e: packages search-libraries ## end to end: real processes, real clients, kill -9
	cd test && $(GOTEST) -count 1 -timeout 40m -p 1 -parallel $(E2E_PARALLEL) $$(go list ./... | grep -vx $(foreach p,differential smoke policy $(CALM_TESTS),-e '.*/$p'))

# A test in real time may fail only on a fast machine, or only on a busy one. The race detector would hide the first kind.
REPEATED_UNIT ?= $(LIVE)
REPEATED_E2E ?= ./e2e ./embedded ./readme
REPEAT = $(GOTEST) -count $(REPEATS) -shuffle $(SEED) -timeout $(SOAK_TIMEOUT) -p 1 -parallel $(E2E_PARALLEL)

.PHONY: repeat
repeat: packages valkey search-libraries ## the tests in real time, REPEATS times idle and as often beside other load (some: ARGS='-run Sentinel')
	@failed=0; for load in '' '$(CURDIR)/tools/under-load.sh'; do \
		echo "repeat: $${load:-idle}"; \
		$$load $(REPEAT) $(REPEATED_UNIT) $(ARGS) || failed=1; \
		(cd test && $$load $(REPEAT) $(REPEATED_E2E) $(ARGS)) || failed=1; \
	done; exit $$failed

.PHONY: examples
examples: packages ## the applications in examples/, each with a node that is killed
	go build -o bin/examples/ ./cmd/quord
	cd examples && QUORD_BINARY='$(CURDIR)/bin/examples/quord' $(GOTEST) -count 1 -timeout 15m -p 2 ./...

.PHONY: chaos
chaos: ## faults in real processes, judged (make chaos ARGS='--duration 10m --seed 7'; --list shows the kinds)
	go -C test run ./chaos --seed $(SEED) --duration $(CHAOS_TIME) $(ARGS)

.PHONY: aging
aging: ## queues, sliding windows and expiring sessions: CPU time, memory and disk stay flat (make aging AGING_TIME=2m)
	go -C test run ./peers aging --duration $(AGING_TIME)

.PHONY: upgrade
upgrade: packages ## the last release, built from the history: mixed clusters in each format, and rollback; the migration from format 0
	cd test && $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -tags soak ./upgrade -seed $(SEED)
	cd test && $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -tags soak -run OnUpgradedCluster ./e2e
	go -C test run ./chaos --seed $(SEED) --duration 30s --upgrade --faults relocate+kill,relocate+divide,relocate+backup

.PHONY: portable
portable: ## the tests of the journal, of tasks, hung syncs and power cuts, chaos, the upgrade and the main job on nodes without a loop, as on macOS
	$(GOTEST) -count 1 -tags portable ./internal/storage/store/journal ./internal/base/loop
	$(GOTEST) -count 1 -tags portable ./internal/node -run 'Hidden|OnlyDiskHangs'
	$(GOTEST) -count 1 -tags portable ./internal/core -run PowerLoss -power-seed $(SEED)
	@QUORD_BINARY= QUORD_TAGS=portable $(MAKE) --no-print-directory --keep-going chaos upgrade job

.PHONY: s3
s3: ## encrypted backups to a real S3 server on loopback, a restore, and the archive of a week
	@tools/conda.sh seaweedfs 4.18 seaweedfs
	cd test && $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -tags soak -run BackupToS3 ./e2e
	$(GOTEST) -count 1 -v -timeout $(SOAK_TIMEOUT) -tags soak -run OfAWeek ./internal/cli/archive

.PHONY: copies
copies: ## DRAWS restores, standbys and imports with drawn limits, targets and interruptions, from fresh seeds
	cd test && $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -run DrawnCopies ./e2e -draw $(SEED) -draws $(DRAWS)

.PHONY: large
large: packages ## backups, archives, standbys, exports and imports of large data, and a directory that has seen a hundred manifests
	cd test && $(GOTEST) -count 1 -v -timeout $(SOAK_TIMEOUT) -tags soak -run 'MoreDataIsRestored|FullDataIsCopied|AHugeStream|OfAnAgedDirectory' ./e2e

.PHONY: failover
failover: packages ## six real clients lose their node, by Sentinel and through HAProxy, and go on in time; workers outlive an outage
	@tools/debian-packages.sh sidekiq=ruby-sidekiq
	cd test && $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -tags soak -run 'FailoverTimes|WorkersOutlive' ./e2e

.PHONY: regions
regions: packages ## BullMQ in three regions with packet loss, while the one with the leaders is cut off; the main job with 30 ms between the nodes
	cd test && $(GOTEST) -count 1 -v -timeout $(SOAK_TIMEOUT) -tags soak -run 'ThreeRegions|TestMainJob$$' ./e2e -round-trip 30ms

.PHONY: disks
disks: packages ## a saturated cluster grows to six nodes, gets a slow disk and a full one, and shrinks again; the main job on a slow disk
	@tools/debian-packages.sh strace=strace /sbin/mkfs.ext4=e2fsprogs
	cd test && $(GOTEST) -count 1 -v -timeout $(SOAK_TIMEOUT) -tags soak -run 'GrowingAndShrinking|MainJobOnASlowDisk' ./e2e

.PHONY: story
story: packages search-libraries ## BullMQ, Celery and Sidekiq work while one node grows to five with 16 tablets, one dies and one leaves; they start on 16; a backlog moves; the libraries of search go on while the cluster grows; large data, many workers and a kill under an archive; three teams share a cluster
	cd test && $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -tags soak -run 'JobQueues|SearchLibrariesWhileTheClusterGrows|SizesCountsAndAgeTogether|NoTeamStarvesAnother|ThreeTeamsShare' ./e2e
	$(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -tags soak -run ALargeBacklogMoves ./internal/core

.PHONY: watched
watched: ## a real cluster in the console (chromium) and in Prometheus (screenshots: ARGS='-pictures /tmp')
	@tools/debian-packages.sh prometheus=prometheus chromium=chromium
	cd test && $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -tags soak ./watched $(ARGS)

.PHONY: misses
misses: packages ## the miss ratios of LRU and LFU, also in a keyspace, beside those of redis-server (ARGS='-policies allkeys-random')
	cd test && $(GOTEST) -count 1 -v -timeout $(SOAK_TIMEOUT) -tags soak ./misses -seed $(SEED) $(ARGS)

.PHONY: packaged cross
packaged: packages ## installs the deb, and starts nodes from the image, the compose file and the chart; needs root
	@tools/debian-packages.sh systemd-analyze=systemd strace=strace ip=iproute2 rpm=rpm \
		/usr/share/bash-completion/bash_completion=bash-completion
	@tools/conda.sh helm 4 kubernetes-helm
	@tools/busybox.sh bin/tools/busybox $$(go env GOARCH)
	@tools/busybox-source.sh bin/tools/busybox $$(go env GOARCH)
	@$(MAKE) --no-print-directory dist OUT=bin/dist TARGETS=linux/$$(go env GOARCH)
	cd test && $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -tags soak ./packaged $(ARGS)

cross: busybox ## builds the release for all systems and processors, into bin/cross
	@$(MAKE) --no-print-directory dist OUT=bin/cross

# The manual's tasks in the real places. Each needs root, and takes some of the steps with ARGS='-steps upgrade,standby'.
PLACE = cd test && $(GOTEST) -count 1 -v -timeout $(SOAK_TIMEOUT) -tags soak ./places -place $@ $(ARGS)

.PHONY: systemd podman kubernetes for-places
systemd: for-places ## the deb under a real systemd: a kill, an upgrade, a fourth node, a lost disk, a backup, a standby (some: ARGS='-steps kill,disk')
	@tools/debian-packages.sh mmdebstrap=mmdebstrap systemd-nspawn=systemd-container pgrep=procps
	@tools/debian-root.sh bin/tools/debian systemd dbus procps redis-server
	$(PLACE)

podman: for-places ## the same with the images, under podman with Compose
	@tools/debian-packages.sh podman=podman runc=runc iptables=iptables /usr/lib/podman/netavark=netavark /usr/lib/podman/aardvark-dns=aardvark-dns
	@tools/conda.sh compose 5 docker-compose
	$(PLACE)

kubernetes: for-places ## the same with the chart, in a Kubernetes of one machine
	@tools/debian-packages.sh podman=podman runc=runc iptables=iptables /usr/lib/podman/netavark=netavark containerd=containerd \
		/usr/lib/cni/bridge=containernetworking-plugins openssl=openssl
	@tools/conda.sh helm 4 kubernetes-helm
	@tools/conda.sh kubernetes 1.34 kubernetes-server kubernetes-node=1.34 kubernetes-client=1.34 etcd coredns
	$(PLACE)

for-places:
	@tools/debian-packages.sh catatonit=catatonit ip=iproute2
	@tools/busybox.sh bin/tools/busybox $$(go env GOARCH)
	@tools/busybox-source.sh bin/tools/busybox $$(go env GOARCH)
	@$(MAKE) --no-print-directory dist OUT=bin/places/current VERSION=v0.0.2 TARGETS=linux/$$(go env GOARCH) PGO=off

.PHONY: job
job: packages ## the main job alone, with its report (UPGRADE=1: on a cluster of the last release, upgraded meanwhile; ROUND_TRIP=30ms: with far nodes; SLOW_DISK=1: on a slow disk, as root)
	go -C test test -timeout 15m -count 1 -v $(if $(UPGRADE),-tags soak -run OnUpgradedCluster,$(if $(SLOW_DISK),-tags soak -run OnASlowDisk,-run 'TestMainJob$$')) ./e2e $(if $(ROUND_TRIP),-round-trip $(ROUND_TRIP))

.PHONY: lint
lint: ## gofumpt, go vet, staticcheck, types for macOS; eslint and tsc for the console
	@tools/lint.sh

.PHONY: fmt
fmt: ## formats the code
	@mkdir -p bin/tools && go -C tools build -o ../bin/tools/ tool
	@git ls-files --cached --others --exclude-standard '*.go' | xargs -r bin/tools/gofumpt -w

.PHONY: fuzz
fuzz: ## every fuzz target, FUZZTIME inputs each (10000x) or for that long (FUZZTIME=5m)
	@tools/fuzz.sh $(FUZZTIME)

# The packages with property tests import package seed. Those in virtual time take their seeds from -shift.
SEEDED = $(shell go list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... | \
	awk '/[[ ][^ ]*\/seed[] ]/ {print $$1}')
SHIFTED := internal/core internal/cluster/ring internal/replica/tablet

.PHONY: seeds
seeds: export TEST_SEED = $(SEED)
seeds: export RAPID_CHECKS = $(CHECKS)
seeds: packages valkey ## property tests (CHECKS cases each), stories and SEQUENCES of differential tests, with fresh seeds
	failed=0; \
	$(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) $(filter-out $(addprefix %/,$(SHIFTED)),$(SEEDED)) || failed=1; \
	$(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) $(addprefix ./,$(SHIFTED)) -shift $(SEED) || failed=1; \
	cd test && $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) ./differential -seed $(SEED) -seeds $(SEQUENCES) && exit $$failed

.PHONY: worlds
worlds: ## WORLDS simulated clusters under faults, with fresh seeds
	$(GOTEST) -timeout $(SOAK_TIMEOUT) ./internal/sim -run 'Worlds|TestKeysMove|TestSearchesAreNeverPartial|TestCommandsOnAllKeys' -seed $(SEED) -seeds $(WORLDS)

.PHONY: footprint
footprint: ## a real node: disk space returns, memory stays within its bound, expiry keeps up
	cd test && $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -tags soak -run Footprint -skip OfAnAgedDirectory ./e2e

.PHONY: overload
overload: packages ## as many writers as --max-clients: none fails, rate and memory hold; bulk loads at the coordinator (smaller: ARGS='-writers 2000 -bulk-keys 500000')
	@tools/debian-packages.sh strace=strace
	cd test && $(GOTEST) -count 1 -v -timeout $(SOAK_TIMEOUT) -tags soak ./overload $(ARGS)

.PHONY: power
power: ## POWER_CUTS power failures of nodes on the real store, with a fresh seed
	$(GOTEST) -timeout $(SOAK_TIMEOUT) ./internal/core -run PowerLoss -power-cuts $(POWER_CUTS) -power-seed $(SEED)

.PHONY: residents
residents: export TEST_SEED = $(SEED)
residents: ## simulated clusters on the real store, and the store's tests with every short pair resident, with a fresh seed
	$(GOTEST) -timeout $(SOAK_TIMEOUT) -tags soak ./internal/core -run WorldsOnTheRealStore -power-seed $(SEED)
	$(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) ./internal/storage/store -residents
	CGO_ENABLED=1 $(GOTEST) -count 1 -timeout $(SOAK_TIMEOUT) -race -short -skip '^($(LONG_RACES))$$' ./internal/storage/store -residents

# Replicas evaluate commands themselves, so the results must be equal on every processor.
EVALUATION := ./internal/redis/... ./internal/replica/statemachine ./internal/cluster/placement ./internal/cluster/registry

# The test of memory starts its own binary again, which an emulator cannot follow.
.PHONY: arm64 amd64v3
arm64: ## the evaluation of commands on arm64, under qemu on other processors
	@tools/other-processor.sh arm64 $(GOTEST) -timeout $(SOAK_TIMEOUT) -skip TestCommandsCountTheirMemory $(EVALUATION)

amd64v3: ## the evaluation of commands with GOAMD64=v3, which has fused multiply-add
	@GOAMD64=v3 tools/other-processor.sh amd64 $(GOTEST) -timeout $(SOAK_TIMEOUT) $(EVALUATION)

.PHONY: compiler
compiler: ## requires that a known fault of Go's compiler for amd64 hits no place in the product
	@tools/narrow-loads.sh

.PHONY: world
world: build ## whole nodes under faults in virtual time, from seeds (ARGS='--seed 1 --seeds 100')
	bin/quordsim world $(ARGS)

.PHONY: mutants
mutants: ## breaks the product on purpose, one place at a time, and requires that a test notices
	cd test && go run ./mutants $(ARGS)

.PHONY: bench
bench: build valkey ## Quord beside Valkey, Redis and Kvrocks; writes bench-results/. ARGS='-groups valkey -duration 2s' runs a part
	@tools/debian-packages.sh redis-server=redis-server redis-cli=redis-tools redis-benchmark=redis-tools \
		strace=strace /usr/lib/redis/modules/redisearch.so=redis-redisearch
	@tools/conda.sh kvrocks 2.14 kvrocks
	QUORD_BINARY="$${QUORD_BINARY:-$(CURDIR)/bin/quord}" go -C test run ./peers $(ARGS)

.PHONY: profile
profile: packages ## renews the profile that guides the compiler, before a release; takes two minutes
	cd test/e2e/programs && npm ci --no-audit --no-fund
	dir=$$(mktemp -d) && trap 'rm -r "$$dir"' EXIT && cd test && go build -o "$$dir" ./profile && "$$dir/profile" ../cmd/quord/amd64.pgo

.PHONY: idle
idle: ## what a ring of three costs that nobody uses, with 1, 1024 and 16384 tablets; takes minutes
	go -C test run ./peers idle $(ARGS)

.PHONY: scale
scale: lab ## what 30, 100 and 300 simulated nodes cost, with the figures of doc/scale.md; takes about ten minutes and 4 GB
	bin/lab scale --figures doc/figures $(ARGS)

.PHONY: many
many: ## what 30 real processes cost: idle, at a join and at a death; takes minutes
	go -C test run ./peers many $(ARGS)

.PHONY: growth
growth: ## what clients notice when tablets are split and when a node joins 1 GiB of data; takes minutes
	go -C test run ./peers -groups changes $(ARGS)

.PHONY: day short-day
day: ## 10 GB under load through joins, restarts, a kill, a backup, damage and a split; needs 53 GB (ARGS='-mb 1000 -steps absence')
	go -C test run ./peers day $(ARGS)

short-day:
	go -C test run ./peers day -mb 300 -steps join,kill,restart,absence,backup,outdated,damage,split

.PHONY: clean
clean: ## removes what was built
	rm -rf bin bench-results dist
