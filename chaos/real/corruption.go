package real

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// corrupt injects a corruption of checkpoints or logs: it kills each replica, corrupts a file and restarts the replica.
// A plan that allows neither loss nor stalls assumes that the other replicas have caught up since the previous faults.
// For such a plan, corrupt waits up to Time.Window for them to catch up, and skips the replica if they do not.
func (s *injection) corrupt() {
	for _, m := range s.targets {
		done, ok := s.lockWhenSafe(s.plan.Time.Window, func(v view) bool {
			return s.plan.Allow != (plan.Allow{}) || s.canLoseData(v, m, false)
		})
		if !ok {
			continue
		}
		if s.fault.Kind == plan.CorruptLog {
			m.allowRestart()
		}
		m.holdDown(s.id, false)
		e := history.Event{Kind: history.Damaged, Node: uint8(m.number), Fault: uint32(s.id)}
		path := filepath.Join(m.dir, layout.LogFile)
		random := m.random(s.id)
		if s.fault.Kind == plan.CorruptCkpt {
			path, e.Index = newestPages(m.dir)
			path = fileForPart(s.fault.Part, path, random)
		}
		if path != "" {
			what, err := corruptDetectably(path, s.fault, random)
			if err == nil {
				s.effects++
				err = m.recordCorruption(s.fault.Kind, path)
				rel, _ := filepath.Rel(m.dir, path) // both are absolute
				e.Text = fmt.Sprintf("%s: %s", rel, what)
				s.record(e)
			}
			s.recordError(m.number, err)
		}
		done()
		s.recordError(m.number, m.release())
	}
}

// newestPages finds the largest file of the newest checkpoint, and the checkpoint's index.
func newestPages(dir string) (path string, index uint64) {
	all, err := replay.ListCheckpoints(filepath.Join(dir, layout.CheckpointsDir))
	if err != nil || len(all) == 0 {
		return "", 0
	}
	newest := all[len(all)-1]
	manifest, err := replicadir.ReadManifest(newest)
	if err != nil { // already corrupt
		return "", 0
	}
	largest := int64(-1)
	files, _ := os.ReadDir(newest)
	for _, f := range files {
		if info, err := f.Info(); err == nil && info.Mode().IsRegular() && info.Size() > largest {
			path, largest = filepath.Join(newest, f.Name()), info.Size()
		}
	}
	return path, manifest.Index
}

// corruptDetectably is like corruptFile, but tries again if a checkpoint would then claim a plausible newer version.
// Such a checkpoint looks like the work of a newer release, so a replica that has no other would rightly refuse to
// start.
func corruptDetectably(path string, f *plan.Fault, r *rand.Rand) (string, error) {
	before, err := os.ReadFile(path)
	for tries := 0; err == nil; tries++ {
		what, failed := corruptFile(path, f, r)
		if failed != nil || f.Kind != plan.CorruptCkpt || tries == corruptTries ||
			!claimsNewerVersion(filepath.Dir(path)) {
			return what, failed
		}
		err = replaceFile(path, before)
	}
	return "", err
}

// corruptTries bounds the attempts of corruptDetectably.
const corruptTries = 8

func claimsNewerVersion(checkpoint string) bool {
	_, tableErr := fsm.TableVersion(checkpoint)
	other, found := errors.AsType[*snapshot.VersionError](cmp.Or(snapshot.CheckVersions(checkpoint), tableErr))
	return found && other.Plausible()
}

// blockBytes is the size of the blocks that are zeroed, swapped and made stale.
const blockBytes = 4096

var errFileTooSmall = errors.New("the file is too small for this kind of corruption")

// corruptFile corrupts a file and describes the change. It replaces the file, so hard links from other checkpoints stay
// intact.
func corruptFile(path string, f *plan.Fault, r *rand.Rand) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	if len(data) == 0 {
		return "", errFileTooSmall
	}
	from, to := rangeForPart(f.Part, data, r)
	block := func() []byte {
		at := from + r.IntN((to-from+blockBytes-1)/blockBytes)*blockBytes
		return data[at:min(at+blockBytes, to)]
	}
	what, before, mode := "", bytes.Clone(data), f.Variant()
	switch mode {
	case plan.Truncate:
		at := from + r.IntN(to-from)
		what, data = fmt.Sprintf("cut off at byte %d of %d", at, len(data)), data[:at]
	case plan.Zero:
		clear(block())
		what = "a block is zeros"
	case plan.Extend:
		data, what = append(data, byte(r.IntN(256))), "one more byte"
	case plan.Swap, plan.Stale:
		if to-from < 2*blockBytes {
			return "", errFileTooSmall
		}
		a, b := block(), block()
		n := min(len(a), len(b))
		old := append([]byte(nil), a[:n]...)
		copy(a, b[:n])
		if what = "a block has the bytes of another one"; mode == plan.Swap {
			copy(b, old)
			what = "two blocks have changed places"
		}
	default:
		at := from + r.IntN(to-from)
		data[at] ^= 1 << r.IntN(8)
		what = fmt.Sprintf("a flipped bit in byte %d of %d", at, len(data))
	}
	if bytes.Equal(data, before) {
		data[from] ^= 1
		what = fmt.Sprintf("a flipped bit in byte %d of %d", from, len(data))
	}
	return what, replaceFile(path, data)
}

// replaceFile writes a file in place of another one, with its own inode.
func replaceFile(path string, data []byte) error {
	temporary := path + ".damaged"
	if err := os.WriteFile(temporary, data, 0o644); err != nil {
		return err
	}
	return os.Rename(temporary, path)
}

// wipe stops each of the fault's replicas, deletes its data, and restarts it when the fault ends. In careful mode it
// first waits until the cluster can do without that data.
func (s *injection) wipe() {
	for _, m := range s.targets {
		done, ok := s.lockWhenSafe(time.Until(s.wallTime(s.fault.End())), func(v view) bool {
			return s.fault.Variant() == plan.Abrupt || s.canLoseData(v, m, true)
		})
		if !ok {
			continue
		}
		m.holdDown(s.id, false)
		defer func() { s.recordError(m.number, m.release()) }()
		if _, err := os.Stat(m.dir); err != nil { // another fault has wiped it already
			done()
			continue
		}
		err := m.remove(m.wipedPaths(s.fault.Variant())...)
		if done(); err != nil {
			s.recordError(m.number, err)
			continue
		}
		s.effects++
		defer s.markRecovery(m, s.tracker.view().newest)
	}
	s.awaitEnd()
}

// deleteLog stops each of the fault's replicas, deletes its log file, and restarts it when the fault ends. It first
// waits until every other replica could vote after a restart; they need not be running.
func (s *injection) deleteLog() {
	for _, m := range s.targets {
		done, ok := s.lockWhenSafe(time.Until(s.wallTime(s.fault.End())), func(v view) bool { return s.othersCanVote(v, m) })
		if !ok {
			continue
		}
		m.holdDown(s.id, false)
		defer func() { s.recordError(m.number, m.release()) }()
		if os.Remove(filepath.Join(m.dir, replay.LogFile)) == nil { // else another fault has removed it
			s.countEffect()
			m.corruptLog.Store(false)
			s.record(history.Event{Kind: history.Damaged, Node: uint8(m.number), Fault: uint32(s.id),
				Text: replay.LogFile + " is deleted"})
		}
		done()
	}
	s.awaitEnd()
}

// erase deletes the folder of a replica that is down.
func (m *member) erase() error { return m.remove(m.dir) }

// wipedPaths returns the paths that a wipe of the given mode deletes.
func (m *member) wipedPaths(mode plan.Mode) []string {
	if mode == plan.Stores {
		return []string{filepath.Join(m.dir, layout.LogFile), filepath.Join(m.dir, layout.CheckpointsDir)}
	}
	return []string{m.dir}
}

// remove deletes paths that hold the log and the checkpoints of a replica that is down.
func (m *member) remove(paths ...string) (err error) {
	m.corruptLog.Store(false)
	m.corruptCheckpoint.Store(false)
	m.corruptPage.Store(false)
	for _, path := range paths {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}

// canLoseData reports whether the cluster can afford to lose m's data: every other replica must be up, have applied the
// newest round and be able to vote. If led is set, one of them must also be the leader.
func (r *run) canLoseData(v view, m *member, led bool) bool {
	return v.othersCaughtUp(m.number) && (!led || v.leader != 0 && v.leader != m.number) && r.othersCanVote(v, m)
}

// othersCanVote reports whether all replicas but m can vote, and will still be able to after a restart.
func (r *run) othersCanVote(v view, m *member) bool {
	return !slices.ContainsFunc(r.members, func(o *member) bool { return o != m && (o.absent.Load() || !o.keepsVote(v)) })
}

// keepsVote reports whether the replica would still be able to vote after a restart. That is not certain while it has a
// corrupt checkpoint, which may be its only one.
func (m *member) keepsVote(v view) bool {
	n := v.nodes[m.number-1]
	return n.corrupt == 0 && !n.filesChanged && replay.CanVote(m.dir)
}

// othersCaughtUp reports whether every replica other than the one with the given number is up and has applied the
// newest round.
func (v *view) othersCaughtUp(number int) bool {
	for i, n := range v.nodes {
		if i != number-1 && (!n.up || n.round < v.newest) {
			return false
		}
	}
	return true
}

// markRecovery starts a goroutine that records history.MarkWiped once the wiped replica m has caught up to round
// newest.
func (s *injection) markRecovery(m *member, newest uint64) {
	s.readers.Go(func() {
		if s.tracker.wait(s.plan.Time.Run+s.plan.Time.Quiet, s.violated, func(v view) bool {
			return v.nodes[m.number-1].up && v.nodes[m.number-1].round >= newest || s.isFinished()
		}) {
			s.mark(history.MarkWiped, m.number)
		}
	})
}

func (r *run) isFinished() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.finished
}
