package gitrev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// Prefix marks a revision where a flag also takes a path.
const Prefix = "git:"

// Tree is an extracted revision. Other commands may share it, so its files must not be changed.
type Tree struct {
	// Root is the counterpart of the repository, and Dir that of the directory in it. Both are absolute.
	Root, Dir string
	// Commit is the full hash.
	Commit string
	// Warnings name what is missing, or is not from that revision.
	Warnings []string

	// origin is the user's checkout, and absent is as in listing.
	origin  repository
	absent  []string
	release func() error
}

// Close allows the removal of the files.
func (t *Tree) Close() error { return t.release() }

// Extract extracts the repository that holds dir at a revision, which lacks Prefix. Go commands in it need Env.
func Extract(ctx context.Context, dir, revision string) (*Tree, error) {
	if revision == "" || revision[0] == '-' || strings.ContainsFunc(revision, unicode.IsControl) {
		return nil, fmt.Errorf("invalid revision %q: want a tag, a branch or a commit, as in %sv1.2.0", revision, Prefix)
	}
	t, err := extract(ctx, dir, revision)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return t, nil
}

func extract(ctx context.Context, dir, revision string) (*Tree, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	r, err := findRepository(ctx, dir)
	if err != nil {
		return nil, err
	}
	commit := r.commit(ctx, revision)
	if commit == "" {
		return nil, r.explainUnknown(ctx, revision)
	}

	l := &listing{top: r, files: map[string]*file{}}
	l.dir, _ = l.inside(resolveLinks(dir)) // git has found the repository from there
	if err := l.add(ctx, ".", commit); err != nil {
		return nil, err
	}
	if err := l.relocate(ctx, dir); err != nil {
		return nil, err
	}

	folder, release, err := place(l.key(), func(folder string) error { return l.write(ctx, folder) })
	if err != nil {
		return nil, err
	}
	t := &Tree{Root: filepath.Join(folder, l.rootName()), Commit: commit, Warnings: slices.Concat(l.absent, l.warnings),
		origin: r, absent: l.absent, release: release}
	t.Dir = filepath.Join(t.Root, l.dir)
	if info, err := os.Stat(t.Dir); err != nil || !info.IsDir() {
		return nil, errors.Join(fmt.Errorf("that revision has no directory %q. If the package has moved, check the "+
			"revision out, and name its directory there: %s", l.dir, r.advice("worktree", "add", "../old", commit)),
			t.Close())
	}
	t.warnOfLargeFiles()
	return t, nil
}

// place returns a folder that fill has written: in the user's cache, or else a temporary one.
func place(key string, fill func(string) error) (folder string, release func() error, err error) {
	if c := usercache.Default().Checkout(key, fill); c != nil {
		return c.Dir, c.Close, nil
	}

	parent, err := filepath.Abs(os.TempDir())
	if err == nil {
		folder, err = os.MkdirTemp(parent, "lockstep-revision-")
	}
	if err != nil {
		return "", nil, err
	}
	if err := fill(folder); err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(folder))
	}
	return folder, func() error { return os.RemoveAll(folder) }, nil
}

// warnOfLargeFiles names the first pointer of Git LFS below t.Dir, which the package may embed or its tests may read.
func (t *Tree) warnOfLargeFiles() {
	const header, maxSize = "version https://git-lfs.github.com/spec/", 1024
	files := os.DirFS(t.Dir)
	_ = fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, _ error) error { // it returns no error
		if info, err := fs.Lstat(files, name); err != nil || !info.Mode().IsRegular() || info.Size() > maxSize {
			return nil
		}
		if text, _ := fs.ReadFile(files, name); !strings.HasPrefix(string(text), header) {
			return nil
		}
		t.Warnings = append(t.Warnings, fmt.Sprintf("the old version has only the pointers of files in Git LFS, "+
			"such as %q", name))
		return fs.SkipAll
	})
}
