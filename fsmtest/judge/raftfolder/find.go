package raftfolder

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/raft-wal/metadb"
)

// inventory lists the stores below a folder.
type inventory struct {
	root                 string
	snapshots, databases []string
	// others names the kinds of store that cannot be read. Their paths are left out: a machine may name its own files
	// after keys.
	others []string
	// headless has the files with the name of a log and no known header.
	headless []string
	// newestSegment has the highest ID among raft-wal's segments in each folder, as their names spell it.
	newestSegment map[string]string
	// emptyWALNext is the index at which a raft-wal without entries would go on, or 0.
	emptyWALNext uint64
	// doubts has a clause for each file of raft-wal that may be lost.
	doubts []string
	// denied is the error of the first file that could not be read, and may be a store.
	denied  error
	visited map[string]bool
}

// snapshotName matches the folder of a snapshot: its term, its index, and its time in milliseconds.
var snapshotName = regexp.MustCompile(`^(\d+)-(\d+)-(\d+)$`)

// walk adds the stores in dir. It follows links, since a log often has a disk of its own.
func (in *inventory) walk(ctx context.Context, dir string) error {
	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil || in.visited[resolved] {
		return err
	}
	in.visited[resolved] = true

	if isSnapshot(dir) {
		in.snapshots = append(in.snapshots, dir)
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}

	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		info, err := os.Stat(path)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
		case strings.HasSuffix(path, ".tmp"), e.Name() == "lost+found": // raft ignores an unfinished snapshot too
		case info.IsDir():
			err = in.walk(ctx, path)
		case info.Mode().IsRegular():
			err = in.addFile(path)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			in.addDenied(e, err)
		}
	}
	return ctx.Err()
}

// addDenied records a file or folder that cannot be read. Its name may be private.
func (in *inventory) addDenied(e fs.DirEntry, err error) {
	in.addOther("files that cannot be opened")
	if logName.MatchString(e.Name()) || e.Name() == "snapshots" {
		in.denied = err
		return
	}

	mayBeStore := !e.Type().IsRegular() || hasBoltExtension(e.Name())
	if in.denied == nil && mayBeStore {
		in.denied = fmt.Errorf("open a file or folder below %s: %w", in.root, cmp.Or(errors.Unwrap(err), err))
	}
}

func hasBoltExtension(name string) bool {
	return slices.Contains([]string{".db", ".dat", ".bolt"}, filepath.Ext(name))
}

func exists(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}

func isSnapshot(dir string) bool {
	if snapshotName.MatchString(filepath.Base(dir)) {
		return filepath.Base(filepath.Dir(dir)) == "snapshots" || exists(dir, metaFile)
	}
	return exists(dir, metaFile) && exists(dir, stateFile)
}

// addFile recognizes a store by the beginning of a file, or by its name.
func (in *inventory) addFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()

	// Each of bolt's first two pages has the magic number, and one valid page is enough.
	const boltMagic, magicOffset, usualPage = 0xED0CDAED, 16, 4096
	var head [usualPage + magicOffset + 4]byte
	if _, err := file.ReadAt(head[:], 0); err != nil && err != io.EOF {
		return err
	}
	hasMagic := func(page int) bool { return binary.NativeEndian.Uint32(head[page+magicOffset:]) == boltMagic }
	isBlank := head == [len(head)]byte{}

	switch name := filepath.Base(path); {
	case segmentName.MatchString(name):
		dir := filepath.Dir(path)
		if in.newestSegment[dir] == "" && !exists(dir, metadb.FileName) {
			in.doubts = append(in.doubts, dir+" has segments of raft-wal, but no "+metadb.FileName)
		}
		in.newestSegment[dir] = max(in.newestSegment[dir], segmentName.FindStringSubmatch(name)[1])
	case bytes.HasPrefix(head[:], []byte("SQLite format 3\x00")):
		in.addOther("an SQLite database")
	case hasMagic(0), hasMagic(usualPage), name == "raft.db" && isBlank, name == metadb.FileName:
		resolved, err := filepath.EvalSymlinks(path)
		if err != nil || in.visited[resolved] {
			return err
		}
		in.visited[resolved] = true
		in.databases = append(in.databases, path)
	case strings.HasSuffix(name, ".wal"):
		in.addOther("a write-ahead log (*.wal)")
	case strings.HasSuffix(name, ".vlog"), name == "KEYREGISTRY":
		in.addOther("a Badger store")
	case strings.HasPrefix(name, "MANIFEST-"):
		in.addOther("a pebble, LevelDB or RocksDB store")
	case name == "data.mdb":
		in.addOther("an LMDB store")
	case name == "raft.db", isBlank && logName.MatchString(name) && hasBoltExtension(name):
		in.headless = append(in.headless, path)
		in.addOther("a file of an unknown format")
	}
	return nil
}

func (in *inventory) addOther(kind string) {
	if !slices.Contains(in.others, kind) {
		in.others = append(in.others, kind)
	}
}

// read finds and verifies the node's stores.
func (n *Node) read(ctx context.Context, scratch string, progress func(string)) error {
	switch info, err := os.Stat(n.Dir); {
	case err != nil:
		return err
	case info.IsDir():
		return n.readFolder(ctx, n.Dir, progress)
	case info.Mode().IsRegular():
		return n.readArchive(ctx, scratch, progress)
	}
	return fmt.Errorf("%s is a pipe, socket or device: name the folder of a node, or an archive in a file", n.Dir)
}

func (n *Node) readFolder(ctx context.Context, dir string, progress func(string)) error {
	in := &inventory{root: dir, visited: map[string]bool{}, newestSegment: map[string]string{}}
	if err := in.walk(ctx, dir); err != nil {
		return err
	}

	// The log comes first, since its lock shows a running node.
	progress("reading the log of " + n.Name)
	if err := n.readLog(ctx, in); err != nil {
		return err
	}
	progress("verifying the snapshots of " + n.Name)
	if err := n.readSnapshots(ctx, in); err != nil {
		return err
	}

	// With both stores at hand, a file without the right to read is something else, such as a private key.
	if in.denied != nil && (n.Log == nil || n.Snapshots == nil) {
		return in.denied
	}
	if n.Log == nil {
		for _, path := range in.headless {
			n.Doubts = append(n.Doubts, path+" is a destroyed log, or of another store than raft-boltdb")
		}
	}

	n.Doubts = append(n.Doubts, in.doubts...)
	n.Unread = in.others
	if len(in.snapshots)+len(in.databases)+len(in.others)+len(in.doubts) == 0 {
		return fmt.Errorf("%s has no snapshot of FileSnapshotStore and no log of raft-boltdb or raft-wal. "+
			"An archive is read only if you name it", n.Dir)
	}
	return nil
}

// logName matches the names that programs give to the files of raft-boltdb.
var logName = regexp.MustCompile(`(?i)^(raft|logs?|stable)([-_.]?(logs?|stable|store|data?|db|bolt|\d+))*$`)

func (n *Node) readLog(ctx context.Context, in *inventory) error {
	var damaged []*corruption
	for _, path := range in.databases {
		log, err := openLog(ctx, path, in)
		c, isDamaged := errors.AsType[*corruption](err)
		switch {
		case isDamaged && filepath.Base(path) == metadb.FileName:
			n.Corruptions = append(n.Corruptions, c.Error())
		case isDamaged:
			damaged = append(damaged, c)
		case errors.Is(err, errCustomCodec):
			in.addOther(err.Error())
		case errors.Is(err, errOtherStore):
			in.addOther("a bolt database that is not raft-boltdb's")
		case err != nil:
			return err
		case log != nil && n.Log != nil:
			if err := n.addSecondLog(log, in); err != nil {
				return err
			}
		case log != nil:
			n.Log = log
		default:
			n.hasEmptyLog = true
		}
	}

	// An install or a recovery empties the log to which a node has migrated.
	if n.Log != nil && !n.Log.isWAL() && n.Log.Last() < in.emptyWALNext {
		in.addMigrated(n.Log)
		n.Log.close()
		n.Log = nil
	}

	for _, c := range damaged {
		switch {
		case logName.MatchString(filepath.Base(c.path)):
			n.Corruptions = append(n.Corruptions, c.Error())
		case n.Log == nil: // it may be the log, or have a private name
			c.path = "a bolt database below " + n.Dir
			n.Corruptions = append(n.Corruptions, c.Error())
		default:
			in.addOther("a damaged bolt database besides the log")
		}
	}
	return nil
}

func (n *Node) readSnapshots(ctx context.Context, in *inventory) error {
	for _, dir := range in.snapshots {
		s, err := readSnapshot(ctx, dir, len(in.snapshots) == 1 && len(in.databases) == 0)
		switch {
		case errors.As(err, new(*corruption)):
			n.Corruptions = append(n.Corruptions, "the snapshot "+err.Error())
		case errors.Is(err, errOtherStore):
			in.addOther("snapshots of another store than FileSnapshotStore")
			n.noteUnverified(dir)
		case err != nil:
			return err
		case n.Snapshots != nil && filepath.Dir(n.Newest().Dir) != filepath.Dir(dir):
			return n.ambiguous("snapshot stores", filepath.Dir(n.Newest().Dir), filepath.Dir(dir))
		default:
			s.Node = n
			n.Snapshots = append(n.Snapshots, s)
		}
	}
	slices.SortFunc(n.Snapshots, compareSnapshots)
	return nil
}

var errOtherStore = errors.New("the format is that of another store")

// addSecondLog keeps the later of two logs if their formats show a migration. Otherwise the earlier one may be that of
// a lagging node, so the user must decide.
func (n *Node) addSecondLog(second *Log, in *inventory) error {
	old, current := n.Log, second
	lastTerm := func(l *Log) uint64 { return l.History[len(l.History)-1].term }
	order := cmp.Or(cmp.Compare(lastTerm(old), lastTerm(current)), cmp.Compare(old.Last(), current.Last()))
	if order > 0 || order == 0 && old.isWAL() {
		old, current = current, old
	}
	n.Log = current
	old.close()

	if old.isWAL() != current.isWAL() {
		in.addMigrated(old)
		return nil
	}

	advice := fmt.Sprintf("remove %s from a copy of the folder: it ends earlier, at entry %d", old.Path, old.Last())
	if order == 0 {
		advice = fmt.Sprintf("remove either, such as %s, from a copy of the folder: both end at entry %d",
			old.Path, old.Last())
	}
	return fmt.Errorf("%w. If a migration has left its source, %s", n.ambiguous("logs", old.Path, current.Path), advice)
}

func (in *inventory) addMigrated(old *Log) {
	in.addOther(fmt.Sprintf("%s, a log up to entry %d that a migration seems to have left",
		filepath.Base(old.Path), old.Last()))
}

func (n *Node) ambiguous(stores, first, second string) error {
	return fmt.Errorf("%s has two %s, %s and %s: name the folder of each node on its own, for one Raft group",
		n.Dir, stores, first, second)
}
