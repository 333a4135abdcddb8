package stdlib

import (
	"crypto/sha256"
	"fmt"
	goversions "go/version"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/goprogram/goversion"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// oldestGo is the first version that the edits were written for. The last is the newest of package goversion.
const oldestGo = "go1.26"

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
	if !filepath.IsAbs(goroot) {
		return nil, fmt.Errorf("invalid GOROOT %q: want an absolute path", goroot)
	}

	t := toolchainAt(goroot)
	if _, known := goversion.Lookup(version); !known || goversions.Compare(goversion.Minor(version), oldestGo) < 0 {
		t.Uncontrolled = fmt.Sprintf("Lockstep cannot edit the standard library of %s, only those of %s to %s",
			version, oldestGo, goversion.Minor(goversion.Newest().Toolchain))
		return t, nil
	}

	// Go refuses an overlay for files in the module cache, where a downloaded toolchain lives.
	if gomodcache != "" && strings.HasPrefix(goroot, filepath.Clean(gomodcache)+string(filepath.Separator)) {
		link, err := linkTo(goroot)
		if err != nil {
			return nil, err
		}
		goroot = link
		t = toolchainAt(link)
	}

	var err error
	if t.Files, err = overlay(goroot); err != nil {
		t.Uncontrolled = fmt.Sprintf("Lockstep cannot edit the standard library of %s: %v", version, err)
	}
	return t, nil
}

func toolchainAt(goroot string) *Toolchain {
	return &Toolchain{Go: filepath.Join(goroot, "bin", "go"), Env: []string{"GOROOT=" + goroot, "GOTOOLCHAIN=local"}}
}

// linkTo returns a symbolic link to goroot. Its path is the same for each command, so links do not accumulate, and Go
// finds its earlier results in its cache.
func linkTo(goroot string) (string, error) {
	sum := sha256.Sum256([]byte(goroot))
	name := fmt.Sprintf("goroot-%x", sum[:8])

	// The second folder is for a user whose cache is disabled or read-only.
	temporary := filepath.Join(os.TempDir(), fmt.Sprint("lockstep-toolchains-", os.Geteuid()))
	for _, cache := range []*usercache.Cache{usercache.Default(), usercache.At(temporary)} {
		if link := cache.Link(name, goroot); link != "" {
			return link, nil
		}
	}
	return "", fmt.Errorf("cannot create a link to the toolchain %s in the user's cache or in %s: "+
		"set %s to a folder that only you can use", goroot, temporary, usercache.Variable)
}
