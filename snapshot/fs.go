package snapshot

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"
	"syscall"
)

// FS is the file system under a Store. Production uses OS. Tests implement it to trace operations, lose unsynced writes
// or fill the disk.
//
// Paths are built from Config.Dir with filepath.Join. All methods must be safe for concurrent use.
type FS interface {
	// Mkdir makes one folder; an existing one is an error that matches fs.ErrExist.
	Mkdir(path string) error
	// Create makes a new file, open for reading and writing; an existing one is an error that matches fs.ErrExist. The
	// file's own mode is read-only: checkpoint files are immutable.
	Create(path string) (File, error)
	// Open opens a regular file for reading. The error matches fs.ErrNotExist if the path is missing, and errNoFile if
	// it is not a regular file.
	Open(path string) (File, error)
	// Link creates a hard link.
	Link(from, to string) error
	// Rename atomically renames a file, replacing any file at the target, or renames a directory to an unused name.
	Rename(from, to string) error
	// Remove removes a file or an empty folder.
	Remove(path string) error
	// List returns the names in a folder, ascending.
	List(path string) ([]string, error)
	// SyncDir makes the names in a folder durable.
	SyncDir(path string) error
}

// File is an open file of an FS. *os.File is one.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Sync makes the contents durable.
	Sync() error
	Stat() (fs.FileInfo, error)
}

// OS is the FS that uses the operating system's file system. It creates private files and directories.
type OS struct{}

var _ FS = OS{}

func (OS) Mkdir(path string) error { return os.Mkdir(path, 0o700) }

func (OS) Create(path string) (File, error) {
	return fileOrError(os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o400))
}

// Open opens only regular files. It neither follows symbolic links nor blocks on a pipe, since the directory may be
// untrusted.
func (OS) Open(path string) (File, error) {
	return openRegular(path, noFollow|noWait)
}

func openRegular(path string, flags int) (File, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|flags, 0)
	if errors.Is(err, syscall.ELOOP) {
		return nil, &fs.PathError{Op: "open", Path: path, Err: errNoFile}
	}
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = &fs.PathError{Op: "open", Path: path, Err: errNoFile}
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// errNoFile means that Open found a directory, link, pipe or device instead of a regular file.
var errNoFile = errors.New("it is not a regular file")

func (OS) Link(from, to string) error { return os.Link(from, to) }

func (OS) Rename(from, to string) error { return os.Rename(from, to) }

func (OS) Remove(path string) error { return os.Remove(path) }

func (OS) List(path string) ([]string, error) {
	d, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	names, err := d.Readdirnames(-1)
	slices.Sort(names)
	return names, err
}

func (OS) SyncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

// fileOrError converts the results of os.OpenFile to a File. On error it returns a nil interface, not one that holds a
// nil *os.File.
func fileOrError(f *os.File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return f, nil
}

// writeGathered writes parts consecutively at offset off: without copying if f is an OS file, and through one buffer
// otherwise. It may modify the slice parts, but not the bytes.
func writeGathered(f File, parts [][]byte, off int64) error {
	o, ok := f.(*os.File)
	if !ok {
		whole := gathered.Get().(*[]byte)
		defer gathered.Put(whole)
		*whole = slices.Grow((*whole)[:0], len(parts)*PageSize)
		for _, p := range parts {
			*whole = append(*whole, p...)
		}
		_, err := f.WriteAt(*whole, off)
		return err
	}
	return writeVector(o, parts, off)
}

// gathered pools the buffers of writeGathered.
var gathered = sync.Pool{New: func() any { return new([]byte) }}

// removeAll removes a directory of regular files. It ignores missing files, because two cleanups may run concurrently.
func removeAll(fsys FS, dir string) error {
	names, err := fsys.List(dir)
	if err != nil {
		return ignoreMissing(err)
	}
	if err := overlapped(names, func(name string) error { return ignoreMissing(fsys.Remove(join(dir, name))) }); err != nil {
		return err
	}
	return ignoreMissing(fsys.Remove(dir))
}

// overlapped calls a disk-bound operation on each item and returns the first error. A few items are processed in order;
// many are spread over goroutines so that their I/O overlaps.
func overlapped[T any](items []T, operation func(T) error) error {
	const few, goroutines = 64, 16
	inOrder := func(items []T) error {
		for _, item := range items {
			if err := operation(item); err != nil {
				return err
			}
		}
		return nil
	}
	if len(items) <= few {
		return inOrder(items)
	}
	var all sync.WaitGroup
	var errs [goroutines]error
	for i := range errs {
		all.Go(func() { errs[i] = inOrder(items[i*len(items)/goroutines : (i+1)*len(items)/goroutines]) })
	}
	all.Wait()
	return cmp.Or(errs[:]...)
}
