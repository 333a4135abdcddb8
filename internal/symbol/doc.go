// Package symbol demangles the function names of Rust and C++ programs.
package symbol
