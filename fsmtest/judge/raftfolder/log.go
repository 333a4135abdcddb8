package raftfolder

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

const (
	// A chunk of entries ends at either limit.
	chunkEntries, chunkBytes = 2048, 4 << 20
	lockTimeout              = 200 * time.Millisecond
)

var logsBucket, stableBucket = []byte("logs"), []byte("conf")

// Log is a file of raft-boltdb or a folder of raft-wal, all of whose entries decode.
type Log struct {
	// Path names the log in messages. It may lead into an archive.
	Path string
	// History has all its entries. Bytes is the sum of their data.
	History
	Bytes int64

	// members has the servers of all its configurations.
	members []raft.Server
	// latest is the last of them, from the entry at latestIndex.
	latest      raft.Configuration
	latestIndex uint64
	// midTerm has the first indexes of the spans that begin with a command. A leader begins its term with a no-op.
	midTerm map[uint64]bool
	// termStarts has the first index of each term.
	termStarts map[uint64]uint64

	// file is the bolt database that a running node locks: the log itself, or raft-wal's list of segments.
	file string
	lock *bolt.DB
	// segments and their files are those of raft-wal.
	segments []walSegment
	files    []*os.File
}

// openLog reads a whole log once. It returns nil for one without entries, such as a stable store.
func openLog(ctx context.Context, path string, in *inventory) (_ *Log, err error) {
	l := &Log{Path: path, file: path, midTerm: map[uint64]bool{}, termStarts: map[uint64]uint64{}}
	if l.lock, err = l.open(); err != nil {
		return nil, err
	}

	if l.isWAL() {
		err = l.openSegments(ctx, in)
	}
	if err == nil {
		err = l.scan(ctx)
	}
	if err == nil && l.History == nil && l.segments != nil {
		in.emptyWALNext = l.segments[0].first
	}
	if err != nil || l.History == nil {
		l.close()
		return nil, err
	}
	return l, nil
}

func (l *Log) close() {
	if l != nil {
		_ = l.lock.Close() // nothing was written
		for _, file := range l.files {
			_ = file.Close()
		}
	}
}

func (l *Log) open() (db *bolt.DB, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer l.recoverCorruption(&err)

	// bbolt would try to initialize an empty file.
	if info, err := os.Stat(l.file); err == nil && info.Size() == 0 {
		return nil, &corruption{l.Path, "it is empty"}
	}

	db, err = bolt.Open(l.file, 0, &bolt.Options{ReadOnly: true, Timeout: lockTimeout})
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, fmt.Errorf("%s is locked, so its node is running: stop the node, or use a copy from a snapshot "+
			"of the file system", l.Path)
	case err == nil, errors.As(err, new(*fs.PathError)):
		return db, err
	case errors.As(err, new(syscall.Errno)):
		return nil, fmt.Errorf("open %s: %w", l.Path, err)
	}
	return nil, &corruption{l.Path, "it has no valid header of a bolt database"}
}

// recoverCorruption must be deferred. bbolt trusts its pages, and panics or faults at a damaged one.
func (l *Log) recoverCorruption(err *error) {
	if recover() != nil {
		*err = &corruption{l.Path, "it has an invalid page"}
	}
}

func (l *Log) scan(ctx context.Context) error {
	for ctx.Err() == nil {
		entries, err := l.chunk(l.Last()+1, math.MaxUint64)
		if len(entries) == 0 || err != nil {
			return err
		}

		for _, e := range entries {
			l.Bytes += int64(len(e.Data))
			l.add(span{first: e.Index, last: e.Index, term: e.Term, log: l})
			l.termStarts[e.Term] = cmp.Or(l.termStarts[e.Term], e.Index)
			if e.Type == raft.LogCommand && l.History[len(l.History)-1].first == e.Index {
				l.midTerm[e.Index] = true
			}
			if e.Type != raft.LogConfiguration {
				continue
			}

			var members raft.Configuration
			if codec.NewDecoderBytes(e.Data, &handle).Decode(&members) != nil {
				return &corruption{l.Path, fmt.Sprintf("the configuration in entry %d does not decode", e.Index)}
			}
			l.members = append(l.members, members.Servers...)
			l.latest, l.latestIndex = members, e.Index
		}
	}
	return ctx.Err()
}

// handle decodes the entries of raft-boltdb 1 and 2, with either format of times.
var handle codec.MsgpackHandle

// chunk returns the first entries in a range of indexes. It maps the file anew, so that its pages do not stay resident.
func (l *Log) chunk(first, last uint64) (entries []raft.Log, err error) {
	if l.isWAL() {
		return l.walChunk(first, last)
	}

	db, err := l.open()
	if err != nil {
		return nil, err
	}
	defer db.Close()
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer l.recoverCorruption(&err)

	err = db.View(func(tx *bolt.Tx) (err error) {
		if info, err := os.Stat(l.file); err == nil && info.Size() < tx.Size() {
			return &corruption{l.Path, fmt.Sprintf("it is truncated to %d of %d bytes", info.Size(), tx.Size())}
		}
		if tx.Bucket(logsBucket) == nil || tx.Bucket(stableBucket) == nil {
			return errOtherStore
		}
		entries, err = l.decode(tx.Bucket(logsBucket).Cursor(), first, last)
		if term := tx.Bucket(stableBucket).Get([]byte("CurrentTerm")); err == nil && term != nil && len(term) < 8 {
			return &corruption{l.Path, "its current term does not decode"}
		}
		return err
	})
	return entries, err
}

func (l *Log) decode(cursor *bolt.Cursor, next, last uint64) (entries []raft.Log, _ error) {
	decoder := codec.NewDecoderBytes(nil, &handle)
	size := 0
	for key, value := cursor.Seek(binary.BigEndian.AppendUint64(nil, next)); key != nil; key, value = cursor.Next() {
		// A fork of raft-boltdb may keep the buckets, and encode entries in another way.
		if l.History == nil && entries == nil && !isMap(value) {
			if _, final := cursor.Bucket().Cursor().Last(); !isMap(final) {
				return nil, errOtherStore
			}
		}

		var e raft.Log
		decoder.ResetBytes(value)
		decodes := isMap(value) && decoder.Decode(&e) == nil && e.Type <= raft.LogConfiguration
		isInPlace := len(key) == 8 && e.Index == binary.BigEndian.Uint64(key) && e.Index >= next
		if !decodes || !isInPlace || e.Index == math.MaxUint64 {
			return nil, &corruption{l.Path, fmt.Sprintf("the first entry after index %d does not decode", next-1)}
		}

		entries = append(entries, e)
		next = e.Index + 1
		size += len(value)
		if next > last || len(entries) == chunkEntries || size >= chunkBytes {
			break
		}
	}
	return entries, nil
}

// isMap reports whether a value begins like a small struct in MessagePack.
func isMap(value []byte) bool { return len(value) > 0 && value[0]&0xf0 == 0x80 }
