package stdlib

import "path/filepath"

// Toolchain says how to build a binary with the hooks.
//
// The builder runs Go with Env, and adds Files to its overlay. It also copies packages sources, protocol and library
// (internal/library) below a folder _lockstep of the user's module, and rewrites their imports. The copies need no
// added file, flag or tag, and may be linked with or without Files.
type Toolchain struct {
	// Go is the go command to run, and Env has the variables to add to the end of its environment.
	Go  string
	Env []string
	// Files has the contents of the edited and added files, by absolute path.
	Files map[string][]byte
	// Uncontrolled says why the hooks are missing, or is "". Go and Env can be used in both cases.
	Uncontrolled string
}

// Prepare returns the toolchain for the values that go env prints for GOROOT, GOMODCACHE and GOVERSION in the user's
// package.
func Prepare(goroot, gomodcache, version string) (*Toolchain, error) {
	return &Toolchain{
		Go:           filepath.Join(goroot, "bin", "go"),
		Env:          []string{"GOROOT=" + goroot, "GOTOOLCHAIN=local"},
		Uncontrolled: "Lockstep cannot edit the standard library of " + version,
	}, nil
}
