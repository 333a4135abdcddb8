package archive

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// A segment ends at the first mark beyond one of these limits. Prune deletes whole segments.
const (
	segmentBytes = 64 << 20
	segmentAge   = 24 * time.Hour
)

// ErrRemoved means that the current history's files were removed while it was written.
var ErrRemoved = errors.New("its files were removed")

// Writer adds to an archive. After an error it is as at its last mark, and the call may be repeated. Only Receive and
// Prune may run concurrently with other methods.
type Writer struct {
	// Corruption is what OpenWriter has found wrong at the end of the newest history, or nil.
	Corruption error

	dir  string
	lock *fsutil.Lock
	// histories is the highest number of a history.
	histories uint64
	current
}

// current is the end of the history that a Writer appends to.
type current struct {
	folder string
	last   Mark
	// segment is the number of the newest segment. size is its length up to the last mark, or 0 if this Writer has not
	// created it. isFull is set if the next mark belongs in a new segment.
	segment uint64
	size    int64
	began   int64
	isFull  bool

	// base is the newest regular base, or nil. sinceBase counts the bytes of the segments after it.
	base      fs.FileInfo
	baseRound uint64
	sinceBase int64
	// newestRound and newestTime are those of the newest base, which may be an extra one.
	newestRound uint64
	newestTime  time.Time
}

// OpenWriter locks the archive in dir, which it creates if dir is missing or empty.
func OpenWriter(dir string) (*Writer, error) {
	lock, err := claimAndLock(dir)
	if err != nil {
		return nil, err
	}

	w := &Writer{dir: dir, lock: lock}
	if err := w.resume(); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	_ = os.RemoveAll(filepath.Join(dir, partialDir)) // leftovers only take space
	return w, nil
}

// resume finds the last valid mark of the history with the highest number. Without one, the caller must begin a
// history.
func (w *Writer) resume() error {
	histories, err := listHistories(w.dir)
	if err := cmp.Or(err, checkVersion(histories)); err != nil || len(histories) == 0 {
		return err
	}
	h := histories[len(histories)-1]
	w.histories = h.number

	for _, file := range slices.Backward(h.segments) {
		s, err := scanSegment(file)
		if err != nil {
			return err
		}
		if errors.Is(s.corruption, syscall.EIO) { // it may be readable later, and would then overlap the new segment
			return s.corruption
		}
		w.Corruption = cmp.Or(w.Corruption, s.corruption)
		if len(s.blocks) > 0 {
			// The old segment stays as it is. Its writer may have been killed before it synced the last mark.
			w.current = current{folder: h.path, last: s.last(), segment: h.segments[len(h.segments)-1].number,
				isFull: true}
			return cmp.Or(syncFile(file.path), w.resumeBase(h))
		}
	}
	return nil
}

func syncFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// Close releases the lock.
func (w *Writer) Close() error {
	return errors.Join(os.RemoveAll(filepath.Join(w.dir, partialDir)), w.lock.Close())
}

// History returns the folder of the current history and its last mark, or "" if there is none.
func (w *Writer) History() (folder string, last Mark) { return w.folder, w.last }

// Histories returns the number of the newest history. It counts those that have expired.
func (w *Writer) Histories() uint64 { return w.histories }

// Begin starts a new history at a mark. It can be restored once it has a base.
func (w *Writer) Begin(at Mark) error {
	if err := w.reclaim(); err != nil {
		return err
	}
	folder := filepath.Join(w.dir, historyName(w.histories+1, time.Unix(0, at.Time)))
	if err := os.Mkdir(folder, 0o700); err != nil {
		return err
	}

	before := w.current
	w.current = current{folder: folder, last: at}
	if err := errors.Join(w.addSegment(), fsutil.SyncDir(w.dir)); err != nil {
		w.current = before
		return errors.Join(err, os.RemoveAll(folder))
	}
	w.histories++
	return nil
}

// Abandon records that the cluster has lost or changed rounds of the current history.
func (w *Writer) Abandon() error {
	err := fsutil.WriteFile(filepath.Join(w.folder, abandonedFile), nil, 0o600)
	if errors.Is(err, fs.ErrNotExist) { // the history was removed
		return nil
	}
	return err
}

// addSegment creates the next segment, with a copy of the last mark.
func (w *Writer) addSegment() error {
	head := slices.Concat([]byte(magic), []byte{version}, w.last.record().encode())
	if err := fsutil.WriteFile(filepath.Join(w.folder, segmentName(w.segment+1)), head, 0o600); err != nil {
		return err
	}
	w.segment++
	w.size = int64(len(head))
	w.began = w.last.Time
	w.isFull = false
	return nil
}

// Append adds the rounds up to a mark, and then that mark, and syncs them. rounds must pass each round after the last
// mark to add. It may pass marks between them, which are synced at once, and stay even if Append fails later. Marks get
// their Stamp from the rounds.
func (w *Writer) Append(to Mark, rounds func(add func(Record) error) error) error {
	file, err := w.openSegment()
	if errors.Is(err, fs.ErrNotExist) {
		return ErrRemoved
	}
	if err != nil {
		return err
	}
	defer file.Close() // Sync has reported any failed write

	a := &appender{w: w, file: file, buffered: bufio.NewWriterSize(file, 256<<10),
		round: w.last.Round, stamp: w.last.Stamp}
	if err = rounds(a.add); err == nil {
		err = a.addMark(to)
	}
	if err != nil {
		_ = file.Truncate(w.size) // frees the space early; openSegment does it again
	}
	return err
}

// openSegment opens the segment for the next mark, without the remains of a failed Append.
func (w *Writer) openSegment() (*os.File, error) {
	if w.size > 0 {
		path := filepath.Join(w.folder, segmentName(w.segment))
		info, err := os.Stat(path)
		switch {
		case err != nil:
		case info.Size() < w.size:
			err = ErrRemoved
		case info.Size() > w.size:
			err = os.Truncate(path, w.size)
		}
		if err != nil {
			return nil, err
		}
	}

	if w.isFull {
		if err := w.addSegment(); err != nil {
			return nil, err
		}
	}
	return os.OpenFile(filepath.Join(w.folder, segmentName(w.segment)), os.O_WRONLY|os.O_APPEND, 0)
}

// appender writes the records of one Append.
type appender struct {
	w        *Writer
	file     *os.File
	buffered *bufio.Writer

	// round and stamp are those of the last round.
	round uint64
	stamp int64
	// unmarked counts the bytes since the last mark.
	unmarked int64
}

func (a *appender) add(r Record) error {
	if r.Mark != nil {
		return a.addMark(*r.Mark)
	}
	a.round++
	a.stamp = r.Stamp
	return a.put(r)
}

func (a *appender) put(r Record) error {
	n, err := a.buffered.Write(r.encode())
	a.unmarked += int64(n)
	return err
}

// addMark writes and syncs a mark, and then moves the Writer to it.
func (a *appender) addMark(m Mark) error {
	if a.round != m.Round {
		panic(fmt.Sprintf("archive: a mark of round %d follows round %d", m.Round, a.round))
	}
	m.Stamp = a.stamp
	if err := cmp.Or(a.put(m.record()), a.buffered.Flush(), a.file.Sync()); err != nil {
		return err
	}

	w := a.w
	w.last = m
	w.size += a.unmarked
	w.sinceBase += a.unmarked
	w.isFull = w.size >= segmentBytes || time.Duration(m.Time-w.began) >= segmentAge
	a.unmarked = 0
	return nil
}
