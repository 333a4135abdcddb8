// Package twin varies the sources of nondeterminism inside a module. Only the module of a search links it; no module
// that replicas run does.
//
//	call of the standard library ──redirected by the builder──▶ hook ──▶ original function
//	                                                             ├─ varies the result, as Settings say
//	                                                             └─ prints a Read for the host
//
// The hooks do nothing unless the module was installed with the variable named Variable. Its value has the Settings of
// initialization and New. A later message may carry others, as its caller.
//
// # Invariants
//
//   - A hook always calls the original, so varying one source leaves the random numbers of the others as they were.
//   - Hooks run before this package is initialized, and inside the runtime's maps. So they use no maps, and the
//     package has no variables that need initialization.
//
// settings.go and read.go are the protocol, which the host imports too. snapshot.go calls the program's own snapshots.
// reply_unsafe.go keeps the results of a call, since a message omits unexported fields and the texts of nested errors.
//
// # Sources
//
// In each version of Go: internal/runtime/maps (Map, table, Iter), internal/sync/hashtriemap.go, runtime/rand.go,
// select.go and proc.go (newproc, runqget), crypto/internal/sysrand, and in package time time.go, sleep.go and
// zoneinfo.go.
package twin
