package testcache

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// unused is how long a cache directory is kept after its last use, and compiled code after it was written.
const unused = 48 * time.Hour

// The tests build more programs than a user's cache holds. They do so in the same order each time, so that cache would
// evict every entry before its next use.
func init() { usercache.Limit = 4 << 30 }

// Modules returns the folder for compiled modules, below lockstep-tests in the user's cache folder. It returns "" if
// that folder cannot be created.
func Modules() string { return current().modules }

// Builds returns the cache for gobuild.Options, or nil.
func Builds() *usercache.Cache {
	if current().builder == "" {
		return nil
	}
	return usercache.At(filepath.Join(current().builder, "builds"))
}

// User returns a value for LOCKSTEP_CACHE with which the commands of all tests share their builds and compiled code.
func User() string { return variableFor(userDir) }

// Foreign is like User for a program that does not import this package, such as a user's test with clustertest. It has
// the usual limit, and would evict most of the shared cache.
func Foreign() string { return variableFor("foreign") }

func variableFor(dir string) string {
	if current().builder == "" {
		return usercache.Off
	}
	return filepath.Join(current().builder, dir)
}

const userDir = "user"

// folders are the cache's folders for one checkout. The product's keys rely on version numbers, which an edit may leave
// as they are. So each folder is named by a hash of the code that fills it.
type folders struct {
	// modules follows the engine. An edit of the builder keeps it, since its keys cover each module's bytes.
	modules string
	// builder follows the builder too.
	builder string
}

// These patterns match the code that compiles a module, and the code that analyzes a Go package and builds its module.
var (
	engineSources  = []string{"go.mod", "canister/*.go", "canister/*.[ch]"}
	builderSources = []string{"goprogram/gobuild/*.go", "goprogram/gosource/*.go", "goprogram/gosource/*/*.go",
		"goprogram/internal/*/*.go", "goprogram/library/*.go"}
)

var current = sync.OnceValue(func() folders {
	cache, err := os.UserCacheDir()
	if err != nil {
		return folders{}
	}
	for root, _ := os.Getwd(); root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			f, _ := open(filepath.Join(cache, "lockstep-tests"), root) // without them, tests are only slower
			return f
		}
	}
	return folders{}
})

// open creates the folders for the checkout at root, and removes unused ones.
func open(parent, root string) (folders, error) {
	engine, engineErr := hashSources(root, engineSources)
	builder, builderErr := hashSources(root, builderSources)
	if err := errors.Join(engineErr, builderErr); err != nil {
		return folders{}, err
	}

	f := folders{modules: filepath.Join(parent, engine), builder: filepath.Join(parent, engine+"-"+builder)}
	if err := os.MkdirAll(f.modules, 0o700); err != nil {
		return folders{}, err
	}
	isNew := os.Mkdir(f.builder, 0o700) == nil
	for _, dir := range []string{f.modules, f.builder} {
		if err := os.Chtimes(dir, time.Time{}, time.Now()); err != nil {
			return folders{}, err
		}
	}

	// Only a new builder makes modules obsolete. At any other time, a test may count on a warm cache.
	if isNew {
		inheritCompiled(f)
		removeOld(f.modules)
	}
	removeOld(parent)
	return f, nil
}

// hashSources returns a short hash of the files that match the patterns, without tests.
func hashSources(root string, patterns []string) (string, error) {
	sum := sha256.New()
	for _, pattern := range patterns {
		names, _ := fs.Glob(os.DirFS(root), pattern) // the pattern is valid
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			text, err := os.ReadFile(filepath.Join(root, name))
			if err != nil {
				return "", err
			}
			sum.Write(text)
		}
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil)), nil
}

// inheritCompiled links the machine code that commands have cached under other builders into f. The cache evicts what
// exceeds its limit. Errors only cost a compilation.
func inheritCompiled(f folders) {
	parent, to := filepath.Dir(f.modules), filepath.Join(f.builder, userDir)
	_ = os.Mkdir(to, 0o700)

	names, _ := fs.Glob(os.DirFS(parent), filepath.Base(f.modules)+"-*/"+userDir+"/*.compiled.cached")
	for _, name := range names {
		_ = os.Link(filepath.Join(parent, name), filepath.Join(to, filepath.Base(name)))
	}
}

// removeOld removes the entries of dir that have not changed for the time unused.
func removeOld(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > unused {
			_ = os.RemoveAll(filepath.Join(dir, e.Name())) // the next run tries again
		}
	}
}
