// Package testcache provides cache folders for the Go packages that tests build, and the WebAssembly modules that they
// compile. They are shared by all test binaries and kept between runs. Tests of building, of compilation and of the
// caches use folders of their own.
package testcache
