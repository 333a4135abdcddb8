// Package cputime reads the kernel's CPU clocks, for benchmarks. Its functions may be called from any goroutine.
package cputime
