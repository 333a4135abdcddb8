package wal

import (
	"crypto/rand"
	"errors"
	"io"
	"os"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// disk is the interface to the file that holds a log.
type disk interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Sync makes the bytes and the size durable.
	Sync() error
}

// dataFile is a file whose Sync need not persist timestamps.
type dataFile struct{ *os.File }

// Create creates an empty log, atomically and durably.
func Create(path string) error {
	var salt [8]byte
	_, _ = rand.Read(salt[:]) // it never fails
	return fsutil.Replace(path, 0o600, func(f *os.File) error { return head{salt: be.Uint64(salt[:])}.write(f) })
}

// Open opens a log for writing. If it returns a *DamageError or a *VersionError, the file is unchanged.
func Open(path string) (*Log, error) {
	l, err := openFile(path, os.O_RDWR, load)
	if err != nil {
		return nil, err
	}
	if err := l.settle(); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Read opens a log read-only.
func Read(path string) (*Log, error) { return openFile(path, os.O_RDONLY, load) }

func openFile(path string, mode int, load func(disk, int64) (*Log, error)) (l *Log, err error) {
	file, err := os.OpenFile(path, mode, 0)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err == nil {
		l, err = load(dataFile{file}, info.Size())
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return l, nil
}

// load opens the log in d, a file of the given size, and builds its in-memory index by reading the records in order. It
// ignores a torn record at the end.
func load(d disk, size int64) (*Log, error) {
	h, err := readHead(d)
	if err != nil {
		return nil, err
	}
	s, err := openStream(d, size, h)
	if err != nil {
		return nil, err
	}
	l := &Log{stream: s, head: h, end: h.start, contents: contents{values: map[string][]byte{}}}
	for {
		r, err := readRecord(s, l.end)
		if err == nil && l.end >= h.durable {
			err = r.checkBody(s)
		}
		switch {
		case err != nil && !errors.Is(err, errBadRecord):
			return nil, err
		case err != nil && l.end >= h.durable:
			return l, nil
		case err != nil || !l.contents.apply(r):
			return nil, l.damagedAt(l.end, "a record")
		}
		l.end = r.end()
	}
}

func (l *Log) damagedAt(p position, what string) error {
	offset, _, found := l.stream.locate(p)
	if !found {
		return damaged(0, "counts on extent %d, which is gone", p.extent())
	}
	return damaged(offset, "has %s that is not what was written", what)
}

// settle makes the loaded log durable before anything is appended. It rewrites and syncs the records after
// head.durable: they may exist only in the page cache, and after a failed sync the kernel marks their pages clean. It
// also rewrites the head, which must be on disk before a slot that it freed is reused.
func (l *Log) settle() error {
	tail, err := l.stream.read(l.head.durable, uint64(l.end-l.head.durable))
	if err != nil {
		return err
	}
	if err := l.head.write(l.stream.disk); err != nil {
		return err
	}
	return l.persist(tail)
}
