// Package symbol turns the names that Rust and C++ compilers give to functions back into those of the source.
package symbol
