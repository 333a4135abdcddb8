// Package symbol reads the names that linkers give the functions of a WebAssembly module, so that stacks and coverage
// show them as in the source. It demangles those of Rust and C++. By those of Go, the fuzzer tells the user's code from
// libraries, and those from the runtime.
//
// Source: PathToPrefix in cmd/internal/objabi, and writeNameSec in cmd/link/internal/wasm.
package symbol
