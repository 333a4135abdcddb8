// Package testcache provides a cache folder for the WebAssembly modules that tests compile. It is shared by all test
// binaries and kept between runs. Tests of compilation and of the engine's cache use folders of their own.
package testcache
