//go:build cgo

// Package needs_a_C_compiler_and_CGO_ENABLED_1 is empty. Command cluster imports it when cgo is disabled, and it cannot
// be built without cgo. The build then fails at once, with this name in the first line of the error.
package needs_a_C_compiler_and_CGO_ENABLED_1 //nolint
