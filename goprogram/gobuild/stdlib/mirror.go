package stdlib

import (
	"fmt"
	"os"
	"path"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// mirror returns the path of a GOROOT that has the given files, by their slash paths, and symbolic links into goroot
// for everything else.
//
// An overlay would not do. Go refuses one for the module cache, where a downloaded toolchain lives. And without
// -trimpath, an overlaid file has its absolute path in the export data, in place of "$GOROOT/…", so that nearly every
// package would be compiled again.
func mirror(goroot string, files map[string][]byte) (string, error) {
	// The folders above an edited file must be real ones. Each of their other entries becomes a link.
	folders := map[string]bool{}
	for name := range files {
		for name != "." {
			name = path.Dir(name)
			folders[name] = true
		}
	}

	tree := usercache.Tree{Files: files, Links: map[string]string{}}
	for folder := range folders {
		entries, err := os.ReadDir(filepath.Join(goroot, folder))
		if err != nil {
			return "", err
		}
		for _, e := range entries {
			if name := path.Join(folder, e.Name()); !folders[name] && files[name] == nil {
				tree.Links[name] = filepath.Join(goroot, name)
			}
		}
	}

	// The second folder is for a user whose cache is disabled or read-only.
	temporary := filepath.Join(os.TempDir(), fmt.Sprint("lockstep-toolchains-", os.Geteuid()))
	for _, cache := range []*usercache.Cache{usercache.Default(), usercache.At(temporary)} {
		if dir := cache.Place(tree); dir != "" {
			return dir, nil
		}
	}
	return "", fmt.Errorf("cannot write Lockstep's changes to the standard library to the user's cache or to %s: "+
		"set %s to a folder that only you can use", temporary, usercache.Variable)
}
