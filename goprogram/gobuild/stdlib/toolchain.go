package stdlib

import (
	"fmt"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/goprogram/module/goversion"
)

// Toolchain says how to build a binary against the edited standard library, whose hooks control the clock, random
// numbers and map order.
//
// The builder runs Go with Env. For a raft.FSM, it also copies packages sources, protocol and library below a folder
// _lockstep of the user's module, and rewrites their imports. The copies need no added file, flag or tag, and may be
// linked with any toolchain.
type Toolchain struct {
	// Go is the path of the go command to run.
	Go string
	// Env has the variables to add to the end of its environment.
	Env []string
	// Uncontrolled says why the hooks are missing, or is "". Go and Env can be used in both cases.
	Uncontrolled string
}

// Prepare returns the toolchain for the values that go env prints for GOROOT and GOVERSION in the user's package. If
// the edits do not fit that Go, it returns the unedited toolchain with Uncontrolled set.
func Prepare(goroot, version string) (*Toolchain, error) {
	if !filepath.IsAbs(goroot) {
		return nil, fmt.Errorf("invalid GOROOT %q: want an absolute path", goroot)
	}

	files, err := editedFiles(goroot, version)
	if err != nil {
		t := toolchainAt(goroot)
		t.Uncontrolled = fmt.Sprintf("Lockstep cannot edit the standard library of %s: %v", version, err)
		return t, nil
	}

	edited, err := mirror(goroot, files)
	if err != nil {
		return nil, err
	}
	return toolchainAt(edited), nil
}

func toolchainAt(goroot string) *Toolchain {
	return &Toolchain{Go: filepath.Join(goroot, "bin", "go"), Env: []string{"GOROOT=" + goroot, "GOTOOLCHAIN=local"}}
}

// checkVersion returns an error unless the edits were written for a version. The anchors alone do not show that: the
// added files use more of the runtime than they cover.
func checkVersion(version string) error {
	if goversion.Minor(version) != goversion.Minor(goversion.Newest().Toolchain) {
		return fmt.Errorf("it knows only %s", goversion.Required())
	}
	return nil
}
