package usercache

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestPlaceRepairsATree(t *testing.T) {
	c := newCache(t, 0)
	tree := Tree{Files: map[string][]byte{"a/file": []byte("text")}, Links: map[string]string{"b/link": "/target"}}
	dir := c.Place(tree)
	file, link := filepath.Join(dir, "a/file"), filepath.Join(dir, "b/link")
	must(t, os.Truncate(file, 1), os.Remove(link))

	again := c.Place(tree)
	c.Put("entry", nil) // evicts all that it can
	text, _ := os.ReadFile(file)
	target, _ := os.Readlink(link)
	if again != dir || string(text) != "text" || target != "/target" {
		t.Errorf("%s, formerly %s, has %q and a link to %q", again, dir, text, target)
	}

	must(t, os.Chmod(c.dir, 0o777))
	for _, unusable := range []*Cache{c, nil} {
		if dir := unusable.Place(tree); dir != "" {
			t.Errorf("an unusable cache has the tree %s", dir)
		}
	}
}

func TestUnusedTreeIsRemoved(t *testing.T) {
	c, outside := newCache(t, 0), t.TempDir()
	must(t, os.WriteFile(filepath.Join(outside, "kept"), nil, 0o600))
	used, unused := Tree{Links: map[string]string{"used": outside}}, Tree{Links: map[string]string{"unused": outside}}

	dirs := []string{c.Place(used), c.Place(unused), filepath.Join(c.dir, "users"+treeSuffix)}
	must(t, os.Mkdir(dirs[2], 0o700))
	for _, dir := range dirs {
		must(t, os.Chtimes(dir, time.Time{}, time.Now().Add(-2*treeLifetime)))
	}
	c.Place(used)
	wantFiles(t, c.dir, filepath.Base(dirs[0]), filepath.Base(dirs[2]))
	wantFiles(t, outside, "kept")
}
