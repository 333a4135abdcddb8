package drill

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// kills is the number of times that a drill kills a replica.
const kills = 4

// killAt sends messages until the predicate holds for the file names in replica v's checkpoint folder, and kills v
// after a random delay of up to 3 ms. hit reports whether the predicate still holds after the kill.
func (r *harness) killAt(v int, what string, appears func(names []string) bool) (hit bool, err error) {
	worked := make(chan error, 1)
	stop := make(chan struct{})
	go func() {
		for {
			select {
			case <-stop:
				worked <- nil
				return
			default:
			}
			if err := r.work(8); err != nil {
				worked <- err
				return
			}
		}
	}()
	err = r.poll(what, func() bool { return appears(names(r.dir(v, layout.CheckpointsDir))) })
	if err == nil {
		spin(time.Duration(3*r.generate(1)[0]) * time.Microsecond)
		err = r.processes[v].End(syscall.SIGKILL)
		r.processes[v] = nil
	}
	close(stop)
	return appears(names(r.dir(v, layout.CheckpointsDir))), errors.Join(err, <-worked)
}

// poll is like wait, but checks the condition about every 50 µs, more often than a timer allows. It is for conditions
// that may hold for less than a millisecond.
func (r *harness) poll(what string, holds func() bool) error {
	for deadline := time.Now().Add(r.timeout); !holds(); {
		if r.ctx.Err() != nil || time.Now().After(deadline) {
			return undecided("timed out after %v waiting for: %s", r.timeout, what)
		}
		_ = syscall.Nanosleep(&syscall.Timespec{Nsec: 50_000}, nil) // an interrupted sleep is only shorter
	}
	return nil
}

// spin busy-waits for d, which may be shorter than a timer's resolution.
func spin(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
	}
}

func names(dir string) []string {
	entries, _ := os.ReadDir(dir) // a missing directory counts as empty
	var out []string
	for _, e := range entries {
		out = append(out, e.Name())
	}
	return out
}

// killRepeatedly kills and restarts one follower several times. Each kill comes when the predicate holds for the file
// names in the follower's checkpoint folder. The drill is undecided if no kill leaves such files behind. The string
// describes those files in the report.
func (r *harness) killRepeatedly(what string, appears func([]string) bool) error {
	v, err := r.victim()
	if err != nil {
		return err
	}
	hits := 0
	for i := range kills {
		hit, err := r.killAt(v, what, appears)
		if err != nil {
			return err
		}
		if hit {
			hits++
		}
		r.destroyed("the process of follower %s, by %s; %d left %s on its disk", r.nameList(v),
			plural.Of(i+1, "SIGKILL"), hits, what)
		r.beginRepair(func() string { return r.nameList(v) + " restarted from its own disk and " + r.caughtUp(v) })
		if err := r.start(v); err != nil {
			return err
		}
		if err := r.wait("the replica answers again", func() bool { _, ok := r.status(v); return ok }); err != nil {
			return err
		}
	}
	if hits == 0 {
		return undecided("no kill hit %s", what)
	}
	return nil
}

func killInCheckpoint(r *harness) error {
	return r.killRepeatedly("an unfinished checkpoint", func(n []string) bool { return unfinished(n, false) })
}

func killInMerge(r *harness) error {
	return r.killRepeatedly("an unfinished merge", func(n []string) bool { return unfinished(n, true) })
}

// unfinished reports whether names includes the temporary directory of a checkpoint being written or, if merge is set,
// of a merge.
func unfinished(names []string, merge bool) bool {
	for _, n := range names {
		rest, temporary := strings.CutPrefix(n, layout.TempPrefix)
		if c, ok := layout.ParseCheckpoint(rest); temporary && ok && merge == (c.Sequence > 0) {
			return true
		}
	}
	return false
}
