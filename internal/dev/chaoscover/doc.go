// Chaoscover measures which statements a campaign of chaos runs reaches. `make chaos-coverage` runs it.
//
// Usage, in the module's root:
//
//	go run ./internal/dev/chaoscover build DIR MAIN PACKAGES...   builds DIR/program, which counts in PACKAGES
//	DIR/program ARGS...                                       any number of times, also concurrently
//	go run ./internal/dev/chaoscover report DIR                   prints a table, and writes DIR/profile and DIR/unreached
//
// A program built with go build -cover writes its counters when it exits, but chaos runs kill their replicas. Here the
// counters of each package are a file that every process maps, so a statement is recorded as soon as it is reached. The
// blocks are those of go tool cover, and the profile is in its format. Packages that MAIN does not import are left out.
package main
