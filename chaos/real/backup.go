package real

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
)

const (
	// backupTimeout is the timeout for all attempts at one backup. Time.Window replaces it if that is longer, and
	// run.storedStateTimeout is added for a stored state.
	backupTimeout = 4 * time.Second
	// restoredSuffix is appended to the name of a replica's restored folder until that folder replaces the old one.
	restoredSuffix = ".restored"
)

// backups holds the newest backup of a run. mu is held while one is taken or restored.
type backups struct {
	mu sync.Mutex
	// taken is the Returned event of the backup's download. The backup is unpacked in dir, and checkpoint is the path
	// of its checkpoint there. Both are "" before the first backup.
	taken           history.Event
	dir, checkpoint string
}

// backUp downloads a backup from one of the nodes, and verifies it.
func (s *injection) backUp() {
	b := &s.backups
	b.mu.Lock()
	defer b.mu.Unlock()
	ctx, cancel := context.WithTimeout(s.ctx, max(backupTimeout, s.plan.Time.Window)+s.storedStateTimeout())
	defer cancel()
	file, err := os.Create(filepath.Join(s.data, "backup"))
	if err != nil {
		s.recordError(0, err)
		return
	}
	defer os.Remove(file.Name())
	defer file.Close()
	for try := 0; len(s.targets) > 0 && ctx.Err() == nil; try++ {
		if e := s.download(ctx, s.targets[try%len(s.targets)], file); e.Outcome == history.OK {
			s.storeBackup(e, file)
			return
		}
		ctxwait.Sleep(ctx, probeInterval)
	}
}

// download writes a backup from replica m to file, and returns the Returned event. It records the download as a
// linearizable query, so that the checks verify that the backup holds every acknowledged write.
func (s *injection) download(ctx context.Context, m *member, file *os.File) history.Event {
	e := history.Event{Kind: history.Invoked, Class: history.Query, Op: s.ops.Add(1), Node: uint8(m.number),
		Client: uint32(s.plan.Workload.Clients + 1), Text: ":backup"}
	s.record(e)
	e.Kind, e.Class, e.Outcome, e.Text = history.Returned, 0, history.OK, ""
	if err := s.transferBackup(ctx, m, file, &e); err != nil {
		e.Outcome, e.Text = history.Refused, err.Error() // it has changed nothing
	}
	s.record(e)
	return e
}

// transferBackup fills file, and sets e's round, index and root if it is complete.
func (s *injection) transferBackup(ctx context.Context, m *member, file *os.File, e *history.Event) error {
	client, err := s.caller.client(backupTimeout + s.storedStateTimeout())
	if err != nil {
		return err
	}
	defer client.Close()
	from, err := client.Backup(ctx, m.http.Addr, false)
	if err != nil {
		return err
	}
	defer from.Close()
	n, err := io.Copy(io.NewOffsetWriter(file, 0), from)
	if err == nil && n != from.Size {
		err = io.ErrUnexpectedEOF
	}
	if err := errors.Join(err, file.Truncate(n)); err != nil {
		return err
	}
	e.Round, e.Index, e.Root = from.Round, from.Index, from.Root
	return nil
}

// storeBackup unpacks a downloaded backup for the next restore. If that fails, it calls rejectBackup and keeps the
// previous backup.
func (s *injection) storeBackup(taken history.Event, file *os.File) {
	b, dir := &s.backups, filepath.Join(s.data, fmt.Sprintf("backup-%d", taken.Op))
	checkpoint, err := "", os.Mkdir(dir, 0o700)
	if err == nil {
		checkpoint, err = storedstate.Unpack(file, "the backup", dir)
	}
	if err != nil {
		s.rejectBackup(taken, err)
		return
	}
	s.recordError(0, os.RemoveAll(b.dir))
	b.taken, b.dir, b.checkpoint = taken, dir, checkpoint
	s.effects++
}

// rejectBackup records that a backup is unusable, unless the cause is an interrupt, or a host that is out of disk space
// or file descriptors.
func (s *injection) rejectBackup(taken history.Event, err error) {
	for _, outside := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, context.Canceled} {
		if errors.Is(err, outside) {
			s.recordError(0, err)
			return
		}
	}
	s.record(history.Event{Kind: history.BackupRefused, Fault: uint32(s.id), Round: taken.Round, Index: taken.Index,
		Text: err.Error()})
}

// restore replaces the cluster by a new one from the newest backup, with the same name and addresses. The clients keep
// their sessions, and repeat the messages that were in flight.
func (s *injection) restore() {
	b := &s.backups
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.checkpoint == "" {
		s.recordError(0, errors.New("there is no backup to restore"))
		return
	}
	if err := s.importAll(s.ctx, b.checkpoint, restoredSuffix); err != nil {
		s.rejectBackup(b.taken, err)
		for _, m := range s.members {
			s.recordError(m.number, os.RemoveAll(m.dir+restoredSuffix))
		}
		return
	}
	s.rejoins.stop()
	for _, m := range s.members {
		m.holdDown(s.id, false)
	}
	s.callMu.Lock()
	defer s.callMu.Unlock()
	for _, m := range s.members {
		s.recordError(m.number, m.useRestoredDir())
	}
	s.record(history.Event{Kind: history.RolledBack, Fault: uint32(s.id), Op: b.taken.Op, Round: b.taken.Round,
		Index: b.taken.Index, Root: b.taken.Root})
	s.newestAcked.Store(b.taken.Round)
	if s.inspector != nil {
		s.inspector.RolledBack()
	}
	s.effects++
	for _, m := range s.members {
		s.recordError(m.number, m.release())
	}
	ctx, cancel := context.WithTimeout(s.ctx, readyTimeout+s.storedStateTimeout())
	defer cancel()
	// If the restored cluster never runs, the liveness check reports it.
	for !s.runningAfter(b.taken.Round) && ctxwait.Sleep(ctx, transferPoll) {
	}
}

func (m *member) useRestoredDir() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.absent.Store(false)
	return errors.Join(m.reapLocked(), m.erase(), os.Rename(m.dir+restoredSuffix, m.dir))
}

// runningAfter reports whether the cluster has a leader, and every replica that no fault keeps stopped can vote and has
// applied a round after the given one.
func (r *run) runningAfter(round uint64) bool {
	v := r.tracker.view()
	return v.leader != 0 && !slices.ContainsFunc(r.members, func(m *member) bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.down == 0 && (v.nodes[m.number-1].round <= round || !replay.CanVote(m.dir))
	})
}
