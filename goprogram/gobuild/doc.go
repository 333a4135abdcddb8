// Package gobuild builds an ordinary Go package as a WebAssembly module that a cluster can run. docs/go-programs.md
// has the conventions that such a package follows.
//
//	directory ──go list──▶ types and syntax ──▶ New, methods, properties ──▶ main package, Candid interface
//	                              └──▶ refusals and warnings                      │ with package guest
//	                                                         module ◀──go build -overlay
//
// Package gosource holds the types and syntax. Package upgrade finds in them what would fail an upgrade (upgrade.go).
//
// Type source holds a loaded package and its diagnostics. Each step of a build is a type that takes the parts of the
// source that it needs:
//
//	directiveReader  directive.go  parses the //lockstep: comments
//	programFinder    program.go    finds New, the updates, the queries and the properties
//	typeClassifier   jsonvalue.go  decides how a message carries a Go type
//	describer        interface.go  writes the Candid interface
//	linter           lint.go       warns of code that behaves differently in a replica
//	commandFinder    command.go    finds the commands that methods decode from bytes
//	generator        generate.go   writes the main package and the other added files
//	linker           link.go       runs go build, or takes the module from a cache
//	annotator        sections.go   appends the custom sections that describe the program
//
// A dependency that lacks something on wasip1 is built from a patched copy (patch.go).
//
// A raft.FSM becomes a program through the adapter of package raftfsm (fsm_load.go, fsm.go). If it cannot be a module,
// the build tries to say so before it compiles anything (fsm_precheck.go), and points to the native judge
// (fsm_refusal.go).
//
// Open offers the analyzed source to fuzz/native, which compiles it for the host (package.go).
//
// Inspect finds the raft.FSM of a test's lockstepFSM in the source for the host, with cgo (inspect.go, hostload.go).
//
// # Terms
//
//   - The target is the platform of a module, wasip1. The host is the platform that the build runs on.
//   - The root is the package in the given directory. The user's packages are those that gosource.Listed.IsUsers names.
//   - A machine is a type that implements raft.FSM. An ordinary program is a package whose New returns its state.
//   - A getter is a method of a machine that returns a value and changes nothing. It becomes a query.
//   - A refusal is a diagnostic that stops the build.
//   - Generated calls are the calls that a search or a workload makes up.
//
// # Invariants
//
//   - Nothing is written to the user's module: the generated files exist only in an overlay. They import only what
//     go.mod allows as it is, and -mod=mod changes a copy of it (gomod.go).
//   - The same source and toolchain give the same bytes, in any directory.
//   - A cached module is the one that a build would give. Build repeats the analysis, and Reuse stores its warnings.
//   - A timer that outlives its call is for the caller to refuse, since a search can run the module (timerwalk.go).
//   - What cannot be saved or called is a warning. The module itself refuses an upgrade that would lose data.
//   - Every refusal and warning names a file and line, and what to do.
//
// The package runs the go command that is in PATH. It starts no goroutines.
package gobuild

// Adding a directive:
//
//  1. In `goprogram/gobuild/directive.go`, extend `directives`, `readDirective` and `directiveNames`. Call `refuse` for
//     a wrong place or argument: an ignored directive would change the program silently.
//  2. Use it in `findOrdinaryProgram` for an ordinary package, and in `findFSMProgram` for a `raft.FSM`.
//  3. Pass it to the module in `guestSettings`, to native tests in `Package`, and to the module's readers in
//     `goprogram/module/metadata`, as needed. Readers must accept older modules, which lack it.
//  4. Test its effect, and add each misuse to `goprogram/gobuild/testdata/refused/refused.go`.
//  5. Add its row to `docs/reference/directives.md`.
