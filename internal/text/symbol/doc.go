// Package gosymbol reads the names that Go's linker gives the functions of a WebAssembly module. The fuzzer uses them
// to tell the user's code from libraries, and those from the runtime. Stacks and coverage show them as in the source.
//
// Source: PathToPrefix in cmd/internal/objabi, and writeNameSec in cmd/link/internal/wasm.
package gosymbol
