// Package testcache keeps the WebAssembly modules that tests compile, as Go's build cache keeps packages. Test binaries share them, and
// the next run finds them again. Tests of compiling and of the engine's cache use folders of their own.
package testcache
