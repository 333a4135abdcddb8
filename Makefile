# Three tiers of tests: `make test`, `make check` and `make check-all`. CONTRIBUTING.md describes them.

GO ?= go

# Each test binary contains the engine. gold links it in half the time of GNU ld, and omitting debug tables saves a third.
LINK := '-ldflags=-s -w $(if $(shell command -v ld.gold),-extldflags=-fuse-ld=gold)'

GOTEST := $(GO) test -vet=off -p 2 -timeout 30m

# The first two tiers are lists of jobs, of which three run at a time. Real clusters wait for half of their time, so fewer
# would leave two cores idle. More would starve them: their election timeouts are a few hundred milliseconds.
RUN_JOBS := --no-print-directory -j3 IN_JOBS=1
ifndef IN_JOBS
.NOTPARALLEL:
endif

# A job runs one test binary at a time, and keeps its binaries in a directory of its own. All checkouts share that directory,
# so a new clone links only the binaries that differ.
TEST_BINARIES ?= $(or $(XDG_CACHE_HOME),$(if $(HOME),$(HOME)/.cache),$(CURDIR)/dist)/lockstep-test-binaries
JOBTEST = GO='$(GO)' sh "$(CURDIR)/.ci/gotest" "$(TEST_BINARIES)/$@" -vet=off -p 1 -timeout 60m

# Long jobs come first, so that none runs alone at the end.
SHORT_JOBS := short-main short-fsmtest
LONG_JOBS := long-cluster long-chaos long-rest long-fsmtest
RACE_JOBS := race-node race-rest race-state race-concurrent race-bounds
CONTAINED_JOBS := contained-docker contained-minimal
CHECK_JOBS := long-cluster long-chaos vet race-node long-rest race-rest race-state
CHECK_JOBS += $(filter-out $(CHECK_JOBS),$(CONTAINED_JOBS) $(LONG_JOBS) $(RACE_JOBS))

.PHONY: test test-strict check check-all check-here compile vet test-long race installs platforms $(SHORT_JOBS) $(CHECK_JOBS)
.PHONY: arm64 soak pairs flaky campaign certain orders seeds canisters starters public package package-check story
.PHONY: ic-clients upgrade-check members-campaign restore-campaign monitoring-check drills

# The tests' heaps are small and short-lived: collecting less often and keeping freed pages saves CPU time.
$(SHORT_JOBS) $(CHECK_JOBS) compile installs seeds platforms: export GOGC ?= 400
$(SHORT_JOBS) $(LONG_JOBS) $(RACE_JOBS): export GODEBUG ?= madvdontneed=0
# With -trimpath, all checkouts share Go's build cache. GOFLAGS also reaches the builds that tests start.
$(SHORT_JOBS) $(CHECK_JOBS) compile installs: export GOFLAGS := $(strip $(shell $(GO) env GOFLAGS) -trimpath $(LINK))

# packages lists the directories of the packages that match the patterns $(1). The spec's directory is outside ./... .
packages = $(patsubst $(shell $(GO) list -m)/%,./%,$(shell $(GO) list -e -find $(1)))
ALL := ./... ./testdata/conformance/spec

# Jobs that began with an empty build cache would each compile the same packages.
compile:
	@$(GO) list -export ./... >/dev/null

# Unit tests, simulated clusters and one real cluster.
test: compile
	@$(MAKE) $(RUN_JOBS) $(SHORT_JOBS)

# The main module is most of this tier, so it runs two binaries at a time.
short-main:
	@$(JOBTEST) -p 2 -short $(call packages,./...)

short-fsmtest:
	@cd fsmtest && $(JOBTEST) -short ./...

# dist/host probes the kernel's facilities, and runs commands without some of them.
dist/host: .ci/host.c
	@mkdir -p $(@D) && $(CC) -Wall -o $@ $<

# With this variable, a test fails if it skips for a facility that the host offers. $(1) is a command that wraps the probe.
strict = LOCKSTEP_FACILITIES="$$($(1) dist/host offers)"

test-strict: dist/host
	@$(call strict) $(MAKE) --no-print-directory test

# The tests that depend on the host run again with the system calls of a container, and of an old kernel without ptrace.
HOST_TESTS := ./exact ./cmd/exactly ./memstore ./memstore/bench ./internal/host/powerloss ./node/internal/durabilitytest
$(CONTAINED_JOBS): contained-%: dist/host
	@$(call strict,dist/host $*) $(JOBTEST) -short "-exec='$(CURDIR)/dist/host' $*" $(HOST_TESTS)

check:
	@.ci/tracked $(MAKE) --no-print-directory check-here

# TEST_AS is a command that runs `make test` as another user; see .ci/run.
check-here: dist/host
	@echo "1 of 2: make test"
	@$(TEST_AS) $(MAKE) --no-print-directory test-strict
	@echo "2 of 2: gofmt, vet and staticcheck; the tests that make test skips or shortens; containers; the race detector"
	@$(MAKE) --no-print-directory compile
	@$(call strict) $(MAKE) $(RUN_JOBS) $(CHECK_JOBS)
	@echo "all checks passed"

# The parts of check-all. Some need root, Debian's packages or 12 GB of memory: see each target. `make -k` goes on after a failure.
PARTS := check-platforms check-packages check-recovery check-members check-plants check-escaped check-pairs check-exact \
	check-fuzz check-fsmtest check-flaky check-soak check-sweeps
check-platforms := platforms go-versions installs ic-clients arm64 starters
check-packages := upgrade-check package-check story monitoring-check campaign-examples
check-recovery := restore-campaign power-loss drills
check-members := members-campaign chaos-coverage
check-plants := campaign orders certain
check-escaped := escaped-bugs
check-pairs := pairs
check-exact := exact-pairs
check-fuzz := fuzz-campaign
check-fsmtest := public seeds
check-flaky := flaky
check-soak := soak go-memory
check-sweeps := sweeps

.PHONY: $(PARTS) help
$(foreach part,$(PARTS),$(eval $(part): $($(part))))
check-all: check $(PARTS)

help:
	@echo "Tests"
	@printf '  %-17s %s\n' test "the quick tests" check "what CI runs" check-all "check, and all parts below"
	@echo "Jobs of test and check"
	@echo $(SHORT_JOBS) $(sort $(CHECK_JOBS)) | fold -s -w 98 | sed 's/^/  /'
	@echo "Parts of check-all, and their targets"
	@printf '  %-17s %s\n' $(foreach part,$(PARTS),$(part) "$($(part))")
	@echo "Builds and measurements"
	@printf '  %-17s %s\n' package "a .deb and a .tar.gz in dist/" canisters "the C canisters of the tests" \
		bench-rounds "a comparison with etcd" mutants "how many mutants tests and chaos find"

# The analyzer cgocall opens the source at the path in cgo's output. With -trimpath that output is shared between checkouts,
# and may name one that is gone. So cgocall runs apart, on the few packages that use cgo.
vet:
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "not gofmt-ed:"; gofmt -l $$(git ls-files '*.go'); exit 1; }
	$(GO) vet -cgocall=false $(ALL)
	$(GO) vet -trimpath=false -cgocall $$($(GO) list -find -f '{{if .CgoFiles}}{{.ImportPath}}{{end}}' $(ALL))
	$(GO) tool staticcheck ./...
	cd fsmtest && $(GO) vet ./... && $$(cd .. && $(GO) tool -n staticcheck) ./...

# The race target runs the long tests of these packages, so test-long leaves them out.
RACE := ./node/... ./raftguard ./internal/logstore/wal

test-long: compile
	@$(MAKE) $(RUN_JOBS) $(LONG_JOBS)

# long runs the tests of the packages $(1) that -short may skip or shorten.
long = tests=$$($(GO) run ./internal/dev/selectlongtests $(1)) && $(JOBTEST) $$tests

long-cluster:
	@$(call long,./cmd/cluster)

long-chaos:
	@$(call long,$(call packages,./chaos/...))

long-rest:
	@$(call long,$(filter-out ./cmd/cluster $(call packages,./chaos/... $(RACE)),$(call packages,$(ALL))))

long-fsmtest:
	@cd fsmtest && $(JOBTEST) ./...

# The race detector cannot see memory that the engine and page faults change; memstore/doc.go says what it covers.
# Its jobs skip slow tests that run on one goroutine, and so have no races. Other jobs run those in full.
race:
	@$(MAKE) $(RUN_JOBS) $(RACE_JOBS)

# These tests move many megabytes, which is much slower under the race detector. Only make sweeps runs them with it.
BULKY := LargeRoundsKeepTheLogSmall|SyncSendsWhatIsMissing|SyncSurvivesManyCuts|SyncForgedDeltas
SKIP_BULKY := $(if $(LOCKSTEP_SWEEPS),,'-skip=^Test($(BULKY))$$')

race-node:
	@$(JOBTEST) -race $(SKIP_BULKY) ./node

race-rest:
	@$(JOBTEST) -race $(SKIP_BULKY) $(filter-out ./node ./raftguard,$(call packages,$(RACE)))

# Two more tests bound memory use. Under the race detector they skip the bound or send less, so they also run without it.
race-bounds:
	@$(JOBTEST) '-run=^Test($(BULKY)|SyncHostileReceivers|StreamBoundsReplyBytes)$$' ./node/internal/statesync ./node

# These tests, and those that -short skips, repeat one operation of the checkpoint store many times. Only make sweeps runs them
# under the race detector.
REPETITIVE := RandomDamage|OpeningFindsDamage|BadDeltas|DiskStaysWithinBound|EveryLength|BadStreams|TransferOnAFullDisk
REPETITIVE := $(REPETITIVE)|StoredMemory|CheckpointCostsWhatChanged
race-state:
	@$(JOBTEST) -race $(if $(LOCKSTEP_SWEEPS),,-short '-skip=^Test($(REPETITIVE))$$') ./snapshot
	@$(JOBTEST) -race -short '-skip=^TestSessionTableAgainstMap$$' ./fsm

SEQUENTIAL := Laws|Persistence|ModelSteps|SetOperations|Diff|Rehashing|RootCost|Scattered|Stored|StoredCost|StoredDamage
race-concurrent:
	@$(JOBTEST) -race '-skip=^TestConversionsKeepEverything$$' ./raftguard
	@$(JOBTEST) -race '-skip=^Test($(SEQUENTIAL))$$' ./pagetrie

# Runs the tests of which make check runs a slice (internal/dev/sweep) in full, and the bulky tests under the race detector.
.PHONY: sweeps
sweeps:
	LOCKSTEP_SWEEPS=1 $(GOTEST) ./snapshot ./fsm ./chaos/sim ./chaos/sim/plant ./internal/gostate
	LOCKSTEP_SWEEPS=1 $(MAKE) $(RUN_JOBS) race-node race-rest race-state $(CONTAINED_JOBS)

# Installs the commands from a git URL, and builds programs that import the module by its new and its old path.
installs:
	LOCKSTEP_INSTALL=1 $(GOTEST) -count=1 ./internal/dev/repotest

# Installs icp and the JavaScript agents from npm into dist/, and tests a cluster with them in a network namespace that has only
# loopback. Needs Node.js 20, npm, Chromium, libdbus, unshare and ip, on x86-64; takes a few minutes.
ic-clients:
	$(GO) build -o dist/ic-clients/cluster ./cmd/cluster
	testdata/icclients/run.sh dist/ic-clients

# A million messages, 200 MB of state, upgrades and kills for each of five guests, with default settings. Then all drills on a
# backup of each. Needs 12 GB of memory.
soak:
	rm -rf dist/soak && mkdir -p dist/soak
	LOCKSTEP_SOAK="$(CURDIR)/dist/soak" $(GO) test -v -count=1 -timeout 3h -run TestSoak ./cmd/cluster
	$(GO) build -o dist/soak/cluster ./cmd/cluster
	for backup in dist/soak/*.backup; do \
		dist/soak/cluster drill restore --data $$backup && dist/soak/cluster drill --all --data $$backup || exit 1; \
	done

# Reads states from modules of the older versions of Go that a package may be built with. Go downloads their toolchains.
.PHONY: go-versions
GO_VERSIONS ?= go1.24.0 go1.25.0
go-versions:
	for version in $(GO_VERSIONS); do $(GOTEST) -count=1 ./internal/gostate -go $$version || exit 1; done

# Grows three states of a Go program until its memory is full, and deletes again. Needs 12 GB of memory, and half an hour.
.PHONY: go-memory
go-memory:
	$(GO) test -v -count=1 -timeout 2h -run TestFullMemory ./internal/gopackage -fill blocks,texts,records

# Searches the applications of testdata/apps: each buggy one with five seeds, and each fixed one for two minutes.
.PHONY: fuzz-campaign
fuzz-campaign:
	LOCKSTEP_FUZZ=1 $(GO) test -v -count=1 -timeout 3h -run TestFuzzCampaign ./cmd/cluster

# Cuts the power under the log stores, checkpoints and data directories, and then once more without each of their syncs. Six minutes.
.PHONY: power-loss
power-loss:
	LOCKSTEP_POWER_LOSS=all $(GO) test -v -count=1 -timeout 1h ./node/internal/durabilitytest
	LOCKSTEP_POWER_LOSS=all $(GO) test -v -count=1 -timeout 1h -run Power ./chaos/real

# Runs all drills on the data that the releases have stored.
drills:
	LOCKSTEP_DRILLS=1 $(GO) test -v -count=1 -timeout 1h -run TestDrillsOnStoredData ./cmd/cluster

# Each runs seeds twice: simulated, or with real processes under the tracer. All files of each pair must be equal, except the
# page, which has the date. An hour of CPU time, and half an hour.
.PHONY: exact-pairs
pairs: SEEDS ?= 30001-31000
exact-pairs: SEEDS ?= 1-200
exact-pairs: LAYER := --real --exact
pairs exact-pairs:
	rm -rf dist/$@
	$(GO) build -o dist/$@/cluster ./cmd/cluster
	cd dist/$@ && for run in first second; do \
		./cluster chaos $(LAYER) --seeds $(SEEDS) --out $$run > $$run.txt; code=$$?; tail -n 5 $$run.txt; \
		test $$code = 0 && ! grep 'not exact' $$run.txt || failed=1; done; diff -rq -x report.html first second && test -z "$$failed"

# Finds and shrinks every planted bug. Half an hour.
campaign:
	LOCKSTEP_PLANTS=all $(GO) test -timeout 2h ./chaos/sim/...

# Counts the planted bugs whose own event the failure bisection (--certain) names. About 5 minutes of CPU time.
certain:
	LOCKSTEP_CERTAIN=all $(GO) test -v -count=1 -timeout 2h -run 'TestCertain$$' ./chaos/sim/plant

# Counts the bugs that other schedules (--order) find, and runs hashicorp/raft #695 with and without its guard.
# About 5 minutes of CPU time.
orders:
	LOCKSTEP_ORDERS=1 $(GO) test -v -count=1 -timeout 2h -run TestOrders ./chaos/sim/plant

# fsmtest must report no failure for correct machines, in 1 000 seeds each. About 20 minutes of CPU time.
seeds:
	cd fsmtest && $(GO) test -v -timeout 2h -run TestNoCorrectMachineIsAccused . -fsmtest.seeds=1000
	cd fsmtest/public && $(GO) test -v -timeout 2h -run TestDatabasesAndContainers . -fsmtest.seeds=1000

# Measures exactly on published flaky tests, which it downloads into dist/flaky. Needs unshare and ip; takes about 40 minutes.
flaky:
	LOCKSTEP_FLAKY="$(CURDIR)/dist/flaky" $(GO) test -v -count 1 -timeout 3h -run 'TestPublishedFlakyTests|EveryKindOfBuild' ./cmd/exactly

# Builds etcd into dist/, and runs `cluster bench rounds` against it with the flags BENCH_FLAGS. About five minutes.
.PHONY: bench-rounds
ETCD ?= v3.7.4
bench-rounds: dist/etcd-$(ETCD)/etcd
	$(GO) build -o dist/cluster ./cmd/cluster
	dist/cluster bench rounds --etcd $< $(BENCH_FLAGS)

# `go install` refuses etcd's module for its replace directives, so a module of its own imports it.
dist/etcd-%/etcd:
	mkdir -p $(@D)
	echo 'module etcd' > $(@D)/go.mod
	echo 'package main; import ("os"; "go.etcd.io/etcd/server/v3/etcdmain"); func main() { etcdmain.Main(os.Args) }' > $(@D)/main.go
	cd $(@D) && $(GO) get go.etcd.io/etcd/server/v3/etcdmain@$* && CGO_ENABLED=0 $(GO) build -o etcd .

# Builds the C canisters again; needs Debian's clang and lld.
canisters:
	testdata/canister/build.sh

# Builds, installs and calls the canister of cluster init in all five languages. As root it installs missing compilers from Debian.
starters: export RUSTC ?= /usr/bin/rustc
starters:
	internal/projecttemplate/compilers.sh
	LOCKSTEP_STARTERS=all $(GO) test -vet=off -count=1 -run TestStarters ./cmd/cluster

# Vets fsmtest, with its copy of raftguard, and links its tests for every system that its users have. The binaries stay, so Go links only
# what has changed. This computer's own platform shares its packages with the tests. The others never run, so they are not optimised.
PLATFORMS := $(foreach system,linux darwin windows,$(system)-amd64 $(system)-arm64)
UNOPTIMISED := '-gcflags=all=-N -l -B -c=1 -dwarf=false'
platforms:
	@cd fsmtest && for p in $(PLATFORMS); do ( \
		export GOOS=$${p%-*} GOARCH=$${p#*-}; \
		[ $$p = $(shell $(GO) env GOHOSTOS)-$(shell $(GO) env GOHOSTARCH) ] || { export CGO_ENABLED=0; set -- $(UNOPTIMISED); }; \
		$(GO) vet "$$@" ./... && $(GO) test "$$@" -vet=off '-ldflags=-s -w' -c -o ../dist/platforms/$$p.test . && echo "ok  	fsmtest for $$p" \
	) || exit 1; done

# Tests state machines on other people's databases, and those of public programs. It downloads and compiles them first.
public:
	cd fsmtest/public && $(GO) test .
	cd fsmtest/public/opensourcefsms && $(GO) test -count 1 -timeout 1h .

# A .deb and a .tar.gz in dist/: program, manual pages, completions, systemd unit.
package:
	packaging/package.sh

# Installs the package in a fresh Debian root and runs it there. Needs root and debootstrap; takes some minutes.
package-check:
	packaging/check.sh

# Tries the alerts and each query of the Grafana board with a real Prometheus, which it unpacks from Debian if none is installed.
monitoring-check:
	packaging/monitoring/check.sh

# Runs the commands of docs/operating/running.md on five fresh Debian roots, with an upgrade from the package of the commit FROM. Needs root and debootstrap; takes some minutes.
story:
	packaging/story-debian.sh $(FROM)

# Builds earlier commits into dist/, and upgrades their clusters under load.
upgrade-check:
	LOCKSTEP_RELEASES="$(CURDIR)/dist" $(GO) test -count 1 -timeout 30m -run TestUpgrades ./cmd/cluster

# An operator's backups, restores and lost disks against a ledger of acknowledged writes, then seven reverted fixes.
restore-campaign:
	LOCKSTEP_SEEDS=1-500 LOCKSTEP_PLANTS=all $(GO) test -v -count=1 -timeout 2h -run 'TestOperatorModel|TestRestoreTestsFail' ./cmd/cluster/internal/offline

# Puts eight known bugs in, one at a time, and prints the CPU time in which generated plans find each. It fails for a bug
# that takes longer than ESCAPED.
.PHONY: escaped-bugs chaos-coverage
ESCAPED ?= 20m
escaped-bugs:
	LOCKSTEP_ESCAPED=$(ESCAPED) $(GO) test -v -count=1 -timeout 6h -run TestEscapedBugs ./cmd/cluster

# Prints which statements a campaign reaches, killed replicas included. dist/coverage/unreached ranks the files, and
# `go tool cover -html dist/coverage/profile` shows their lines. About ten minutes of CPU time.
SIM_SEEDS ?= 1-300
REAL_SEEDS ?= 1-60
chaos-coverage:
	$(GO) run ./internal/dev/chaoscover build dist/coverage ./cmd/cluster \
		./node/... ./raftguard ./fsm ./snapshot ./internal/logstore ./internal/logstore/wal
	failed=0; \
	dist/coverage/program chaos --sim --seeds $(SIM_SEEDS) || failed=1; \
	dist/coverage/program chaos --real --seeds $(REAL_SEEDS) || failed=1; \
	$(GO) run ./internal/dev/chaoscover report dist/coverage && exit $$failed

# Draws MUTANTS mutants that have no label yet, and gives each a minute of generated plans and then its package's tests. Label them in
# internal/dev/mutate/labels.tsv for a score. Up to an hour of CPU time.
.PHONY: mutants
MUTANTS ?= 50
MUTANT_SEED ?= 1
mutants:
	rm -rf dist/mutants && mkdir -p dist
	$(GO) build -o dist/mutate ./internal/dev/mutate
	dist/mutate sample dist/mutants $(MUTANT_SEED) $(MUTANTS)
	dist/mutate chaos dist/mutants
	dist/mutate tests dist/mutants
	dist/mutate score dist/mutants

# Checks the workflow of examples/campaign with actionlint, and runs its shell steps and those of the Kubernetes Jobs here.
.PHONY: campaign-examples
campaign-examples:
	$(GO) run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 examples/campaign/github-workflow.yml
	LOCKSTEP_CAMPAIGN_EXAMPLES=1 $(GO) test -v -count=1 -timeout 30m -run TestExampleCampaigns ./cmd/cluster/internal/campaign

# Generated plans with changes of members.
members-campaign:
	LOCKSTEP_SEEDS=1-1000 $(GO) test -v -timeout 2h -run TestMembersUnderFaults ./chaos/sim

# Replays the stored releases on arm64 and runs a mixed cluster, under emulation. Needs Debian's gcc-aarch64-linux-gnu,
# libc6-dev-arm64-cross and qemu-user.
arm64:
	GOARCH=arm64 CGO_ENABLED=1 CC=aarch64-linux-gnu-gcc $(GO) build -o dist/cluster-arm64 ./cmd/cluster
	LOCKSTEP_ARM64="$(CURDIR)/dist/cluster-arm64" $(GO) test -v -count=1 -timeout 1h -run TestArm64 ./cmd/cluster
