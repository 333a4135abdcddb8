package storedstate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
)

// Past holds the rounds of an archive or of a stopped replica, ready to be replayed.
type Past struct {
	// Timelines is not empty.
	Timelines []*timeline.Timeline
	Runner    *timeline.Runner
	// Either Archive or folder is set.
	Archive *archive.Archive
	folder  *replicadir.Folder

	finder *finder
}

// OpenPast opens an archive, or the most up-to-date log in the folder of a replica or a cluster. It ignores Options.To.
func OpenPast(ctx context.Context, source string, o Options) (*Past, error) {
	f := newFinder(ctx, o)
	if info, err := os.Stat(source); err != nil || !info.IsDir() {
		return nil, cmp.Or(err, f.errNoLog(source))
	}
	if archive.Is(source) {
		return f.openArchive(source, false)
	}
	if _, err := f.survey(source); err != nil {
		return nil, err
	}

	cluster, _ := replicadir.ReadCluster(source) // only its replicas are read
	own, _ := rank(f.candidates, cluster.ID)
	i := slices.IndexFunc(own, candidate.isLog)
	if i < 0 {
		return nil, f.errNoLog(source)
	}
	p, err := f.openReplica(own[i].folder)
	if err == nil {
		f.noteUnread(p.Timelines[0])
	}
	return p, err
}

// noteUnread notes a log that cannot be read to its end.
func (f *finder) noteUnread(t *timeline.Timeline) {
	if t.Unread != nil {
		f.damaged[t.Name] = true
		f.noteCorrupt("not included: the log of %s after round %d: %v", t.Name, t.Last, t.Unread)
	}
}

func (f *finder) errNoLog(source string) error {
	if len(f.running) > 0 {
		return fmt.Errorf("%s %w", f.running[0], replicadir.ErrInUse)
	}
	return fmt.Errorf("%s has no log of rounds: name an archive, or the folder of a stopped replica", source)
}

// TakeNotes returns the new notes on skipped parts of the source, and whether any part so far was corrupt.
func (p *Past) TakeNotes() (notes []string, corrupt bool) {
	notes = p.finder.Notes
	p.finder.Notes = nil
	return notes, p.finder.Corrupt
}

// HasGaps reports whether some rounds of the source are in none of the timelines.
func (p *Past) HasGaps() bool {
	if p.Archive == nil {
		return p.Timelines[0].Unread != nil
	}
	return len(p.Archive.Gaps)+len(p.Archive.Corruption) > 0
}

// Close releases the source.
func (p *Past) Close() {
	p.Runner.Close()
	if p.Archive != nil {
		p.Archive.Close()
	}
	if p.folder != nil {
		_ = p.folder.Close() // it was only read
	}
}

func (f *finder) newPast() *Past {
	skip := func(err error) bool {
		if IsCorrupt(err) {
			f.noteCorrupt("used an older state and its rounds in place of a corrupt one: %v", err)
		}
		return IsCorrupt(err)
	}
	return &Past{finder: f,
		Runner: &timeline.Runner{Scratch: f.Scratch, Unpack: f.unpackBase, Skip: skip, Progress: f.Progress}}
}

func (f *finder) unpackBase(backup *io.SectionReader, name, dir string) (string, error) {
	checkpoint, err := Unpack(&progressReader{Reader: backup, finder: f, name: name, size: backup.Size()}, name, dir)
	return checkpoint, cmp.Or(f.ctx.Err(), err)
}

// openArchive reads an archive. If skims is set, it reads only what the round of Options.To needs.
func (f *finder) openArchive(dir string, skims bool) (_ *Past, err error) {
	if f.Backup != "" {
		return nil, fmt.Errorf("%s is an archive, and has its own backups: leave out --from", dir)
	}
	f.Progress("reading the rounds of " + dir)
	var a *archive.Archive
	if skims {
		a, err = archive.Skim(f.ctx, dir, f.To.Round)
	} else {
		a, err = archive.Read(f.ctx, dir)
	}
	if err != nil {
		return nil, err
	}

	if len(a.Spans) == 0 {
		a.Close()
		reason := cmp.Or(strings.Join(a.Gaps, "; "), "it has no backup yet")
		return nil, fmt.Errorf("nothing can be restored from the archive %s: %w", dir,
			cmp.Or(errors.Join(a.Corruption...), errors.New(reason)))
	}

	f.Notes = append(f.Notes, a.Gaps...)
	for _, err := range a.Corruption {
		f.noteCorrupt("%v", err)
	}
	p := f.newPast()
	p.Archive = a
	p.Timelines = timeline.OfArchive(a)
	return p, nil
}

func (f *finder) openReplica(dir string) (_ *Past, err error) {
	if f.Backup != "" && archive.Is(f.Backup) {
		return nil, fmt.Errorf("--from %s is an archive: name one of its .backup files, or restore the archive itself",
			f.Backup)
	}
	p := f.newPast()
	if f.Backup != "" && f.backup == nil { // a pipe can be read only once
		if f.backup, err = f.openBackup(); err != nil {
			return nil, err
		}
	}
	if f.backup != nil {
		if err := CheckSameCluster(f.backup, dir); err != nil {
			return nil, err
		}
	}

	if p.folder, err = replicadir.Open(dir); err != nil {
		return nil, err
	}
	t, err := timeline.OfFolder(p.folder, f.backup)
	if err != nil {
		p.Close()
		return nil, err
	}
	p.Timelines = []*timeline.Timeline{t}
	return p, nil
}

// openBackup unpacks Options.Backup.
func (f *finder) openBackup() (*timeline.Start, error) {
	dir, err := os.MkdirTemp(f.Scratch, "")
	if err != nil {
		return nil, err
	}
	found, err := Find(f.ctx, f.Backup, Options{Scratch: dir, Stdin: f.Stdin, Progress: f.Progress})
	if err != nil {
		return nil, err
	}
	return timeline.OpenStart(f.Backup, found.Checkpoint)
}

// CheckSameCluster returns an error if a backup is of another cluster than a replica. If either has no identity, only
// the roots in the log can tell.
func CheckSameCluster(backup *timeline.Start, replica string) error {
	contents, err := backup.Contents()
	if err != nil {
		return err
	}
	id := readClusterID(replica)

	// A restored cluster's log continues the backup that it began with.
	isOrigin := id.importedIndex == backup.Index
	if !isOrigin && !equalOrZero(id.identity, link.Identity(contents.Cluster)) {
		return fmt.Errorf("%s is of the cluster %.8s, and %s of another, %.8s", backup.Name, contents.Cluster, replica,
			fsm.ClusterIdentity(id.identity))
	}
	return nil
}
