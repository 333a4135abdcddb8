package raftfolder

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
	bolt "go.etcd.io/bbolt"
)

// defaultCodec is the ID of raft-wal's BinaryCodec.
const defaultCodec = 1

var errCustomCodec = errors.New("a raft-wal store with a custom codec")

// segmentName matches the file of a segment: its first index and its ID.
var segmentName = regexp.MustCompile(`^\d{20}-([0-9a-f]{16})\.wal$`)

// walSegment is an open file of raft-wal. The log has its entries from first to last, which may be none.
type walSegment struct {
	types.SegmentReader
	first, last uint64
}

// openFile gives raft-wal one file that is open for reading. Opening a segment calls no other method, and the recovery
// of the last one changes only memory.
type openFile struct {
	types.VFS
	file *os.File
}

func (o openFile) OpenReader(_, _ string) (types.ReadableFile, error) { return o.file, nil }
func (o openFile) OpenWriter(_, _ string) (types.WritableFile, error) { return o.file, nil }

func (l *Log) isWAL() bool { return filepath.Base(l.file) == metadb.FileName }

// openSegments opens the segments that wal-meta.db lists. From then on, the log's path is their folder.
func (l *Log) openSegments(ctx context.Context, in *inventory) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer l.recoverCorruption(&err)

	var state types.PersistentState
	if err := l.lock.View(func(tx *bolt.Tx) error {
		list := tx.Bucket([]byte(metadb.MetaBucket)).Get([]byte(metadb.MetaKey))
		if list != nil && json.Unmarshal(list, &state) != nil {
			return &corruption{l.Path, "its list of segments does not decode"}
		}
		return nil
	}); err != nil {
		return err
	}

	// raft-wal deletes segments that are not listed. It lists each before creating it, so a crash leaves only old ones.
	dir := filepath.Dir(l.file)
	if in.newestSegment[dir] >= fmt.Sprintf("%016x", state.NextSegmentID) {
		return &corruption{l.Path, "it is older than a segment in its folder"}
	}

	l.Path = dir
	for _, info := range state.Segments {
		if info.Codec != defaultCodec {
			return errCustomCodec
		}
		if err := cmp.Or(ctx.Err(), l.openSegment(info, in)); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) openSegment(info types.SegmentInfo, in *inventory) (err error) {
	name := segment.FileName(info)
	path := filepath.Join(l.Path, name)
	isSealed := !info.SealTime.IsZero()

	// A segment has its full size before its first entry. raft-wal starts without the entries of a lost last one.
	stat, err := os.Stat(path)
	isShort := errors.Is(err, fs.ErrNotExist) || err == nil && stat.Size() < int64(info.SizeLimit)
	if isShort && !isSealed {
		in.doubts = append(in.doubts, path+" is missing or truncated, unless its node was killed while creating it")
		if err != nil {
			return nil
		}
	}

	file, err := openRegular(l.Path, name)
	if err != nil {
		return err
	}
	l.files = append(l.files, file)
	sums, err := verifyBatches(file)
	if err != nil {
		return err
	}

	s := walSegment{first: info.MinIndex, last: info.MaxIndex}
	filer := segment.NewFiler(l.Path, openFile{file: file})
	lastFrame := info.IndexStart
	if isSealed {
		s.SegmentReader, err = filer.Open(info)
	} else if s.SegmentReader, err = filer.RecoverTail(info); err == nil {
		tail := s.SegmentReader.(*segment.Writer)
		s.last = tail.LastIndex()
		offset, _ := tail.OffsetForFrame(s.last) // 0 without entries
		lastFrame = uint64(offset)
		if isFull, _, _ := tail.Sealed(); isFull {
			in.doubts = append(in.doubts, path+" is sealed, but not in wal-meta.db, "+
				"so raft-wal 0.4.2 cannot append to it")
		}
	}

	hasInvalidFrame := lastFrame != 0 && lastFrame >= sums.validBytes
	switch {
	case hasInvalidFrame, sums.resumes:
		return &corruption{path, fmt.Sprintf("it is truncated or has a wrong checksum after byte %d", sums.validBytes)}
	case err != nil:
		return &corruption{path, "its header does not match " + metadb.FileName}
	case info.MinIndex > max(info.BaseIndex, s.last):
		return &corruption{path, fmt.Sprintf("it lacks entry %d", info.MinIndex)}
	case sums.hasRest && !isSealed:
		in.addOther("an incomplete write at the end of the log, which raft-wal discards too")
	}
	l.segments = append(l.segments, s)
	return nil
}

// batchSums is what the checksums of a segment show.
type batchSums struct {
	// validBytes is the length of the valid batches with which the file begins.
	validBytes uint64
	// hasRest is set if other bytes than zeros follow. resumes is set if those hold a valid batch, which a torn write
	// cannot explain: each batch is synced before the next.
	hasRest, resumes bool
}

// verifyBatches checks all checksums of a segment, since raft-wal checks only the log's last. A batch ends with a
// commit frame: an aligned word with the CRC of the bytes since the previous one. The search ignores the lengths of
// frames, so that it gets past a damaged one.
func verifyBatches(file io.Reader) (sums batchSums, _ error) {
	const wordBytes = 8
	table := crc32.MakeTable(crc32.Castagnoli)
	sinceValid, sinceAny := crc32.New(table), crc32.New(table)
	both := io.MultiWriter(sinceValid, sinceAny)

	block := make([]byte, blockBytes)
	for offset := uint64(0); ; offset += blockBytes {
		n, err := io.ReadFull(file, block)
		if err == io.EOF {
			return sums, nil
		} else if err != nil && err != io.ErrUnexpectedEOF {
			return sums, err
		}

		hashed := 0
		for i := 0; i+wordBytes <= n; i += wordBytes {
			word := binary.LittleEndian.Uint64(block[i:])
			sums.hasRest = sums.hasRest || word != 0
			if uint32(word) != uint32(segment.FrameCommit) {
				continue
			}

			both.Write(block[hashed:i])
			hashed = i + wordBytes
			if crc := uint32(word >> 32); crc == sinceValid.Sum32() {
				sums = batchSums{validBytes: offset + uint64(hashed)}
				sinceValid.Reset()
			} else { // the word may be data. 0 is the CRC of no bytes
				sums.resumes = sums.resumes || crc != 0 && crc == sinceAny.Sum32()
				sinceValid.Write(block[i:hashed])
			}
			sinceAny.Reset()
		}
		both.Write(block[hashed:n])
	}
}

// walChunk implements chunk for raft-wal.
func (l *Log) walChunk(first, last uint64) (entries []raft.Log, _ error) {
	size := 0
	for _, s := range l.segments {
		for index := max(first, s.first); index <= min(last, s.last); index++ {
			frame, err := s.GetLog(index)
			if err != nil {
				return nil, &corruption{l.Path, fmt.Sprintf("entry %d cannot be looked up", index)}
			}
			e, ok := decodeWALEntry(frame.Bs)
			size += len(frame.Bs)
			frame.Close()

			// The checksum is right, and raft-wal labels the segments of any codec with the default's ID.
			if !ok || e.Index != index {
				return nil, errCustomCodec
			}
			entries = append(entries, e)
			if len(entries) == chunkEntries || size >= chunkBytes {
				return entries, nil
			}
		}
	}
	return entries, nil
}

// decodeWALEntry reads the default codec: index, term and type as varints, data and extensions after their lengths,
// and the time.
func decodeWALEntry(encoded []byte) (e raft.Log, ok bool) {
	rest := bytes.NewBuffer(encoded)
	ok = true
	number := func(limit uint64) uint64 {
		n, err := binary.ReadUvarint(rest)
		ok = ok && err == nil && n <= limit
		return min(n, limit)
	}

	const maxIndex = 1 << 63
	e.Index = number(maxIndex)
	e.Term = number(maxIndex)
	e.Type = raft.LogType(number(uint64(raft.LogConfiguration)))
	e.Data = append(e.Data, rest.Next(int(number(segment.MaxEntrySize)))...)
	e.Extensions = append(e.Extensions, rest.Next(int(number(segment.MaxEntrySize)))...)
	err := e.AppendedAt.UnmarshalBinary(rest.Bytes())
	return e, ok && err == nil
}
