//go:build cgo

// Package needs_a_C_compiler_and_CGO_ENABLED_1 is empty. Command cluster imports it where there is no cgo, and there it
// cannot be built. So the first line that go prints has this name, and nothing is compiled in vain.
package needs_a_C_compiler_and_CGO_ENABLED_1 //nolint
