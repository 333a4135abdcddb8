package testcache

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// unused is how long a cache directory is kept after its last use.
const unused = 48 * time.Hour

// Modules returns the folder for compiled modules, below lockstep-tests in the user's cache folder. It returns "" if
// that folder cannot be created.
func Modules() string { return modules() }

// User returns a value for LOCKSTEP_CACHE with which the commands of all tests share their builds and compiled code.
func User() string {
	if Modules() == "" {
		return usercache.Off
	}
	return filepath.Join(Modules(), "user")
}

var modules = sync.OnceValue(func() string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	for root, _ := os.Getwd(); root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			dir, _ := open(filepath.Join(cache, "lockstep-tests"), root) // without it, tests are only slower
			return dir
		}
	}
	return ""
})

// builderPackages are the directories of the code that analyzes a Go package and builds its module.
var builderPackages = []string{"internal/gopackage", "internal/gopackage/gosource", "internal/gopackage/upgrade"}

// open creates the cache directory for the checkout at root, and removes unused ones. The directory's name is a hash
// of go.mod, package canister and builderPackages, so that the output of an older engine or builder expires.
func open(parent, root string) (string, error) {
	entries, err := os.ReadDir(filepath.Join(root, "canister"))
	if err != nil {
		return "", err
	}
	names := []string{"go.mod"}
	for _, e := range entries {
		if !e.IsDir() && !strings.HasSuffix(e.Name(), "_test.go") {
			names = append(names, filepath.Join("canister", e.Name()))
		}
	}
	for _, pkg := range builderPackages {
		files, _ := fs.Glob(os.DirFS(root), pkg+"/*.go") // the pattern is valid
		for _, name := range files {
			if !strings.HasSuffix(name, "_test.go") {
				names = append(names, name)
			}
		}
	}

	sum := sha256.New()
	for _, name := range names {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return "", err
		}
		sum.Write(text)
	}
	dir := filepath.Join(parent, fmt.Sprintf("%.8x", sum.Sum(nil)))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	if err := os.Chtimes(dir, time.Time{}, time.Now()); err != nil {
		return "", err
	}
	others, _ := os.ReadDir(parent)
	for _, other := range others {
		if info, err := other.Info(); err == nil && time.Since(info.ModTime()) > unused {
			_ = os.RemoveAll(filepath.Join(parent, other.Name())) // the next run tries again
		}
	}
	return dir, nil
}
