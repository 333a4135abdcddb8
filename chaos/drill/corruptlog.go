package drill

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/logstore"
)

// logCorruptions lists the ways to corrupt a stopped replica's log.
var logCorruptions = []struct {
	what    string
	corrupt func(path string) error
}{
	{"its beginning overwritten with garbage", overwriteLog},
	{"its second half cut off", halveLog},
	{"a bit flipped in its newest round", flipNewestRound},
}

// corruptLog corrupts a follower's log in each way in turn. Unaided, the replica must detect the corruption at start,
// quarantine its log, and receive the state from the others.
func corruptLog(r *harness) error {
	var done []string
	for _, d := range logCorruptions {
		// A replica that just installed a checkpoint has no log entries to corrupt.
		if err := r.work(2); err != nil {
			return err
		}
		if err := r.agree(); err != nil {
			return err
		}
		v, err := r.victim()
		if err != nil {
			return err
		}
		if err := r.end(syscall.SIGKILL, v); err != nil {
			return err
		}
		if err := d.corrupt(r.dir(v, layout.LogFile)); err != nil {
			return err
		}
		done = append(done, d.what)
		r.destroyed("a follower's Raft log, %s: %s", plural.Of(len(done), "time"), strings.Join(done, "; "))
		r.result.Recovered = "" // it described the previous corruption
		if err := r.work(2 * checkpointEvery); err != nil {
			return err
		}
		r.beginRepair(func() string {
			return "each time, the follower restarted, quarantined its log and rejoined the cluster"
		})
		if err := r.start(v); err != nil {
			return err
		}
		var s node.StatusReport
		if err := r.wait(r.members()[v].ID+" has a state again", func() bool {
			var ok bool
			s, ok = r.status(v)
			return r.died() != nil || ok && s.State == node.StateRunning && s.Round > 0
		}); err != nil {
			return err
		}
		if err := r.died(); err != nil {
			return err
		}
		if s.SetAside == "" {
			return violation("%s keeps running with a log that has %s", s.Node, d.what)
		}
		r.fact("%s quarantined the log with %s", s.Node, d.what)
		if err := r.agree(); err != nil {
			return err
		}
	}
	return nil
}

func overwriteLog(path string) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(bytes.Repeat([]byte("not what was written "), 3000), 0)
	return errors.Join(err, file.Close())
}

// halveLog truncates the log file to half of its used length. Preallocated zeros at its end do not count.
func halveLog(path string) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.Truncate(path, int64(len(bytes.TrimRight(content, "\x00"))/2))
}

// flipNewestRound rewrites the newest round's entry with one data bit flipped, leaving the file's structure valid.
func flipNewestRound(path string) error {
	log, err := logstore.Open(path, logstore.WAL)
	if err != nil {
		return err
	}
	err = flipNewest(log)
	return errors.Join(err, log.Close())
}

func flipNewest(log raft.LogStore) error {
	last, err := log.LastIndex()
	if err != nil {
		return err
	}
	for index := last; index > 0; index-- {
		var entry raft.Log
		if err := log.GetLog(index, &entry); err != nil {
			return fmt.Errorf("read log entry %d: %w", index, err)
		}
		if entry.Type == raft.LogCommand && len(entry.Data) > 0 {
			entry.Data[len(entry.Data)/2] ^= 1
			return log.StoreLog(&entry)
		}
	}
	return errors.New("the log has no round to corrupt")
}
