// Package precompile fills a cache of compiled modules before a cluster starts. Its replicas then neither run into
// timeouts nor, in a deterministic run, take another course than with a warm cache.
//
// A Compiler has one goroutine for each module that it waits for. Compiling uses the engine's own threads.
package precompile
