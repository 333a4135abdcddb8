package drill

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
)

// rewriteCheckpoint writes the running leader's page files again with their own bytes, as a copy over its folder does.
// That undoes the writes to its mapped memories, so it must stop before it builds on them.
func rewriteCheckpoint(r *harness) error {
	v, err := r.mappingLeader()
	if err != nil {
		return err
	}

	// The pause hides the half-written files, which would be easy to notice.
	p := r.processes[v]
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	err = rewritePageFiles(r.dir(v, layout.CheckpointsDir), filepath.Join(r.folder.Path, "copy"))
	if err := errors.Join(err, p.Signal(syscall.SIGCONT)); err != nil {
		return err
	}
	r.destroyed("the newest writes in the memory of leader %s, by copying its page files over themselves",
		r.nameList(v))

	var s node.StatusReport
	if err := r.waitWorking(r.nameList(v)+" has stopped", func() bool {
		s, _ = r.status(v)
		return s.State == node.StateFailed || r.died() != nil || diverged(r.statuses()) != nil
	}); err != nil {
		return err
	}
	if s.State != node.StateFailed {
		return r.agree() // it reports the death or the divergence
	}
	if !strings.Contains(s.Reason, "overwritten") {
		return violation("%s has failed for another reason: %s", s.Node, s.Reason)
	}
	r.fact("%s noticed the copy and stopped", s.Node)

	if err := r.work(checkpointEvery); err != nil {
		return err
	}
	if err := r.end(syscall.SIGTERM, v); err != nil {
		return err
	}
	r.beginRepair(func() string { return r.nameList(v) + " stopped, was restarted and " + r.caughtUp(v) })
	return r.start(v)
}

// mappingLeader returns a leader that maps its checkpoint and has written to its memories since. It is not the archive.
func (r *harness) mappingLeader() (int, error) {
	// A restart maps the checkpoint, whatever the state's size.
	if err := r.end(syscall.SIGTERM, r.all()...); err != nil {
		return 0, err
	}
	if err := r.start(r.all()...); err != nil {
		return 0, err
	}

	v, err := r.leaderElsewhere(archive)
	if err != nil {
		return 0, err
	}
	if err := r.work(checkpointEvery / 2); err != nil {
		return 0, err
	}
	return v, r.agree()
}

// rewritePageFiles truncates the page files of all checkpoints in dir, and fills them again from a copy at scratch.
func rewritePageFiles(dir, scratch string) error {
	defer os.Remove(scratch)
	var done []fs.FileInfo // checkpoints share files by hard link
	for _, path := range fsutil.Glob(dir, layout.CheckpointPrefix+"*", "*.pages") {
		info, err := os.Stat(path)
		isSame := func(other fs.FileInfo) bool { return os.SameFile(info, other) }
		if err == nil && slices.ContainsFunc(done, isSame) {
			continue
		}

		if err == nil {
			err = os.Chmod(path, 0o644)
		}
		if err == nil {
			err = fsutil.CopyFile(path, scratch)
		}
		if err == nil {
			err = fsutil.CopyFile(scratch, path)
		}
		if err == nil {
			done = append(done, info)
		} else if !errors.Is(err, fs.ErrNotExist) { // the replica may still have been removing an old checkpoint
			return err
		}
	}
	return nil
}
