package storedstate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/moment"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Options configure Find and Open.
type Options struct {
	// Scratch is an existing folder for a backup's contents, or for the result of applying a log. The caller removes it.
	Scratch string
	// To is the last round or time to include, or zero for all. It is an error if the source cannot provide it.
	To moment.Moment
	// Backup names a backup from which a stopped replica's log continues, or is "".
	Backup string
	// Skims allows to leave those rounds of an archive unread that the state does not need. Their corruption is not noted.
	Skims bool
	// Stdin is read for the source "-". If it is nil, /dev/stdin is opened.
	Stdin io.Reader
	// Progress receives a line such as "reading monday.backup: 12 of 400 MiB", a few times a second. It may be nil.
	Progress func(step string)
}

// Found describes the state that Find has chosen.
type Found struct {
	// Checkpoint is the folder of a checkpoint with that state: one of the source's own, or a new one below
	// Options.Scratch. Its pages may not have been verified.
	Checkpoint string
	// From is the backup or checkpoint that the state begins with, or the replica's folder if its log is complete.
	From string
	// LogRounds is the number of rounds that were applied from a log, after From.
	LogRounds uint64
	// Differs is the first round applied from the log whose root differs from the one that the cluster recorded, or 0
	// if there is none.
	Differs uint64
	// Notes name the parts of the source that were skipped or could not be read. Show them to the user.
	Notes []string
	// Corrupt reports that some of the parts named in Notes are corrupt, unreadable or lost.
	Corrupt bool
	// Omits says why the state may lack acknowledged writes. It is zero if the state is that of Options.To.
	Omits Omissions
	// Position is set for an archive, and for a log with Options.To or Options.Backup.
	Position *Position
	// EndsEarly reports that the state is the end of a replica's log, and that Options.To is a later time.
	EndsEarly bool
	// Archived is the time up to which an archive has all acknowledged calls, whatever Options.To is. It is zero for
	// other sources.
	Archived time.Time

	voters   int    // as an archive has recorded them, or 0
	unpacked bool   // the source was a backup, whose pages are verified
	replica  string // the folder whose log was read, or ""
}

// Omissions are the reasons why a state may lack acknowledged writes. Found.Notes has the details.
type Omissions struct {
	// InUse is set if the log of a running replica was not read.
	InUse bool
	// Unread is set if another part of the source may have newer writes that can still be read.
	Unread bool
	// Lost is set if writes are lost with corrupt or missing files.
	Lost bool
}

// finder holds the state of one search.
type finder struct {
	Options
	Found
	ctx context.Context

	candidates []candidate
	// running holds the folders of running replicas.
	running []string
	// damaged holds the folders whose logs are lost, or cannot be used to their end.
	damaged map[string]bool
	// unusable holds the errors of the checkpoints that cannot be opened.
	unusable []error
	// backup is Options.Backup once it is unpacked.
	backup *timeline.Start
}

func newFinder(ctx context.Context, o Options) *finder {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	return &finder{Options: o, ctx: ctx, damaged: map[string]bool{}}
}

// rewinds reports whether the caller asks for more than the newest state.
func (o *Options) rewinds() bool { return !o.To.IsZero() || o.Backup != "" }

// needsLog reports whether no checkpoint or backup alone can meet the request.
func (o *Options) needsLog() bool { return o.To.IsTime() || o.Backup != "" }

// Find returns the newest state in source: a backup file, an archive, a checkpoint, a folder of checkpoints, or the
// folder of a replica or of a cluster. A backup may come from a pipe, and "-" is standard input. The state of a stopped
// replica includes all rounds in its log, even those that may not have been committed. Found.Notes is set also after an
// error.
//
// Canceling ctx interrupts the reading of a backup file. A replay ends between two rounds.
func Find(ctx context.Context, source string, o Options) (Found, error) {
	f := newFinder(ctx, o)
	err := f.read(source)
	if err == nil && o.To.Round > 0 {
		err = f.checkRound(source)
	}
	if !o.To.IsZero() && !f.EndsEarly {
		f.Omits = Omissions{}
	}
	return f.Found, err
}

func (f *finder) read(source string) error {
	if source == "-" && f.Stdin != nil {
		f.From = source
		return f.unpack(f.Stdin, "standard input", 0)
	}
	source = pathOf(source)
	info, err := os.Stat(source)
	switch {
	case err != nil:
		return err
	case info.IsDir() && archive.Is(source):
		return f.readArchive(source)
	case info.IsDir():
		return f.readFolder(source)
	case !info.Mode().IsRegular() && info.Mode()&os.ModeNamedPipe == 0:
		return fmt.Errorf("%s is neither a backup file nor a folder", source)
	}
	file, err := os.Open(source)
	if err != nil {
		return err
	}
	defer file.Close()
	f.From = source
	return f.unpack(file, source, info.Size())
}

// pathOf returns the path of standard input for "-", and any other source unchanged.
func pathOf(source string) string {
	if source == "-" {
		return "/dev/stdin"
	}
	return source
}

func (f *finder) unpack(backup io.Reader, name string, size int64) (err error) {
	if f.needsLog() {
		return f.errNoLog(name)
	}
	f.unpacked = true
	f.Checkpoint, err = Unpack(&progressReader{Reader: backup, finder: f, name: name, size: size}, name, f.Scratch)
	if err != nil {
		return cmp.Or(f.ctx.Err(), err)
	}
	return nil
}

// checkRound returns an error unless the chosen state is that of round Options.To.
func (f *finder) checkRound(source string) error {
	m, err := replicadir.ReadManifest(f.Checkpoint)
	switch {
	case err != nil || m.Round == f.To.Round:
		return err
	case len(f.running) > 0:
		return f.errNoLog(source)
	}
	return fmt.Errorf("%s holds only round %d: another round needs the directory of a stopped replica or an archive",
		source, m.Round)
}

func (s *Found) note(format string, args ...any) {
	s.Notes = append(s.Notes, fmt.Sprintf(format, args...))
}

// noteCorrupt is like note, for a part of the source that is corrupt, unreadable or lost.
func (s *Found) noteCorrupt(format string, args ...any) {
	s.note(format, args...)
	s.Corrupt = true
}

// IsCorrupt reports whether an error of this package means that the source is corrupt or truncated, or does not replay
// to its own roots. Other errors mean that it is missing, of a newer version, or could not be read or copied.
func IsCorrupt(err error) bool {
	return snapshot.IsDamage(err) || errors.As(err, new(*corruptError)) || errors.As(err, new(*logstore.DamageError)) ||
		errors.Is(err, archive.ErrCorrupt) || errors.As(err, new(*timeline.MismatchError))
}
