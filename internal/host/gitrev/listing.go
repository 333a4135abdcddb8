package gitrev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// These are modes of the entries of a git tree.
const (
	modeExecutable = "100755"
	modeLink       = "120000"
	modeSubmodule  = "160000"
)

// file is a file or a symbolic link. Its name is relative to the outermost repository.
type file struct {
	name, mode, object string
	// text, unless it is "", is written in place of the object.
	text string
}

// part is the repository or one of its submodules.
type part struct {
	repository
	commit string
	files  []*file
}

// listing describes the tree to write.
type listing struct {
	top repository
	// dir is the package's directory, and workspace its go.work or "". Both are relative to top.
	dir, workspace string
	parts          []part
	files          map[string]*file
	// absent has the warnings about submodules, and warnings the others.
	absent, warnings []string
}

// add lists a commit of the repository in the directory prefix, and those of its submodules.
func (l *listing) add(ctx context.Context, prefix, commit string) error {
	p := part{repository: repository(l.original(prefix)), commit: commit}
	out, err := p.run(ctx, "ls-tree", "-r", "-z", "--full-tree", commit)
	if err != nil {
		return p.explainUnreadable(ctx, commit, err)
	}

	for line := range strings.FieldsFuncSeq(out, func(r rune) bool { return r == 0 }) {
		header, name, _ := strings.Cut(line, "\t")
		fields := strings.Fields(header) // mode, type and object
		if len(fields) != 3 || !filepath.IsLocal(name) || strings.Contains("/"+name+"/", "/.git/") {
			return fmt.Errorf("the commit has the invalid entry %q", line)
		}

		f := &file{name: filepath.Join(prefix, name), mode: fields[0], object: fields[2]}
		if f.mode != modeSubmodule {
			p.files = append(p.files, f)
			l.files[f.name] = f
		} else if err := l.addSubmodule(ctx, f); err != nil {
			return err
		}
	}
	l.parts = append(l.parts, p)
	return nil
}

// addSubmodule only warns of one that is unavailable, since many hold no code of the package.
func (l *listing) addSubmodule(ctx context.Context, f *file) error {
	r := repository(l.original(f.name))
	if _, err := os.Stat(filepath.Join(string(r), ".git")); err != nil {
		l.absent = append(l.absent, fmt.Sprintf("the old version lacks the submodule %q, which is not checked out. "+
			"If it is needed, run: %s", f.name, l.top.advice("submodule", "update", "--init", "--recursive")))
		return nil
	}
	if r.commit(ctx, f.object) == "" {
		l.absent = append(l.absent, fmt.Sprintf("the old version lacks the submodule %q. If it is needed, run: %s",
			f.name, r.advice("fetch", "origin", f.object)))
		return nil
	}
	return l.add(ctx, f.name, f.object)
}

func (l *listing) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(l.warnings, text) {
		l.warnings = append(l.warnings, text)
	}
}

// original returns the path of a file in the user's checkout.
func (l *listing) original(name string) string { return filepath.Join(string(l.top), name) }

// rootName returns the name of the tree in its folder. It is the repository's, since a program is named after its
// directory.
func (l *listing) rootName() string { return filepath.Join(".", filepath.Base(string(l.top))) }

// read calls use with the contents of the wanted files.
func (l *listing) read(ctx context.Context, wanted func(*file) bool, use func(*file, io.Reader) error) error {
	for _, p := range l.parts {
		files := slices.DeleteFunc(slices.Clone(p.files), func(f *file) bool { return !wanted(f) })
		if err := p.read(ctx, p.commit, files, use); err != nil {
			return err
		}
	}
	return nil
}

// key returns a text that determines all that write writes.
func (l *listing) key() string {
	key := fmt.Appendf(nil, "%q %q\n", l.rootName(), l.workspace)
	for _, name := range slices.Sorted(maps.Keys(l.files)) {
		key = fmt.Appendf(key, "%q\n", *l.files[name])
	}
	return string(key)
}

// write writes the tree and its workspaceMarker into an empty folder.
func (l *listing) write(ctx context.Context, folder string) error {
	root, err := os.OpenRoot(folder)
	if err != nil {
		return err
	}
	defer root.Close()

	write := func(f *file, contents io.Reader) error {
		return f.write(root, filepath.Join(l.rootName(), f.name), contents)
	}
	if err := l.read(ctx, func(f *file) bool { return f.text == "" }, write); err != nil {
		return err
	}
	for _, f := range l.files {
		if f.text != "" {
			err = cmp.Or(err, write(f, strings.NewReader(f.text)))
		}
	}

	var workspace string
	if l.workspace != "" {
		workspace = filepath.Join(l.rootName(), l.workspace)
	}
	return cmp.Or(err, root.WriteFile(workspaceMarker, []byte(workspace), 0o600))
}

func (f *file) write(root *os.Root, path string, contents io.Reader) error {
	if err := root.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}

	perm := os.FileMode(0o644)
	switch f.mode {
	case modeLink:
		return root.Symlink(f.text, path)
	case modeExecutable:
		perm = 0o755
	}
	out, err := root.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, contents)
	return errors.Join(err, out.Close())
}
