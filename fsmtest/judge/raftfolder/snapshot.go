package raftfolder

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

const (
	metaFile, stateFile = "meta.json", "state.bin"
	maxMetaBytes        = 16 << 20
)

// Snapshot is a snapshot whose checksum is right.
type Snapshot struct {
	raft.SnapshotMeta
	CRC []byte

	Node *Node  `json:"-"`
	Dir  string `json:"-"`
	// Taken is the time in its ID, or zero.
	Taken time.Time `json:"-"`

	// folder has the files. It differs from Dir for an archive.
	folder   string
	isBackup bool
}

// Open opens the bytes that Persist has written.
func (s *Snapshot) Open() (*os.File, error) { return openRegular(s.folder, stateFile) }

func compareSnapshots(a, b *Snapshot) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index), a.Taken.Compare(b.Taken))
}

// openRegular opens a file of a store. Opening a pipe would block.
func openRegular(dir, name string) (*os.File, error) {
	path := filepath.Join(dir, name)
	if info, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
		return nil, &corruption{dir, name + " is missing"}
	}
	return os.Open(path)
}

// readSnapshot reads a snapshot of FileSnapshotStore. If the folder has no other store, it may also be a backup: a node
// would not start from a backup that lies among its files.
func readSnapshot(ctx context.Context, dir string, isAlone bool) (*Snapshot, error) {
	meta, err := openRegular(dir, metaFile)
	if err != nil {
		return nil, cmp.Or(otherLayout(dir), err)
	}
	defer meta.Close()

	s := &Snapshot{Dir: dir, folder: dir}
	if json.NewDecoder(io.LimitReader(meta, maxMetaBytes)).Decode(s) != nil || s.Index == 0 {
		return nil, cmp.Or[error](otherLayout(dir), &corruption{dir, metaFile + " is invalid"})
	}

	if isAlone && exists(dir, sumsFile) {
		if err := verifySums(ctx, dir); err != nil {
			return nil, err
		}
	}

	s.isBackup = s.CRC == nil && exists(dir, sumsFile)
	switch {
	case s.CRC != nil, s.isBackup && isAlone:
	case !s.isBackup && anyHasCRC(filepath.Dir(dir)):
		return nil, cmp.Or[error](otherLayout(dir), &corruption{dir, metaFile + " has no checksum"})
	default:
		return nil, errOtherStore
	}
	if s.Version < raft.SnapshotVersionMin || s.Version > raft.SnapshotVersionMax {
		return nil, &corruption{dir, fmt.Sprintf("raft does not know its version %d", s.Version)}
	}

	// No checksum covers meta.json, but the ID repeats the term and the index.
	if id := snapshotName.FindStringSubmatch(s.ID); id != nil {
		if id[1] != fmt.Sprint(s.Term) || id[2] != fmt.Sprint(s.Index) {
			return nil, &corruption{dir, "the term and index in " + metaFile + " are not those of its ID"}
		}
		if milliseconds, err := strconv.ParseInt(id[3], 10, 64); err == nil {
			s.Taken = time.UnixMilli(milliseconds).UTC()
		}
	}
	return s, s.verify(ctx)
}

// anyHasCRC reports whether a snapshot in a store's folder has a checksum, as all of FileSnapshotStore have.
func anyHasCRC(store string) bool {
	entries, _ := os.ReadDir(store) // the search for snapshots has read it
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		meta, err := openRegular(filepath.Join(store, e.Name()), metaFile)
		if err != nil {
			return false
		}
		defer meta.Close()

		var s Snapshot
		return json.NewDecoder(io.LimitReader(meta, maxMetaBytes)).Decode(&s) == nil && s.CRC != nil
	})
}

// otherLayout returns errOtherStore if a snapshot has other files in place of state.bin.
func otherLayout(dir string) (err error) {
	entries, _ := os.ReadDir(dir) // the caller has an error of its own
	for _, e := range entries {
		if e.Name() == stateFile {
			return nil
		} else if e.Name() != metaFile {
			err = errOtherStore
		}
	}
	return err
}

// hashFile writes a file to sum, and returns its size.
func hashFile(ctx context.Context, sum io.Writer, dir, name string) (size int64, _ error) {
	file, err := openRegular(dir, name)
	if err != nil {
		return 0, err
	}
	defer file.Close()

	const piece = 16 << 20
	for err == nil {
		var n int64
		n, err = io.CopyN(sum, file, piece)
		size += n
		err = cmp.Or(ctx.Err(), err)
	}
	if err == io.EOF {
		return size, nil
	}
	return 0, err
}

func (s *Snapshot) verify(ctx context.Context) error {
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	switch size, err := hashFile(ctx, sum, s.folder, stateFile); {
	case err != nil:
		return err
	case size != s.Size:
		return &corruption{s.Dir, fmt.Sprintf("%s has %d bytes, and should have %d", stateFile, size, s.Size)}
	case s.isBackup:
		s.CRC = sum.Sum(nil)
	case !bytes.Equal(sum.Sum(nil), s.CRC):
		return &corruption{s.Dir, "the checksum (CRC) of " + stateFile + " is wrong"}
	}
	return nil
}
