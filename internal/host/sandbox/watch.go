//go:build linux && (amd64 || arm64)

package sandbox

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/host/sandbox/launcher"
)

var supportsWatch = sync.OnceValue(launcher.SupportsWatch)

// CanWatch returns an error if the host cannot serve Command.OnChange. Its text is a clause that can follow "since".
func CanWatch() error {
	if !supportsWatch() {
		return errors.New("the kernel lacks seccomp's WAIT_KILLABLE_RECV (Linux 5.19)")
	}
	return nil
}

// decideOnChange is decideForServer under Command.OnChange.
func (s *supervisor) decideOnChange(original *request) decision {
	r := withModernCall(original)
	d, c := proceed, Change{}
	var write *pendingWrite
	switch index, isWrite := launcher.WriteCalls[r.call]; {
	case isWrite:
		if c = r.changeOfContent(index); c.Verb == Write {
			write = r.pendingWrite(index, c.Path)
		}
	case r.call == unix.SYS_MSYNC:
		d.skip = true
		c.Verb = Commit
	case r.call == unix.SYS_MMAP:
		c = Change{Verb: Map, Path: r.openFile(4)}
	default:
		if d = s.decideForServer(r); d == proceed {
			c = r.change()
		}
	}

	if name, isInside := strings.CutPrefix(c.Path, s.dir+"/"); isInside {
		c.Path = strings.TrimSuffix(s.givenDir, "/") + "/" + name
	} else if c.Verb != Commit {
		return d
	}

	c.Call = [3]uint64{uint64(original.call), original.args[0], original.args[1]}
	if write != nil {
		c.Extent = Extent{Offset: write.offset, Length: write.length, FileSize: write.fileSize}
		c.Tear = write.tear()
		c.OnKill = write.cuts(0, write.storeUpTo)
		c.OnFullDisk = write.cuts(write.fileSize+1, func(end int64) bool {
			s.afterAnswer = write.shortenTo(end)
			return s.afterAnswer != nil
		})
	}

	switch s.onChange(c) {
	case Hold:
		return decision{hold: true}
	case NoSpace:
		return fail(unix.ENOSPC)
	}
	return d
}

// change describes a call that decideForServer has allowed. The result is zero if it certainly changes nothing.
func (r *request) change() Change {
	switch r.call {
	case unix.SYS_OPENAT:
		flags := r.args[2]
		if flags&(unix.O_CREAT|unix.O_EXCL) == unix.O_CREAT|unix.O_EXCL {
			return creation(Create, r.resolve(0, noFollow))
		}
		if path := r.resolve(0, 0); flags&unix.O_CREAT != 0 && isMissing(path) {
			return creation(Create, path)
		} else if flags&unix.O_TRUNC != 0 {
			return truncation(path, 0)
		}
	case unix.SYS_MKDIRAT:
		return creation(Create, r.resolve(0, noFollow))
	case unix.SYS_BIND:
		if address, err := r.socketAddress(); err == nil && strings.HasPrefix(r.protocolName(), "UNIX") {
			return creation(Create, r.socketPath(address))
		}
	case unix.SYS_SYMLINKAT:
		return creation(Link, r.resolve(1, noFollow))
	case unix.SYS_LINKAT:
		if !isMissing(r.resolve(0, noFollow|r.args[4])) {
			return creation(Link, r.resolve(2, noFollow))
		}
	case unix.SYS_UNLINKAT:
		path := r.resolve(0, noFollow)
		return changeIf(isRemovable(path, r.args[2]&unix.AT_REMOVEDIR != 0), Remove, path)
	case unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2:
		from, to := r.resolve(0, noFollow), r.resolve(2, noFollow)
		fails := isMissing(from) || isMissing(filepath.Dir(to))
		return changeIf(!fails && from != to, Rename, from)
	case unix.SYS_TRUNCATE:
		return truncation(r.as(r.call, workingDir, r.args[0]).resolve(0, 0), r.args[1])
	case unix.SYS_FALLOCATE:
		return r.changeOfContent(0)
	}
	return Change{}
}

func changeIf(changes bool, verb Verb, path string) Change {
	if !changes {
		return Change{}
	}
	return Change{Verb: verb, Path: path}
}

func creation(verb Verb, path string) Change {
	return changeIf(isMissing(path) && !isMissing(filepath.Dir(path)), verb, path)
}

func truncation(path string, size uint64) Change {
	info, err := os.Stat(path)
	return changeIf(err == nil && info.Mode().IsRegular() && uint64(info.Size()) != size, Truncate, path)
}

// isRemovable reports whether rmdir, or else unlink, may succeed. Package os tries both on any file.
func isRemovable(path string, isRmdir bool) bool {
	if info, err := os.Lstat(path); err != nil || info.IsDir() != isRmdir {
		return false
	}
	if !isRmdir {
		return true
	}
	entries, _ := os.ReadDir(path) // an unreadable directory may be empty
	return len(entries) == 0
}

// changeOfContent is like change, for a call on the file whose descriptor is an argument.
func (r *request) changeOfContent(index int) Change {
	var file unix.Stat_t
	err := unix.Stat(r.as(r.call, r.args[index]).descriptorFile(), &file)
	if err != nil || file.Mode&unix.S_IFMT != unix.S_IFREG || file.Nlink == 0 {
		return Change{}
	}

	path := r.openFile(index)
	switch r.call {
	case unix.SYS_FTRUNCATE:
		return changeIf(int64(r.args[1]) != file.Size, Truncate, path)
	case unix.SYS_FALLOCATE:
		mode, end := r.args[1], int64(r.args[2]+r.args[3])
		onlyReserves := mode == unix.FALLOC_FL_KEEP_SIZE || mode == 0 && end <= file.Size
		return changeIf(!onlyReserves, Truncate, path)
	case unix.SYS_SENDFILE:
		return changeIf(r.args[3] > 0 && !r.readsAtEnd(1), Write, path)
	case unix.SYS_COPY_FILE_RANGE, unix.SYS_SPLICE:
		return changeIf(r.args[4] > 0 && !r.readsAtEnd(0), Write, path)
	}
	return changeIf(r.args[2] > 0, Write, path)
}

// readsAtEnd reports whether the source of a copy is exhausted, as in the last call of io.Copy. The arguments from
// index on are its descriptor and an optional offset.
func (r *request) readsAtEnd(index int) bool {
	source := r.as(r.call, r.args[index])
	info, err := os.Stat(source.descriptorFile())
	if err != nil || !info.Mode().IsRegular() || r.args[index+1] != 0 {
		return false
	}
	offset, _, err := source.descriptorState()
	return err == nil && offset >= info.Size()
}
