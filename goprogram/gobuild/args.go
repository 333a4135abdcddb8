package gobuild

import (
	"bytes"
	"slices"
	"strings"
)

// withProgramName returns a linked module whose os.Args has a name, which libraries such as pflag read as they are
// initialized. A module of an unknown form, from an unsupported version of Go, is returned as it is.
//
// A replica passes no arguments, and old rounds depend on that. An init function could not set them in time either:
// packages that do not import each other are initialized in the order of their paths.
func withProgramName(wasm []byte) []byte {
	m, ok := splitCode(wasm)
	original := slices.Index(m.names, "os.runtime_args")
	replacement := slices.IndexFunc(m.names, func(name string) bool {
		return strings.HasSuffix(name, "_"+mainDir+"_guest.programArgs")
	})
	if !ok || original < 0 || replacement < 0 {
		return wasm
	}

	// Package os sets os.Args in its init functions. They now call programArgs of package guest for the value.
	for i, name := range m.names {
		if strings.HasPrefix(name, "os.init") {
			m.bodies[i] = bytes.ReplaceAll(m.bodies[i], m.callBytes(original), m.callBytes(replacement))
		}
	}
	return m.join()
}
