# What a newcomer runs is `make check`; continuous integration runs the same.

GO ?= go

# Each test binary holds the engine. gold links it in half the time that GNU ld takes, and without tables for debuggers in a third less.
LINK := '-ldflags=-s -w $(if $(shell command -v ld.gold),-extldflags=-fuse-ld=gold)'

.PHONY: check test vet race campaign canisters starters platforms public package package-check

check: vet test race
	@echo "all checks passed"

vet:
	@echo "1 of 3: format, vet, staticcheck"
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "not gofmt-ed:"; gofmt -l $$(git ls-files '*.go'); exit 1; }
	$(GO) vet ./... ./testdata/conformance/spec
	$(GO) tool staticcheck ./...
	cd fsmtest && $(GO) vet ./... && $$(cd .. && $(GO) tool -n staticcheck) ./...

test race: export GOFLAGS := $(strip $(shell $(GO) env GOFLAGS) $(LINK)) # for the builds that tests make, too
test:
	@echo "2 of 3: tests; a line for each package when it has passed"
	LOCKSTEP_INSTALL=1 $(GO) test -vet=off -timeout 20m -p 4 ./node ./chaos/sim/... ./cmd/cluster ./... # vetted above; the longest first
	$(GO) test ./testdata/conformance/spec
	cd fsmtest && $(GO) test ./...

# The race detector cannot see memory that the engine and the page faults change; memstore/doc.go says what it covers.
race:
	@echo "3 of 3: tests with the race detector"
	$(GO) test -race -short ./pagetrie ./fsm
	$(GO) test -race -short -run 'TestConcurrent|TestNoPartialRestore|TestDamageUnderATransfer' ./snapshot

# Every kept plan and every planted bug, shrunk too: half an hour.
campaign:
	LOCKSTEP_PLANS=all LOCKSTEP_PLANTS=all $(GO) test -timeout 2h ./chaos/sim/...

# Builds the C canisters again; needs Debian's clang and lld.
canisters:
	testdata/canister/build.sh

# Builds, installs and calls the canister of cluster init in all five languages. As root it installs missing compilers from Debian.
starters: export RUSTC ?= /usr/bin/rustc
starters:
	internal/starter/compilers.sh
	LOCKSTEP_STARTERS=all $(GO) test -vet=off -count=1 -run TestStarters ./cmd/cluster

# Vets and compiles fsmtest and raftguard for every system that their users have. The first time takes a minute for each.
platforms:
	for d in fsmtest raftguard; do for p in linux darwin windows; do for a in amd64 arm64; do \
		echo $$d $$p/$$a; (cd $$d && GOOS=$$p GOARCH=$$a CGO_ENABLED=0 $(GO) vet . && GOOS=$$p GOARCH=$$a CGO_ENABLED=0 $(GO) test -c -o /dev/null .) || exit 1; \
	done; done; done

# Tests state machines on other people's databases, and those of public programs. It downloads and compiles them first.
public:
	cd fsmtest/public && $(GO) test .
	cd fsmtest/public/consul && $(GO) test .

# A .deb and a .tar.gz in dist/: program, manual pages, completions, systemd unit.
package:
	packaging/package.sh

# Installs the package in a fresh Debian root and runs it there. Needs root and debootstrap; takes some minutes.
package-check:
	packaging/check.sh
