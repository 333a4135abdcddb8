# What a newcomer runs is `make check`; continuous integration runs the same.

GO ?= go

# Each test binary holds the engine. gold links it in half the time that GNU ld takes, and without tables for debuggers in a third less.
LINK := '-ldflags=-s -w $(if $(shell command -v ld.gold),-extldflags=-fuse-ld=gold)'

.PHONY: arm64 soak check check-here pairs flaky test test-long test-main test-fsmtest vet race campaign certain orders seeds canisters starters platforms public package package-check story upgrade-check members-campaign monitoring-check

# The tests' heaps are small and short-lived: collecting less often, and keeping freed pages, saves processor time and page faults.
vet test-long test-main test-fsmtest race seeds platforms: export GOGC ?= 400
test-long test-main race: export GODEBUG ?= madvdontneed=0

check:
	@.ci/tracked $(MAKE) --no-print-directory check-here

# vet fills the build cache. The tests then run side by side, so that one computes while another waits.
check-here: vet platforms
	@echo "2 of 2: tests, some with the race detector too; a line for each package when it has passed"
	@$(MAKE) --no-print-directory -j3 race test
	@echo "all checks passed"

vet:
	@echo "1 of 2: format, vet, staticcheck; fsmtest for six platforms"
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "not gofmt-ed:"; gofmt -l $$(git ls-files '*.go'); exit 1; }
	$(GO) vet ./... ./testdata/conformance/spec
	$(GO) tool staticcheck ./...
	cd fsmtest && $(GO) vet ./... && $$(cd .. && $(GO) tool -n staticcheck) ./...

test-long test-main test-fsmtest race: export GOFLAGS := $(strip $(shell $(GO) env GOFLAGS) $(LINK)) # for the builds that tests make, too
test: test-long test-main test-fsmtest

# go test reports packages in the order given. Those that take long or mostly wait have their own command. So they start first, hold back
# no other line, and leave no processor idle at the end.
LONG := ./chaos/real ./chaos/sim ./node ./cmd/cluster ./snapshot ./chaos ./raftguard ./testdata/conformance/spec
TESTED := -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}'
test-long:
	$(GO) test -vet=off -timeout 20m -p 4 $(LONG)

test-main:
	@LOCKSTEP_INSTALL=1 $(GO) test -vet=off -timeout 20m -p 2 $(filter-out $(shell $(GO) list $(LONG)),$(shell $(GO) list $(TESTED) ./...))

test-fsmtest:
	cd fsmtest && $(GO) test -vet=off ./...

# The race detector cannot see memory that the engine and the page faults change; memstore/doc.go says what it covers.
race:
	$(GO) test -vet=off -race -short -timeout 20m ./pagetrie ./fsm ./snapshot

# A million messages, 200 MB of state, upgrades and kills for each of five guests, with default settings. Needs 12 GB of memory.
soak:
	LOCKSTEP_SOAK=1 $(GO) test -v -count=1 -timeout 3h -run TestSoak ./cmd/cluster

# 1 000 drawn seeds run twice, and each pair must be equal: half an hour of processor time.
pairs:
	LOCKSTEP_SEEDS=30001-31000 $(GO) test -v -count=1 -timeout 3h -run TestSameSeedSameRun ./chaos/sim

# Every planted bug, shrunk too: half an hour.
campaign:
	LOCKSTEP_PLANTS=all $(GO) test -timeout 2h ./chaos/sim/...

# For how many planted bugs the moment of no return names the bug's own event: about 5 minutes of processor time.
certain:
	LOCKSTEP_CERTAIN=all $(GO) test -v -count=1 -timeout 2h -run 'TestCertain$$' ./chaos/sim/plant

# What other orders of a plan find, and hashicorp/raft #695 without and with its guard: about 5 minutes of processor time.
orders:
	LOCKSTEP_ORDERS=1 $(GO) test -v -count=1 -timeout 2h -run TestOrders ./chaos/sim/plant

# fsmtest accuses no correct machine in 1 000 seeds each: about 20 minutes of processor time.
seeds:
	cd fsmtest && $(GO) test -v -timeout 2h -run TestNoCorrectMachineIsAccused . -fsmtest.seeds=1000
	cd fsmtest/public && $(GO) test -v -timeout 2h -run TestDatabasesAndContainers . -fsmtest.seeds=1000

# Measures exactly on published flaky tests, which it downloads into dist/flaky. Needs unshare and ip; takes about 40 minutes.
flaky:
	LOCKSTEP_FLAKY="$(CURDIR)/dist/flaky" $(GO) test -v -count 1 -timeout 3h -run 'TestPublishedFlakyTests|EveryKindOfBuild' ./cmd/exactly

# Builds the C canisters again; needs Debian's clang and lld.
canisters:
	testdata/canister/build.sh

# Builds, installs and calls the canister of cluster init in all five languages. As root it installs missing compilers from Debian.
starters: export RUSTC ?= /usr/bin/rustc
starters:
	internal/starter/compilers.sh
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
	cd fsmtest/public/programs && $(GO) test -count 1 -timeout 1h .

# A .deb and a .tar.gz in dist/: program, manual pages, completions, systemd unit.
package:
	packaging/package.sh

# Installs the package in a fresh Debian root and runs it there. Needs root and debootstrap; takes some minutes.
package-check:
	packaging/check.sh

# Tries the alerts and each query of the Grafana board with a real Prometheus, which it unpacks from Debian if none is installed.
monitoring-check:
	packaging/monitoring/check.sh

# Types docs/running.md on five fresh Debian roots, with an upgrade from the package of the commit FROM. Needs root and debootstrap; takes some minutes.
story:
	packaging/story-debian.sh $(FROM)

# Builds earlier commits into dist/, and upgrades their clusters under load.
upgrade-check:
	LOCKSTEP_RELEASES="$(CURDIR)/dist" $(GO) test -count 1 -timeout 30m -run TestUpgrades ./cmd/cluster

# Drawn plans with changes of members.
members-campaign:
	LOCKSTEP_SEEDS=1-1000 $(GO) test -v -timeout 2h -run TestMembersUnderFaults ./chaos/sim

# Replays the stored releases on arm64 and runs a mixed cluster, under emulation. Needs Debian's gcc-aarch64-linux-gnu,
# libc6-dev-arm64-cross and qemu-user.
arm64:
	GOARCH=arm64 CGO_ENABLED=1 CC=aarch64-linux-gnu-gcc $(GO) build -o dist/cluster-arm64 ./cmd/cluster
	LOCKSTEP_ARM64="$(CURDIR)/dist/cluster-arm64" $(GO) test -v -count=1 -timeout 1h -run TestArm64 ./cmd/cluster
