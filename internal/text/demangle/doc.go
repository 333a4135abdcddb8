// Package demangle demangles the function names of Rust and C++ programs.
package demangle
