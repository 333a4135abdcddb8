# The jobs that `make check-full` adds to the gate. The Makefile includes this file.

##@ Long tests

test-long: ## the long tests, except those that race runs
	@$(RUN_JOBS) $(LONG_JOBS)

# The race detector cannot see memory that the engine and page faults change; memstore/doc.go says what it covers.
# Its jobs skip slow tests that run on one goroutine, and so have no races. Other jobs run those in full.
race: ## the tests under the race detector
	@$(RUN_JOBS) $(RACE_JOBS)

# Long jobs share binaries, which two of them must not link at once.
link: ## link the test binaries that are out of date
	@$(LOCKED) $(GOTEST_KEPT) -c $(call packages,$(ALL)) >/dev/null

# The tests that depend on the host run again with the system calls of a container, and of an old kernel without ptrace.
HOST_TESTS := ./chaos/exact ./cmd/exactly ./memstore ./memstore/bench ./chaos/powerloss ./internal/host/sandbox \
	./node/internal/durabilitytest
contained-docker: ## the tests that depend on the host, with a container's system calls
contained-minimal: ## the same on an old kernel without ptrace
$(CONTAINED_JOBS): contained-%: dist/host
	@$(call contained,$*) -short $(HOST_TESTS)

# The race target runs the long tests of these packages, so test-long leaves them out.
RACE := ./node/... ./raftguard/...

# long runs the tests of the packages $(1) that -short may skip or shorten.
long = tests=$$($(GO) run ./internal/dev/selectlongtests $(1)) && $(JOBTEST) $$tests

long-cluster: ## the long tests of cmd/cluster
	@$(call long,./cmd/cluster)

long-chaos: ## the long tests of chaos
	@$(call long,$(call packages,./chaos/...))

long-rest: ## the long tests of the other packages
	@$(call long,$(filter-out ./cmd/cluster ./fsmtest $(call packages,./chaos/... $(RACE)),$(call packages,$(ALL))))

# fsmtest.Run itself skips its clusters with -short, so nearly every test has a long form.
long-fsmtest: ## all tests of fsmtest
	@$(JOBTEST) ./fsmtest

long-stores: ## the reader of SQLite against modernc's driver
	@cd $(STORES) && $(JOBTEST) $(STORE_TAGS),modernc -run '^TestModernc' .

# Uninstrumented code, such as raft's in race-node, would call allocators that bypass the race detector, which would then
# report races with an earlier object at the same address. Instrumented code never calls them, so all jobs share this build.
RACE_TEST = export GOEXPERIMENT=nosizespecializedmalloc && $(JOBTEST) -race

# These tests move many megabytes, which is much slower under the race detector. Only make sweeps runs them with it.
BULKY := LargeRoundsKeepTheLogSmall|SyncSendsWhatIsMissing|SyncSurvivesManyCuts|SyncForgedDeltas|SharedTypes
SKIP_BULKY := $(if $(LOCKSTEP_SWEEPS),-tags=sweeps,'-skip=^Test($(BULKY))$$')

# raft itself has a race when a member's address changes (raftguard/DEFECTS.md), which these tests reach at random. So its
# code is not instrumented here. race-concurrent and race-rest still do that.
race-node: ## node, under the race detector
	@$(RACE_TEST) -gcflags=github.com/hashicorp/raft=-race=false $(SKIP_BULKY) ./node

race-rest: ## node's packages and the log file, under the race detector
	@$(RACE_TEST) $(SKIP_BULKY) $(filter-out ./node ./raftguard%,$(call packages,$(RACE)))

# Two more tests bound memory use. Under the race detector they skip the bound or send less, so they also run without it.
race-bounds: ## the bounds on memory that the race detector would break
	@$(JOBTEST) '-run=^Test($(BULKY)|SyncHostileReceivers|StreamBoundsReplyBytes)$$' ./node/internal/statesync ./node

# These tests, and those that -short skips, repeat one operation of the checkpoint store many times. Only make sweeps runs them
# under the race detector.
REPETITIVE := RandomDamage|OpeningFindsDamage|BadDeltas|DiskStaysWithinBound|EveryLength|BadStreams|TransferOnAFullDisk
REPETITIVE := $(REPETITIVE)|StoredMemory|CheckpointCostsWhatChanged|Incremental|TransferResumes|RestoreReads
# The same holds for these tests of the state machine.
REPETITIVE_FSM := SessionTableAgainstMap$(if $(LOCKSTEP_SWEEPS),,|MemoryModel|Request_LongResultsAreDropped)
race-state:: ## snapshot and fsm, under the race detector
	@$(RACE_TEST) $(if $(LOCKSTEP_SWEEPS),,-short '-skip=^Test($(REPETITIVE))$$') ./snapshot
race-state:: ; @$(RACE_TEST) -short '-skip=^Test($(REPETITIVE_FSM))$$' ./fsm

SEQUENTIAL := Laws|Persistence|ModelSteps|Union|Diff|Rehashing|RootCost|Scattered|Stored|StoredCost|StoredDamage
race-concurrent:: ## raftguard and pagetrie, under the race detector
	@$(RACE_TEST) '-skip=^TestConversionsKeepEverything$$' $(call packages,./raftguard/...)
race-concurrent:: ; @$(RACE_TEST) '-skip=^Test($(SEQUENTIAL))$$' ./pagetrie
