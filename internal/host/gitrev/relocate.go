package gitrev

import (
	"context"
	"io"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// relocate chooses the workspace, and corrects the paths that would change their meaning in another place. dir is the
// package's directory as the user has named it.
func (l *listing) relocate(ctx context.Context, dir string) error {
	if err := l.chooseWorkspace(ctx, dir); err != nil {
		return err
	}

	hasPaths := func(f *file) bool {
		// With a vendor directory the paths are not followed, and must be those in its list.
		isVendored := l.files[filepath.Join(f.name, "../vendor/modules.txt")] != nil
		return f.mode == modeLink || !isVendored && (filepath.Base(f.name) == "go.mod" || f.name == l.workspace)
	}
	return l.read(ctx, hasPaths, func(f *file, contents io.Reader) error {
		text, err := io.ReadAll(contents)
		if f.mode == modeLink {
			f.text = l.relocatePath(f, l.original(f.name), string(text))
		} else {
			f.text = l.relocateModules(f, l.original(f.name), string(text))
		}
		return err
	})
}

var (
	// lastWord matches a line of go.mod or go.work up to the word that may be a directory: after use, after =>, or
	// alone in a block.
	lastWord = regexp.MustCompile(`^(\s*|\s*use\s+|.*?=>\s*)("(?:[^"\\]|\\.)*"|[^\s"()]+?)\s*(?://.*\s*)?$`)
	// directoryPath matches a replacement that is no module path.
	directoryPath = regexp.MustCompile(`^\.{0,2}/|^\.{1,2}$`)
)

// relocateModules returns the text for f, given that of the go.mod or go.work at origin.
func (l *listing) relocateModules(f *file, origin, text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		out.WriteString(l.relocateLine(f, origin, line))
	}
	return out.String()
}

func (l *listing) relocateLine(f *file, origin, line string) string {
	match := lastWord.FindStringSubmatch(line)
	if match == nil || strings.HasPrefix(strings.TrimSpace(line), "//") || strings.Contains(match[1], "//") {
		return line
	}
	before, path := match[1], match[2]
	if unquoted, err := strconv.Unquote(path); err == nil {
		path = unquoted
	}

	// A directory after use needs no dot. The other lines with one word are those of a godebug block.
	isUse := f.name == l.workspace && !strings.Contains(before+path, "=")
	if !isUse && !directoryPath.MatchString(path) {
		return line
	}

	relocated := l.relocatePath(f, origin, path)
	isAbsent := !filepath.IsAbs(relocated) && l.files[filepath.Join(relocated, "go.mod")] == nil
	switch {
	case f.name == copiedWorkspace && isAbsent: // the module is younger than the revision
		return ""
	case relocated == path:
		return line
	}
	return before + strconv.Quote(relocated) + "\n"
}

// relocatePath returns the path to write in f, for one that the file at origin has.
func (l *listing) relocatePath(f *file, origin, path string) string {
	target := filepath.Clean(path)
	if !filepath.IsAbs(path) {
		if origin == l.original(f.name) && filepath.IsLocal(filepath.Join(filepath.Dir(f.name), path)) {
			return path
		}
		target = filepath.Join(filepath.Dir(origin), path)
	}

	if name, ok := l.inside(target); ok {
		relative, _ := filepath.Rel(filepath.Dir(f.name), name) // both are local
		return "./" + relative
	}

	// A repository may have many modules and links that the package does not use.
	if f.name == l.workspace || f.name == l.nearest("go.mod") || filepath.Dir(f.name) == l.dir {
		l.warn("the old version uses %q as it is now, since that is outside the repository", target)
	}
	return target
}

// inside returns an absolute path relative to the repository, and whether it is in there.
func (l *listing) inside(path string) (string, bool) {
	for _, path := range []string{path, resolveLinks(path)} {
		if name, err := filepath.Rel(string(l.top), path); err == nil && filepath.IsLocal(name) {
			return name, true
		}
	}
	return "", false
}

// resolveLinks returns path without symbolic links, or as it is if it does not exist.
func resolveLinks(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

// nearest returns the file with the given base name in the package's directory or the closest one above, or "".
func (l *listing) nearest(base string) string {
	for dir := l.dir; filepath.IsLocal(dir); dir = filepath.Join(dir, "..") {
		if name := filepath.Join(dir, base); l.files[name] != nil {
			return name
		}
	}
	return ""
}
