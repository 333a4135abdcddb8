package drill

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// victim returns a follower other than the archive, the replica that keeps its whole log.
func (r *harness) victim() (int, error) {
	leader, err := r.leader()
	for i := len(r.members()) - 1; i > archive; i-- {
		if i != leader {
			return i, err
		}
	}
	return 0, errors.Join(err, errors.New("no replica to choose"))
}

func restartOne(r *harness) error {
	v, err := r.victim()
	if err != nil {
		return err
	}
	if err := r.end(syscall.SIGTERM, v); err != nil {
		return err
	}
	r.destroyed("no data: follower %s was stopped, and the cluster went on without it", r.nameList(v))
	if err := r.work(2 * checkpointEvery); err != nil {
		return err
	}
	r.beginRepair(func() string { return r.nameList(v) + " restarted from its own disk and " + r.caughtUp(v) })
	return r.start(v)
}

// wipe kills the last n replicas, deletes their data, and restarts them. It first moves leadership away from the
// archive, the replica that keeps its whole log, which would send them log entries instead of a checkpoint.
func wipe(r *harness, n int) error {
	victims := r.all()[len(r.members())-n:]
	if _, err := r.leaderElsewhere(append([]int{archive}, victims...)...); err != nil {
		return err
	}
	if err := r.end(syscall.SIGKILL, victims...); err != nil {
		return err
	}
	for _, v := range victims {
		if err := os.RemoveAll(r.dir(v)); err != nil {
			return err
		}
	}
	r.destroyed("all data of %s, after a SIGKILL", r.nameList(victims...))
	if err := r.work(2 * checkpointEvery); err != nil {
		return err
	}
	r.beginRepair(func() string {
		var each []string
		for _, v := range victims {
			each = append(each, r.nameList(v)+" restarted with an empty disk and "+r.caughtUp(v))
		}
		return strings.Join(each, "; ")
	})
	if err := r.start(victims...); err != nil {
		return err
	}
	for _, v := range victims {
		if err := r.wait(r.members()[v].ID+" has a state again", func() bool { s, ok := r.status(v); return ok && s.Round > 0 }); err != nil {
			return err
		}
		if sent := r.sentTo(v); sent.pages > 0 {
			r.fact("%s was sent %s", r.members()[v].ID, sent)
		}
	}
	return nil
}

func corruptCheckpoint(r *harness, ofLeader bool) error {
	v, err := r.victim()
	if ofLeader && err == nil { // the archive must not need anything from others
		v, err = r.leaderElsewhere(archive)
	}
	if err != nil {
		return err
	}
	if err := r.end(syscall.SIGKILL, v); err != nil {
		return err
	}
	name, err := r.corruptNewest(v)
	if err != nil {
		return err
	}
	role := "follower"
	if ofLeader {
		role = "leader"
	}
	r.destroyed("one bit of the newest checkpoint of %s %s, after a SIGKILL", role, r.nameList(v))
	if err := r.work(2 * checkpointEvery); err != nil {
		return err
	}
	r.beginRepair(func() string {
		return r.nameList(v) + " restarted, quarantined the corrupt checkpoint and " + r.caughtUp(v)
	})
	if err := r.start(v); err != nil {
		return err
	}
	quarantined := filepath.Join(r.dir(v, layout.CheckpointsDir), layout.QuarantinePrefix+name)
	if err := r.wait(quarantined+" was quarantined",
		func() bool { _, err := os.Stat(quarantined); return err == nil }); err != nil {
		return err
	}
	r.fact("%s quarantined %s", r.members()[v].ID, name)
	return nil
}

// corruptNewest corrupts a replica's newest checkpoint and returns its name.
func (r *harness) corruptNewest(v int) (string, error) {
	paths, err := replay.ListCheckpoints(r.dir(v, layout.CheckpointsDir))
	if err != nil || len(paths) == 0 {
		return "", errors.Join(err, undecided("%s has no checkpoint to corrupt", r.members()[v].ID))
	}
	newest := paths[len(paths)-1]
	what, err := corruptLargest(newest)
	r.step("%s", what)
	return filepath.Base(newest), err
}

// corruptLargest flips a bit in the middle of a checkpoint's largest file, and describes the location.
func corruptLargest(dir string) (what string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	largest, size := "", int64(0)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Size() > size {
			largest, size = filepath.Join(dir, e.Name()), info.Size()
		}
	}
	return fmt.Sprintf("flipped a bit at offset %d of %s", size/2, largest), flipInCopy(largest, size/2)
}

// flipInCopy replaces a file by a copy with one bit flipped. Other checkpoints may share the old file by hard link.
func flipInCopy(path string, offset int64) (err error) {
	old, err := os.Open(path)
	if err != nil {
		return err
	}
	defer old.Close()
	if err := os.Remove(path); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o444)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if _, err := io.Copy(file, old); err != nil {
		return err
	}
	var b [1]byte
	if _, err := old.ReadAt(b[:], offset); err != nil {
		return err
	}
	_, err = file.WriteAt([]byte{b[0] ^ 0x40}, offset)
	return err
}

// rollback stops all replicas, removes the newest checkpoint of each, and checks that they agree again after replaying
// their logs.
func rollback(r *harness) error {
	if err := r.end(syscall.SIGTERM, r.all()...); err != nil {
		return err
	}
	for _, i := range r.all() {
		paths, err := replay.ListCheckpoints(r.dir(i, layout.CheckpointsDir))
		if err != nil || len(paths) < 2 {
			return errors.Join(err, undecided("%s has %s, this drill needs two", r.nameList(i),
				plural.Of(len(paths), "checkpoint")))
		}
		if err := removeSameEntry(paths[len(paths)-1]); err != nil {
			return err
		}
		r.fact("%s went back to %s", r.members()[i].ID, filepath.Base(paths[len(paths)-2]))
	}
	r.destroyed("the newest checkpoint of each of the %d replicas, while all were stopped", len(r.members()))
	r.beginRepair(func() string { return "the replicas restarted from older checkpoints and replayed their logs" })
	if err := r.start(r.all()...); err != nil {
		return err
	}
	return r.agree() // which waits for all rounds that were there before, and compares their roots
}

// removeSameEntry removes the checkpoint at path, and all other checkpoints taken at the same log index, such as merged
// copies of it.
func removeSameEntry(path string) error {
	prefix := path[:strings.LastIndexByte(path, '-')+1]
	same := fsutil.Glob(filepath.Dir(prefix), filepath.Base(prefix)+"*")
	var err error
	for _, p := range same {
		err = errors.Join(err, os.RemoveAll(p))
	}
	if len(same) == 0 {
		err = errors.Join(err, fmt.Errorf("%s is gone", path))
	}
	return err
}
