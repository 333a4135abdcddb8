package archive

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// minBaseDistance is the least size of the rounds for which a small state gets a new base.
const minBaseDistance = 32 << 20

// HasBase reports whether the current history has a base.
func (w *Writer) HasBase() bool { return w.base != nil && layout.Has(w.folder, w.base.Name()) }

// NeedsBase reports whether the history has no base, or has advanced since one that is older than maxAge or smaller
// than the later rounds. Bases then take about as much space as rounds.
func (w *Writer) NeedsBase(maxAge time.Duration) bool {
	if !w.HasBase() {
		return true
	}
	isOutgrown := w.sinceBase >= max(minBaseDistance, w.base.Size())
	return w.last.Round > w.baseRound && (isOutgrown || time.Since(w.base.ModTime()) >= maxAge)
}

// resumeBase finds the newest regular base of h, and the size of the segments after it.
func (w *Writer) resumeBase(h history) (err error) {
	regular := slices.DeleteFunc(slices.Clone(h.bases), entry.isExtra)
	if len(regular) == 0 {
		return nil
	}
	latest := h.bases[len(h.bases)-1]
	if info, err := os.Stat(latest.path); err == nil {
		w.newestRound, w.newestTime = latest.number, info.ModTime()
	}
	newest := regular[len(regular)-1]
	w.baseRound = newest.number

	// Rounds after a hole can be restored only from a later base, so the history then counts as having none.
	reached := newest.number
	for i, file := range h.segments {
		if i+1 < len(h.segments) {
			if next, err := firstMark(h.segments[i+1]); err == nil && next.Round < newest.number {
				continue
			}
		}
		s, err := scanSegment(file)
		if err != nil || len(s.blocks) == 0 || s.first().Round > reached {
			return err
		}
		reached = max(reached, s.last().Round)
		if info, err := os.Stat(file.path); err == nil && s.first().Round >= newest.number {
			w.sinceBase += info.Size()
		}
	}
	w.base, err = os.Stat(newest.path)
	return err
}

// Received is a verified backup that is not part of a history yet.
type Received struct {
	*snapshot.Manifest
	Size int64

	dir, name string
}

// Receive stores a backup in a temporary file. Unpacking verifies it, and briefly takes the same space again.
func (w *Writer) Receive(backup io.Reader) (*Received, error) {
	partial := filepath.Join(w.dir, partialDir)
	if err := os.Mkdir(partial, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	dir, err := os.MkdirTemp(partial, "")
	if err != nil {
		return nil, err
	}

	r := &Received{dir: dir}
	if err := r.store(backup); err != nil {
		r.Discard()
		return nil, err
	}
	return r, nil
}

func (r *Received) path() string { return filepath.Join(r.dir, "backup") }

func (r *Received) store(backup io.Reader) (err error) {
	if r.Manifest, backup, err = snapshot.StreamManifest(backup); err != nil {
		return err
	}
	file, err := os.OpenFile(r.path(), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer file.Close() // Sync has reported any failed write

	checksum := crc32.New(castagnoli)
	if r.Size, err = io.Copy(io.MultiWriter(file, checksum), backup); err != nil {
		return err
	}
	r.name = baseName(r.Round, checksum.Sum32())

	unpacked := filepath.Join(r.dir, "unpacked")
	_, err = snapshot.Unpack(bufio.NewReader(io.NewSectionReader(file, 0, r.Size)), unpacked, fsm.Hashing())
	return cmp.Or(err, os.RemoveAll(unpacked), file.Sync())
}

// Discard removes the temporary files. Errors are ignored: the next Writer removes them too.
func (r *Received) Discard() { _ = os.RemoveAll(r.dir) }

// AddBase moves a backup into the current history, whose last mark must have reached its round, and returns its path.
func (w *Writer) AddBase(r *Received) (string, error) {
	path, info, err := w.place(r, false)
	if err != nil {
		return "", err
	}
	w.base = info
	w.baseRound = r.Round
	w.sinceBase = 0
	w.isFull = true // Prune takes a base's age from the next segment's first mark
	return path, nil
}

// place gives a backup its name in the current history.
func (w *Writer) place(r *Received, isExtra bool) (string, fs.FileInfo, error) {
	defer r.Discard()
	if r.Round > w.last.Round {
		panic(fmt.Sprintf("archive: a base of round %d follows round %d", r.Round, w.last.Round))
	}

	// A regular base may have a marker to delete: an idle cluster sends the bytes of its extra base again.
	path := filepath.Join(w.folder, r.name)
	if err := markExtra(path, isExtra); err != nil {
		return "", nil, err
	}
	if err := os.Rename(r.path(), path); err != nil {
		return "", nil, err
	}
	info, err := os.Stat(path)
	if err := cmp.Or(err, fsutil.SyncDir(w.folder)); err != nil {
		return "", nil, err
	}

	// A round gets a second base only in place of a corrupt or an extra one. If that stays, readers report any fault.
	bases, _ := list(w.folder, basePattern)
	for _, other := range bases {
		if other.number == r.Round && other.path != path {
			_ = removeBase(other.path)
		}
	}
	w.newestRound, w.newestTime = r.Round, info.ModTime()
	return path, info, nil
}

// BaseCheck returns a function that reports whether the newest regular base is missing or corrupt. It reads the whole
// file, and may run concurrently with w. The history must have a base.
func (w *Writer) BaseCheck() func() error {
	return Base{Path: filepath.Join(w.folder, w.base.Name()), Round: w.baseRound}.Check
}

// CheckBases returns an error for each base in an archive that is corrupt or unreadable. A restore reads only one.
func CheckBases(ctx context.Context, dir string) (faults []error, err error) {
	histories, err := listHistories(dir)
	for _, h := range histories {
		for _, base := range h.bases {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if err := base.asBase().Check(); err != nil && !errors.Is(err, fs.ErrNotExist) { // it may have expired
				faults = append(faults, err)
			}
		}
	}
	return faults, err
}

func (e entry) asBase() Base { return Base{Path: e.path, Round: e.number, held: e.held} }

// Read calls use with the bytes of b.
func (b Base) Read(use func(*io.SectionReader) error) error {
	file, done, err := entry{path: b.Path, held: b.held}.open()
	defer done()
	if err != nil {
		return err
	}
	info, err := file.Stat()
	if err != nil {
		return err
	}
	return use(io.NewSectionReader(file, 0, info.Size()))
}

// Check returns an error unless b has the bytes that Receive has verified. A backup that is valid in itself may have
// been copied over it. Check needs no disk space.
func (b Base) Check() error { return b.Read(b.check) }

func (b Base) check(file *io.SectionReader) error {
	checksum := crc32.New(castagnoli)
	if _, err := io.Copy(checksum, file); err != nil {
		return badSectorAsCorrupt(b.Path, err)
	}
	if baseName(b.Round, checksum.Sum32()) != filepath.Base(b.Path) {
		return fmt.Errorf("%s is %w: wrong checksum", b.Path, ErrCorrupt)
	}

	m, _, err := snapshot.StreamManifest(io.NewSectionReader(file, 0, file.Size()))
	if err == nil && m.Round != b.Round {
		return fmt.Errorf("%s is %w: it holds round %d", b.Path, ErrCorrupt, m.Round)
	}
	return err
}
