// Package systemapi has the functions that canisters may import. They are the
// Internet Computer's System API (ic0), WASI preview 1, and a few functions for
// AssemblyScript and Emscripten. Each function is a table row: name, type,
// permitted occasions (kinds of execution) and implementation. The package knows
// nothing of the engine.
//
//	engine ──Dispatch(Func, words)──▶ Host ──▶ Machine: memory, fuel, clock, stable memory
//	                                   │
//	                                   └──▶ Effects: answer, calls, timer, cycles, certified data
//
// A module with a 64-bit memory has the same System API with i64 for every
// address and size. WASI and AssemblyScript's functions need a 32-bit memory. So
// do the older functions with 32-bit stable memory and 64-bit amounts of cycles.
//
// # Rules
//
//   - Every address is checked against the memory as it is now, without
//     wrapping; work that grows with a length is paid with fuel.
//   - A function traps when called in a kind of execution that does not permit it, and wherever the specification says
//     so. A trap's text is the same on every replica.
//   - Cycles move only when a canister moves them: every cost is 0. In a cluster
//     with a rule set before 4, all amounts are 0 and sending cycles traps.
//   - A query gets a data certificate, signed by a test key (certificate.go).
//   - debug_print and trap accept any address: they read only the part of the text that lies within memory.
//
// # AssemblyScript
//
// The module env has the functions that the compiler binds by default: abort,
// seed, trace, Date.now, performance.now, process.exit and console. Output goes
// to the canister's log; time is the round's. ImportAdvice says what to do about
// an unknown import.
//
// # WASI
//
// The clock reports the round's time. Randomness derives from the round and the message. Standard output and error go
// to the canister's log, and standard input is empty. There are no arguments, environment, files, folders or sockets.
// No mathematical functions are offered: a module brings its own, which are the same on every processor.
//
// Deviations: a wait takes no time and sets the canister's clock forward. The clock then stands still until the round's
// time passes it. A wait that could never end traps. proc_exit traps with any exit code. An address outside memory
// returns EFAULT.
//
// # Sources
//
// The Internet Computer Interface Specification, System API; WASI preview 1
// (witx).
package systemapi

// Adding a system call:
//
//  1. Add a row to `ic0Funcs` in `canister/systemapi/ic0.go`, and a method of `Host`. The method checks every address,
//     and charges fuel for work that grows with a length.
//  2. Add a rule set to `fsm/rules.go`, and let `Imports` offer the call only from that rule set on. Older rule sets
//     refuse a module that imports it, and that refusal is a replicated outcome.
//  3. For `ic0`, add it to `allowed` in `systemapi_test.go`. Test its results, and that the previous rule set refuses
//     it. List it in `docs/reference/modules.md`.
//
// A change to an existing call's result, trap text, fuel or permitted kinds of execution needs a new rule set too.
