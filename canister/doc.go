// Package canister runs a canister: a WebAssembly program whose state persists between messages, as on the Internet
// Computer. The package prepares and compiles a module, and supplies its imports. It runs messages as transactions over
// a tracked memory, and defines what persists between them. It knows nothing of rounds or Raft, and opens no files but
// its own cache.
//
//	module bytes ──Prepare──▶ Program ──Engine.Compile──▶ Module
//	               (package program)      (cache.go)        │
//	                                      Install, Upgrade or Restore
//	                                                        ▼
//	 Input ──Execute───▶ live instance over memstore.Memory ──Commit──▶ State
//	 Message ──Query───▶ a pooled instance, set to a State and rolled back afterwards
//	                          │ imports
//	                          ▼
//	             package systemapi: ic0, wasi_snapshot_preview1, env
//
// # Exports of a module
//
//	canister_update NAME            update method
//	canister_query NAME             query method
//	canister_composite_query NAME   query method that may call others
//	canister_init                   run once when installed, with the argument
//	canister_pre_upgrade            of the old module, before an upgrade
//	canister_post_upgrade           of the new one, after it, with the argument
//	canister_heartbeat              EntryHeartbeat
//	canister_global_timer           EntryTimer
//	canister_on_low_wasm_memory     EntryLowMemory
//	canister_inspect_message        EntryInspect
//	_initialize                     of a WASI reactor: run once before canister_init
//	                                or canister_post_upgrade
//
// The space in the first three may be written as an underscore, for toolchains
// that cannot put a space into an export's name. Go writes
//
//	//go:wasmexport canister_update_put
//	func put() { ... }
//
// for a method named put. AssemblyScript exports a function of that name, and C,
// Rust and Zig can write either. Entry points have no parameters or results;
// arguments and replies go through the ic0 functions. A method that is exported
// twice, under whatever kind or spelling, is refused.
//
// A module that has a table of functions can be called back. The host calls a
// function of the first table by index, with one argument as wide as the memory's
// addresses.
//
// # Effects that an execution keeps
//
//	Replied, Rejected   the changes to memory, globals, stable memory and
//	                    certified data; calls and the global timer take effect
//	NoReply             the same: returning without an answer is not a failure
//	Trapped, OutOfFuel  nothing: all is as before
//	MethodNotFound      nothing
//
// Queries, query methods called as updates, and canister_inspect_message leave the State unchanged.
//
// A rollback keeps its instance, also after memory.grow: this package maps the
// engine's linear memories, and can shrink them (linear.c).
//
// [Canister.Together] batches small executions into one transaction, without changing their outcomes (batch.go).
//
// For fuzzing, [Canister.Reset] returns to an earlier state, and an [Observer] receives coverage (search.go). A
// [Burst] makes many calls in one transaction that is then undone (burst.go).
//
// The state machine routes and orders calls, and deals with unanswered calls.
// This package runs one execution at a time and returns the calls that the
// execution requests. A callback that traps is rolled back; its cleanup callback
// is an execution of its own.
//
// # Stable memory
//
// Stable memory is a second memory that survives upgrades. Its pages are in the
// memstore.Store too. Executions reach it only through host functions, so it
// needs no tracker. Dirty pages stay in the heap: at most 512 MiB, or 2 GiB in an upgrade. They are compared with the
// committed pages when the execution ends. Time and fuel grow with the pages touched.
//
// # Invariants
//
//   - State is all that persists. An instance restored from a State behaves exactly like the instance that ran the
//     messages. The tracker, optimisation level and CPU make no difference.
//   - An Outcome does not depend on the host. It contains no addresses, host errors or engine messages.
//   - An error means that the host failed and that replicas may now differ. Traps
//     are never errors and errors are never traps. A memory.grow that the host
//     cannot satisfy is an error. So is a native stack that it cannot map.
//   - A module reaches the counted limit on stack depth before the engine's limit on native stack. The native stack is
//     sized from the frames in the compiled code (frames.go, nativestack.go).
//   - An upgrade replaces a canister or leaves it as it was, also if an [UpgradeGuard] undoes it.
//   - Host functions check every address against the memory as it is now. They
//     charge fuel for the call and for work that grows with a length.
//
// [Prepare] checks a module's imports against the same tables of host functions that the linker uses.
//
// # Without cgo
//
// The engine is a C library. In a build without cgo, nocgo.go replaces the engine
// and live canisters. Every call that would run a module then returns an error.
//
// # Goroutines
//
// With EngineConfig.QueryBytes, a timer of each canister closes its idle query instances (query_pool.go). With
// EngineConfig.Replica, timers free what unused modules leave behind (unused.go). Compiling uses the engine's own
// threads.
//
// # Sources
//
// The Internet Computer Interface Specification (System API, canister
// lifecycle); WASI preview 1 (witx); the C interface of wasmtime 48.
package canister
