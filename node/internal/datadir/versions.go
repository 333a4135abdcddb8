package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/internal/wal"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// The format versions of a data directory. DESIGN.md lists what each has added.
const (
	// oldestFormat is that of release 0.1.0.
	oldestFormat = 3
	// Format is the version of every directory in which this program has stored data.
	Format = 7
)

// checkFormat refuses a data folder of a format that this program does not read.
func checkFormat(dir string, format int) error {
	if format >= oldestFormat && format <= Format {
		return nil
	}
	known := fmt.Sprintf("formats %d to %d", oldestFormat, Format)
	return &otherFormat{
		&DataDirError{dir, fmt.Sprintf("has format %d, this program reads %s: nothing was changed; "+
			"use the release that wrote it, or a newer one", format, known)},
		&snapshot.VersionError{What: dir, Version: uint64(format), Known: known}}
}

// otherFormat is the error for a data directory with an unsupported format version. It matches both *DataDirError and
// *snapshot.VersionError.
type otherFormat struct {
	*DataDirError
	version *snapshot.VersionError
}

func (e *otherFormat) Unwrap() []error { return []error{e.DataDirError, e.version} }

// CheckVersions returns a *snapshot.VersionError if the directory, a round in its log or a checkpoint has an unknown
// version. It changes nothing, and ignores missing and corrupt files.
//
// An unknown version number that no checksum confirms may just be corruption. It is taken as corruption if no
// release could have written it, or if another round or checkpoint has a known version. Otherwise it is reported as a
// *snapshot.VersionError, so that a newer program's data is never quarantined as a whole.
func CheckVersions(dir string) error {
	var have struct{ Format int }
	text, err := os.ReadFile(filepath.Join(dir, MetaFile))
	if err == nil && json.Unmarshal(text, &have) == nil {
		if err := checkFormat(dir, have.Format); err != nil {
			return err
		}
	}
	if err := checkCheckpointVersions(filepath.Join(dir, CheckpointsDir)); err != nil {
		return err
	}
	return checkLogVersions(filepath.Join(dir, RaftFile))
}

// tally records the format versions seen among a directory's checkpoints, or among its rounds: how many are known, and
// an error for one that is not.
type tally struct {
	known int
	other error // the error for an unknown version number, which may be corruption since no checksum confirms it
}

// doubt records err, which reports an unknown version number that no checksum confirms. It ignores a number that no
// release could have written, since that is just corruption.
func (v *tally) doubt(err error) {
	if other, found := errors.AsType[*snapshot.VersionError](err); found && other.Plausible() {
		v.other = err
	}
}

func (v *tally) verdict() error {
	if v.known > 0 {
		return nil
	}
	return v.other
}

func checkCheckpointVersions(dir string) error {
	var seen tally
	for _, folder := range fsutil.Glob(dir, layout.CheckpointPrefix+"*") {
		err := snapshot.CheckVersions(folder)
		if err == nil {
			_, err = fsm.TableVersion(folder)
		}
		if !snapshot.IsOtherVersion(err) {
			seen.known++
			continue
		}
		if openErr := openVersioned(folder); snapshot.IsOtherVersion(openErr) {
			return openErr
		}
		seen.doubt(err)
	}
	return seen.verdict()
}

// openVersioned opens the checkpoint in folder and reads its state table, only to return any error, such as that for an
// unknown format version.
func openVersioned(folder string) error {
	c, err := snapshot.OpenDir(folder)
	if err != nil {
		return err
	}
	_, err = fsm.ReadContents(c)
	return errors.Join(err, c.Close())
}

// RoundMagic is the magic number at the start of every encoded round (fsm/round.go).
const RoundMagic = "LSRD"

// checkLogVersions checks the format version of every round in a log.
func checkLogVersions(path string) error {
	var seen tally
	var others []uint64
	err := logstore.CheckedEntries(path, func(index uint64, stored []byte) error {
		// Each store puts a few small fields before an entry's data: a round begins near the start.
		at := bytes.Index(stored[:min(len(stored), 128)], []byte(RoundMagic))
		if at < 0 {
			return nil
		}
		if _, err := fsm.RoundVersion(stored[at:]); snapshot.IsOtherVersion(err) {
			seen.doubt(fmt.Errorf("log entry %d in %s: %w", index, path, err))
			others = append(others, index)
			return nil
		}
		seen.known++
		return nil
	})
	if other, found := errors.AsType[*wal.VersionError](err); found {
		return &snapshot.VersionError{
			What: path, Version: uint64(other.Version), Known: fmt.Sprintf("version %d", wal.Version),
		}
	}
	if err != nil || len(others) == 0 {
		return nil // corrupt or missing, or all versions are known
	}
	log, err := logstore.Read(path)
	if err != nil {
		return err
	}
	defer log.Close()
	for _, index := range others {
		var entry raft.Log
		if raftguard.CheckedLog(log).GetLog(index, &entry) == nil {
			_, err := fsm.RoundVersion(entry.Data)
			return fmt.Errorf("log entry %d in %s: %w", index, path, err)
		}
	}
	return seen.verdict()
}

// RaiseFormat sets the format in node.json to Format. Call it before storing a log, a round or a checkpoint, so that an
// older program refuses the directory instead of taking that data for corrupt. Open does not call it, because a
// directory that a later check refuses must keep its format.
func (d *Dir) RaiseFormat() error {
	if err := d.update(func(i *Meta) { i.Format = Format }); err != nil {
		return fmt.Errorf("raise the format of the data folder: %w", err)
	}
	return nil
}
