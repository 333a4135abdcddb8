# Campaigns and measurements that are too long for `make check-full`. The Makefile includes this file.
# Some need root, Debian's packages or 12 GB of memory: see each target. `make -k` goes on after a failure.

GOTEST := $(GO) test -vet=off -p 2 -timeout 30m

installs seeds platforms: export GOGC ?= 400
installs: export GOFLAGS := $(TEST_GOFLAGS)

PARTS := check-platforms check-packages check-recovery check-members check-plants check-escaped check-pairs check-exact \
	check-fuzz check-fsmtest check-flaky check-soak check-sweeps

##@ Everything
check-all: check-full $(PARTS) ## check-full, and all parts below; takes hours

##@ Parts of check-all
check-platforms: platforms installs ic-clients arm64 starters ## platforms, installs, ic-clients, arm64, starters
check-packages: upgrade-check package-check story monitoring-check campaign-examples ## upgrade-check, package-check, story, monitoring-check, campaign-examples
check-recovery: restore-campaign power-loss drills ## restore-campaign, power-loss, drills
check-members: members-campaign chaos-coverage ## members-campaign, chaos-coverage
check-plants: campaign orders certain ## campaign, orders, certain
check-escaped: escaped-bugs ## escaped-bugs
check-pairs: pairs ## pairs
check-exact: exact-pairs ## exact-pairs
check-fuzz: fuzz-campaign ## fuzz-campaign
check-fsmtest: public seeds ## public, seeds
check-flaky: flaky ## flaky
check-soak: soak go-memory ## soak, go-memory
check-sweeps: sweeps ## sweeps

##@ Campaigns and measurements

# Runs the tests of which check-full runs a slice (internal/dev/sweep) in full, and the bulky tests under the race detector.
sweeps: link ## the tests of which check-full runs only a slice, in full
	LOCKSTEP_SWEEPS=1 $(GOTEST) ./snapshot ./fsm ./chaos/sim ./chaos/sim/plant ./goprogram/module/gostate/... ./node \
		./canister ./chaos/workload ./memstore ./testdata/conformance/spec
	LOCKSTEP_SWEEPS=1 $(RUN_JOBS) race-node race-rest race-state long-cluster $(CONTAINED_JOBS)

# Installs the commands from a git URL, and builds programs that import the module.
installs: ## install from a git URL, and import the module
	LOCKSTEP_INSTALL=1 $(GOTEST) -count=1 ./internal/dev/repotest

# Installs icp and the JavaScript agents from npm into dist/, and tests a cluster with them in a network namespace that has only
# loopback. Needs Node.js 26, npm, Chromium, libdbus, unshare and ip, on x86-64; takes a few minutes.
ic-clients: ## test a cluster with the real icp and agents
	$(GO) build -o dist/ic-clients/cluster ./cmd/cluster
	testdata/icclients/run.sh dist/ic-clients

# A million messages, 200 MB of state, upgrades and kills for each of five guests, with default settings. Then all drills on a
# backup of each. Needs 12 GB of memory.
soak: ## a million messages for each of five guests, then all drills
	rm -rf dist/soak && mkdir -p dist/soak
	LOCKSTEP_SOAK="$(CURDIR)/dist/soak" $(GO) test -v -count=1 -timeout 3h -run TestSoak ./cmd/cluster
	$(GO) build -o dist/soak/cluster ./cmd/cluster
	for backup in dist/soak/*.backup; do \
		dist/soak/cluster drill restore --data $$backup && dist/soak/cluster drill --all --data $$backup || exit 1; \
	done

# Grows three states of a Go program until its memory is full, and deletes again. Needs 12 GB of memory, and half an hour.
go-memory: ## fill the memory of a Go program, and delete again
	$(GO) test -v -count=1 -timeout 2h -run TestFullMemory ./goprogram/gobuild -fill blocks,texts,records

# Searches the applications of testdata/apps: each buggy one with five seeds, and each fixed one for two minutes.
fuzz-campaign: ## search the applications with known bugs, and their fixes
	LOCKSTEP_FUZZ=1 $(GO) test -v -count=1 -timeout 3h -run TestFuzzCampaign ./cmd/cluster

# Gives cluster fuzz and a test of rapid the same CPU time on each package of fuzz/testdata/services, and prints a
# table. COMPARE_FLAGS='-cpu 10s -seeds 1' shortens it. It takes up to half an hour.
COMPARE_PACKAGES ?= ring savepoints warehouse billing
compare-rapid: ## compare the search with property tests in rapid
	$(GO) build -o dist/compare/cluster ./cmd/cluster
	$(GO) run -C fuzz/testdata/services ./compare -cluster "$(CURDIR)/dist/compare/cluster" $(COMPARE_FLAGS) $(COMPARE_PACKAGES)

# Cuts the power under the log stores, checkpoints and data directories, and then once more without each of their syncs. Six minutes.
# node/internal/durabilitytest/syncs_test.go names the syncs that are not necessary.
power-loss: ## cut the power under the stores
	LOCKSTEP_POWER_LOSS=all $(GO) test -v -count=1 -timeout 1h ./node/internal/durabilitytest
	LOCKSTEP_POWER_LOSS=all $(GO) test -v -count=1 -timeout 1h -run Power ./chaos/real

# Runs all drills on the data that the releases have stored.
drills: ## run all drills on the data that releases stored
	LOCKSTEP_DRILLS=1 $(GO) test -v -count=1 -timeout 1h -run TestDrillsOnStoredData ./cmd/cluster

# Each runs seeds twice: simulated, or with real processes under the tracer. All files of each pair must be equal, except the
# page, which has the date. An hour of CPU time, and half an hour.
pairs: SEEDS ?= 30001-31000
exact-pairs: SEEDS ?= 1-200
exact-pairs: LAYER := --real --exact
pairs: ## simulate 1 000 seeds twice, and compare all files
exact-pairs: ## the same for 200 seeds with real processes
pairs exact-pairs:
	rm -rf dist/$@
	$(GO) build -o dist/$@/cluster ./cmd/cluster
	cd dist/$@ && for run in first second; do \
		./cluster chaos $(LAYER) --seeds $(SEEDS) --out $$run > $$run.txt; code=$$?; tail -n 5 $$run.txt; \
		test $$code = 0 && ! grep 'not exact' $$run.txt || failed=1; done; diff -rq -x report.html first second && test -z "$$failed"

# Finds and shrinks every planted bug. Half an hour.
campaign: ## find and shrink every planted bug
	LOCKSTEP_PLANTS=all $(GO) test -timeout 2h ./chaos/sim/...

# Counts the planted bugs whose own event the failure bisection (--certain) names. About 5 minutes of CPU time.
certain: ## count the planted bugs that the bisection explains
	LOCKSTEP_CERTAIN=all $(GO) test -v -count=1 -timeout 2h -run 'TestCertain$$' ./chaos/sim/plant

# Counts the bugs that other schedules (--order) find, and runs hashicorp/raft #695 with and without its guard.
# About 5 minutes of CPU time.
orders: ## count the bugs that other schedules find
	LOCKSTEP_ORDERS=1 $(GO) test -v -count=1 -timeout 2h -run TestOrders ./chaos/sim/plant

# fsmtest must report no failure for correct machines, in 1 000 seeds each. About 20 minutes of CPU time.
seeds: ## fsmtest accuses no correct machine in 1 000 seeds
	$(GO) test -v -timeout 2h -run TestNoCorrectMachineIsAccused ./fsmtest -fsmtest.seeds=1000
	cd fsmtest/public && $(GO) test -v -timeout 2h -run TestDatabasesAndContainers . -fsmtest.seeds=1000

# Measures exactly on published flaky tests, which it downloads into dist/flaky. Needs unshare and ip; takes about 40 minutes.
flaky: ## measure exactly on published flaky tests
	LOCKSTEP_FLAKY="$(CURDIR)/dist/flaky" $(GO) test -v -count 1 -timeout 3h -run 'TestPublishedFlakyTests|EveryKindOfBuild' ./cmd/exactly

# Builds etcd into dist/, and runs `cluster bench rounds` against it with the flags BENCH_FLAGS. About five minutes.
ETCD ?= v3.7.4
bench-rounds: dist/etcd-$(ETCD)/etcd ## compare the rate of writes with etcd
	$(GO) build -o dist/cluster ./cmd/cluster
	dist/cluster bench rounds --etcd $< $(BENCH_FLAGS)

# `go install` refuses etcd's module for its replace directives, so a module of its own imports it.
dist/etcd-%/etcd:
	mkdir -p $(@D)
	echo 'module etcd' > $(@D)/go.mod
	echo 'package main; import ("os"; "go.etcd.io/etcd/server/v3/etcdmain"); func main() { etcdmain.Main(os.Args) }' > $(@D)/main.go
	cd $(@D) && $(GO) get go.etcd.io/etcd/server/v3/etcdmain@$* && CGO_ENABLED=0 $(GO) build -o etcd .

# Builds, installs and calls the canister of cluster init in all five languages. As root it installs missing compilers from Debian.
starters: export RUSTC ?= /usr/bin/rustc
starters: ## build and call the project of cluster init in five languages
	cmd/cluster/internal/initcmd/compilers.sh
	LOCKSTEP_STARTERS=all $(GO) test -vet=off -count=1 -run TestStarters ./cmd/cluster

# Vets fsmtest, and links its tests, with raftguard, for every system that its users have. The binaries stay, so Go links only
# what has changed. This computer's own platform shares its packages with the tests. The others never run, so they are not optimised.
PLATFORMS := $(foreach system,linux darwin windows,$(system)-amd64 $(system)-arm64)
UNOPTIMISED := '-gcflags=all=-N -l -B -c=1 -dwarf=false'
platforms: ## vet and link fsmtest for Linux, macOS and Windows
	@for p in $(PLATFORMS); do ( \
		export GOOS=$${p%-*} GOARCH=$${p#*-}; \
		[ $$p = $(shell $(GO) env GOHOSTOS)-$(shell $(GO) env GOHOSTARCH) ] || { export CGO_ENABLED=0; set -- $(UNOPTIMISED); }; \
		$(GO) vet "$$@" ./fsmtest && $(GO) test "$$@" -vet=off '-ldflags=-s -w' -c -o dist/platforms/$$p.test ./fsmtest && echo "ok  	fsmtest for $$p" \
	) || exit 1; done

# Tests state machines on other people's databases, and those of public programs. It downloads and compiles them first.
public: ## run fsmtest on the state machines of public programs
	cd fsmtest/public && $(GO) test .
	cd fsmtest/public/opensourcefsms && $(GO) test -count 1 -timeout 1h .

# Installs the package in a fresh Debian root and runs it there. Needs root and debootstrap; takes some minutes.
package-check: ## install and run the package in a fresh Debian root
	packaging/check.sh

# Tries the alerts and each query of the Grafana board with a real Prometheus, which it unpacks from Debian if none is installed.
monitoring-check: ## try the alerts and the dashboard with a real Prometheus
	packaging/monitoring/check.sh

# Runs the commands of docs/operating/running.md on five fresh Debian roots, with an upgrade from the package of the commit FROM. Needs root and debootstrap; takes some minutes.
story: ## run the operator's guide on five Debian roots
	packaging/story-debian.sh $(FROM)

# Builds earlier commits into dist/, and upgrades their clusters under load.
upgrade-check: ## upgrade clusters of earlier commits under load
	LOCKSTEP_RELEASES="$(CURDIR)/dist" $(GO) test -count 1 -timeout 30m -run TestUpgrades ./cmd/cluster

# An operator's backups, restores and lost disks against a ledger of acknowledged writes, then seven reverted fixes.
# Every write must be there, be newer than the backup, or be reported as lost. Replicas stop only between writes.
restore-campaign: ## generated backups, restores and lost disks
	LOCKSTEP_SEEDS=1-500 LOCKSTEP_PLANTS=all $(GO) test -v -count=1 -timeout 2h -run 'TestOperatorModel|TestRestoreTestsFail' ./cmd/cluster/internal/offline

# Puts eight known bugs in, one at a time, and prints the CPU time in which generated plans find each. It fails for a bug
# that takes longer than ESCAPED. Five are released bugs, and three are mutations. The generator was developed with them
# known, so this is a regression test and no score.
ESCAPED ?= 20m
escaped-bugs: ## time how long generated plans need for eight known bugs
	LOCKSTEP_ESCAPED=$(ESCAPED) $(GO) test -v -count=1 -timeout 6h -run TestEscapedBugs ./cmd/cluster

# Prints which statements a campaign reaches, killed replicas included. dist/coverage/unreached ranks the files, and
# `go tool cover -html dist/coverage/profile` shows their lines. About ten minutes of CPU time.
SIM_SEEDS ?= 1-300
REAL_SEEDS ?= 1-60
chaos-coverage: ## print which statements a campaign reaches
	$(GO) run ./internal/dev/chaoscover build dist/coverage ./cmd/cluster \
		./node/... ./raftguard ./fsm ./snapshot
	failed=0; \
	dist/coverage/program chaos --sim --seeds $(SIM_SEEDS) || failed=1; \
	dist/coverage/program chaos --real --seeds $(REAL_SEEDS) || failed=1; \
	$(GO) run ./internal/dev/chaoscover report dist/coverage && exit $$failed

# Draws MUTANTS mutants that have no label yet, and gives each a minute of generated plans and then its package's tests. Label them in
# internal/dev/mutate/labels.tsv for a score. Up to an hour of CPU time.
MUTANTS ?= 50
MUTANT_SEED ?= 1
mutants: ## count the mutants that tests and chaos find
	rm -rf dist/mutants && mkdir -p dist
	$(GO) build -o dist/mutate ./internal/dev/mutate
	dist/mutate sample dist/mutants $(MUTANT_SEED) $(MUTANTS)
	dist/mutate chaos dist/mutants
	dist/mutate tests dist/mutants
	dist/mutate score dist/mutants

# Checks the workflow of examples/campaign with actionlint, and runs its shell steps and those of the Kubernetes Jobs here.
campaign-examples: ## check and run the workflows of examples/campaign
	$(GO) run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 examples/campaign/github-workflow.yml
	LOCKSTEP_CAMPAIGN_EXAMPLES=1 $(GO) test -v -count=1 -timeout 30m -run TestExampleCampaigns ./cmd/cluster/internal/campaign

# Generated plans with changes of members.
members-campaign: ## generated plans with changes of members
	LOCKSTEP_SEEDS=1-1000 $(GO) test -v -timeout 2h -run TestMembersUnderFaults ./chaos/sim

# Replays the stored releases on arm64 and runs a mixed cluster, under emulation. Needs Debian's gcc-aarch64-linux-gnu,
# libc6-dev-arm64-cross and qemu-user.
arm64: ## replay stored data and run a mixed cluster under emulation
	GOARCH=arm64 CGO_ENABLED=1 CC=aarch64-linux-gnu-gcc $(GO) build -o dist/cluster-arm64 ./cmd/cluster
	LOCKSTEP_ARM64="$(CURDIR)/dist/cluster-arm64" $(GO) test -v -count=1 -timeout 1h -run TestArm64 ./cmd/cluster
