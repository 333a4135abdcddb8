//go:build linux && (amd64 || arm64)

package sandbox

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// This file has the rules of Command.Server for files. The folder may have links then, so they resolve each path.

const (
	noFollow       = unix.AT_SYMLINK_NOFOLLOW
	changeMetadata = "change the metadata of"
)

// decideOnFile decides on a call that changes a file, and denies all others.
func (s *supervisor) decideOnFile(r *request) decision {
	switch r.call {
	case unix.SYS_OPENAT:
		return s.decideOnOpen(r)
	case unix.SYS_MKDIRAT:
		return s.create(r.resolve(0, noFollow))
	case unix.SYS_SYMLINKAT:
		return s.create(r.resolve(1, noFollow))
	case unix.SYS_UNLINKAT:
		return s.remove("remove", r.resolve(0, noFollow))
	case unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2:
		from, to := r.resolve(0, noFollow), r.resolve(2, noFollow)
		return cmp.Or(s.remove("rename", from), s.write(to), s.move(from, to))
	case unix.SYS_LINKAT:
		flags := r.args[4] & unix.AT_EMPTY_PATH
		if r.args[4]&unix.AT_SYMLINK_FOLLOW == 0 {
			flags |= noFollow
		}
		from, to := r.resolve(0, flags), r.resolve(2, noFollow)
		return cmp.Or(s.use("link", from), s.create(to), s.move(from, to))

	case unix.SYS_TRUNCATE:
		return s.use("truncate", r.as(r.call, workingDir, r.args[0]).resolve(0, 0))
	case unix.SYS_FALLOCATE:
		// This could fill the disk at once, before the next look at it.
		if s.maxDisk != 0 && r.args[3] > s.maxDisk {
			return deny(exceedDisk(s.maxDisk))
		}
		return proceed
	case unix.SYS_FLOCK:
		return s.use("lock", r.openFile(0))

	case unix.SYS_FCHMOD, unix.SYS_FCHOWN:
		return s.use(changeMetadata, r.openFile(0))
	case unix.SYS_FCHMODAT:
		return s.use(changeMetadata, r.resolve(0, 0))
	case unix.SYS_FCHMODAT2, unix.SYS_UTIMENSAT:
		return s.use(changeMetadata, r.resolve(0, r.args[3]))
	case unix.SYS_FCHOWNAT:
		return s.use(changeMetadata, r.resolve(0, r.args[4]))
	}
	return deny(describeCall(r.call))
}

func (s *supervisor) decideOnOpen(r *request) decision {
	flags := r.args[2]
	if flags&(unix.O_CREAT|unix.O_EXCL) == unix.O_CREAT|unix.O_EXCL {
		return s.create(r.resolve(0, noFollow))
	}

	path := r.resolve(0, 0)
	switch {
	case s.contains(path), path == os.DevNull, slices.Contains(ownStreams, r.path(0)):
		return proceed
	case flags&unix.O_CREAT != 0:
		return s.write(path)
	}
	return s.use("write", path).withWrite(true)
}

// contains reports whether a resolved path is the folder or lies in it.
func (s *supervisor) contains(path string) bool {
	return path == s.dir || strings.HasPrefix(path, s.dir+"/")
}

// use decides on a call that needs an existing file. Like the methods below, it reports no denial for a call that
// would fail outside the sandbox too: programs remove files that may not exist, and create folders that may.
func (s *supervisor) use(verb, path string) decision {
	switch {
	case s.contains(path):
		return proceed
	case isMissing(path):
		return fail(unix.ENOENT)
	}
	return deny(verb + " " + path)
}

// remove decides on a call that takes a file out of its directory.
func (s *supervisor) remove(verb, path string) decision {
	if path == s.dir {
		return deny(verb + " " + path)
	}
	return s.use(verb, path)
}

// write decides on a call that creates or replaces a file.
func (s *supervisor) write(path string) decision {
	switch {
	case s.contains(path):
		return proceed
	case path == "", isMissing(filepath.Dir(path)):
		return fail(unix.ENOENT)
	}
	return deny("write " + path).withWrite(true)
}

// create decides on a call that needs a new name.
func (s *supervisor) create(path string) decision {
	d := s.write(path)
	if d.denied == "" {
		return d
	}
	if _, err := os.Lstat(path); err == nil {
		return fail(unix.EEXIST)
	}
	return deny("create " + path).withWrite(filepath.IsAbs(path))
}

// move reports a denial where Landlock would keep a file from another directory.
func (s *supervisor) move(from, to string) decision {
	if !s.movesFiles && filepath.Dir(from) != filepath.Dir(to) {
		return deny("move " + from)
	}
	return proceed
}

// isMissing reports whether a resolved path certainly names no file. A pipe or a deleted file has a name in /proc that
// leads nowhere, although the file exists.
func isMissing(path string) bool {
	if !filepath.IsAbs(path) || strings.HasPrefix(path, "/proc/") || strings.HasSuffix(path, " (deleted)") {
		return path == ""
	}
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// openFile returns the path of the file whose descriptor is an argument.
func (r *request) openFile(index int) string {
	path, _ := r.descriptorPath(index)
	return cmp.Or(path, unknownPath)
}

// resolve is like path, but follows links as a call with the flags would. It returns "" for an empty name.
func (r *request) resolve(index int, flags uint64) string {
	if r.args[index+1] == 0 { // futimens
		return r.openFile(index)
	}

	name, err := r.text(index + 1)
	switch {
	case err != nil:
		return unknownPath
	case name == "" && flags&unix.AT_EMPTY_PATH != 0:
		return r.openFile(index)
	case name == "":
		return ""
	}
	return r.resolveName(index, name, flags&noFollow == 0)
}

// resolveName resolves a name in the directory whose descriptor is an argument.
func (r *request) resolveName(index int, name string, followLast bool) string {
	if rest, ok := strings.CutPrefix(name, "/proc/self/"); ok {
		name = fmt.Sprintf("/proc/%d/%s", r.thread, rest)
	}
	if filepath.IsAbs(name) {
		return followLinks(name, followLast)
	}

	dir, err := r.descriptorPath(index)
	if err != nil {
		return unknownPath
	}
	return followLinks(dir+"/"+name, followLast) // filepath.Join would remove a link before ".."
}

// maxLinks is the number of links that Linux follows in a path.
const maxLinks = 40

// followLinks returns an absolute path without links. Its last element need not exist. If its directory cannot be
// resolved, the call is going to fail, and the text stands.
func followLinks(path string, followLast bool) string {
	for range maxLinks {
		trimmed := strings.TrimRight(path, "/")
		followLast = followLast || trimmed != path
		parent, name := filepath.Split(trimmed)
		parent, err := filepath.EvalSymlinks(cmp.Or(parent, "/"))
		if err != nil {
			break
		}

		path = filepath.Join(parent, name)
		target, err := os.Readlink(path)
		if err != nil || !followLast {
			break
		}
		path = target
		if !filepath.IsAbs(target) {
			path = parent + "/" + target
		}
	}
	return filepath.Clean(path)
}
