package drill

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/node"
)

// sent sums up the checkpoint transfers to one replica: their number (attempts) and their bytes on the network
// (carried). The other fields describe the attempt that reused the most data: the pages that it sent, and the pages
// that the receiver already had (known).
type sent struct {
	attempts              int
	pages, known, carried uint64
}

// String summarizes the transfer for the report of a drill.
func (s sent) String() string {
	text := fmt.Sprintf("%d KiB in %s", s.carried>>10, plural.Of(s.attempts, "transfer"))
	if s.known > 0 {
		text += fmt.Sprintf(", one of which reused %s that had arrived before", plural.Of(s.known, "page"))
	}
	return text
}

// sentTo returns the total that the other replicas report having sent to one replica.
func (r *harness) sentTo(v int) (total sent) {
	for _, s := range r.statuses() {
		for _, t := range s.Transfers {
			if t.Direction == "sending" && t.Peer == r.members()[v].ID {
				total.attempts++
				total.carried += t.Carried
				if t.Known >= total.known {
					total.pages, total.known = t.Pages, t.Known
				}
			}
		}
	}
	return total
}

// installPoint is a stage of a checkpoint transfer at which a drill kills a replica.
type installPoint struct {
	name string
	// reached reports whether the replica is at this stage. whole is the size of the state in bytes.
	reached func(h installing, whole int64) bool
}

// installing is the progress of an incoming checkpoint, as visible in the replica's folder.
type installing struct {
	bytes     int64 // size of the files of unfinished transfers
	assembled bool  // the checkpoint is being assembled
	installed bool  // a complete checkpoint exists
}

// installPoints returns the stages of a checkpoint transfer at which a replica is killed, in the order in which they
// occur.
func installPoints() (points []installPoint) {
	for _, percent := range []int64{1, 25, 50, 75, 100} {
		points = append(points, installPoint{fmt.Sprintf("%d %% received", percent),
			func(h installing, whole int64) bool { return h.bytes >= percent*whole/100 }})
	}
	return append(points, installPoint{"being assembled", func(h installing, _ int64) bool { return h.assembled }},
		installPoint{"just published", func(h installing, _ int64) bool { return h.installed }})
}

// killInInstall wipes a replica, then kills it repeatedly while it receives a checkpoint, and once after it publishes
// it. Received data survives a kill, so the next attempt resumes. The replica that keeps its whole log (the archive)
// must not be leader, because it would send log entries instead of a checkpoint.
func killInInstall(r *harness) error {
	v := len(r.members()) - 1
	leader, err := r.leaderElsewhere(archive, v)
	if err != nil {
		return err
	}
	if err := errors.Join(r.end(syscall.SIGKILL, v), os.RemoveAll(r.dir(v))); err != nil {
		return err
	}
	r.destroyed("all data of %s, after a SIGKILL", r.nameList(v))
	if err := r.work(2 * checkpointEvery); err != nil {
		return err
	}
	s, ok := r.status(leader)
	if !ok || s.Checkpoints.Bytes == 0 {
		return undecided("%s has no checkpoint to send", r.members()[leader].ID)
	}
	hits := 0
	for _, p := range installPoints() {
		if err := r.start(v); err != nil {
			return err
		}
		hit, err := r.killInstallingAt(v, v, p, s.Checkpoints.Bytes)
		if err != nil {
			return err
		}
		if hit {
			hits++
		}
	}
	r.destroyed("all data of %s, and then its process, by %d SIGKILLs; %d interrupted the transfer of a checkpoint",
		r.nameList(v), len(installPoints()), hits)
	r.beginRepair(func() string { return r.nameList(v) + " restarted after each kill, and the transfer was resumed" })
	if err := r.start(v); err != nil {
		return err
	}
	return r.sentOn(v, s.Checkpoints.Bytes)
}

// killSender runs killSenderOf. If that is undecided, usually because the transfer finished too quickly, it doubles the
// state and tries again.
func killSender(r *harness) error {
	const tries = 3
	from, mib := r.sizeMiB(), 16 // a smaller state arrives before the leader dies
	for try := 1; ; try++ {
		if err := r.grow(from, mib); err != nil {
			return err
		}
		err := killSenderOf(r)
		var end *outcomeError
		if !errors.As(err, &end) || end.verdict != verdict.Undecided || try == tries {
			return err
		}
		r.step("again with more to send: %v", err)
		for i, process := range r.processes {
			if process == nil {
				if err := r.start(i); err != nil {
					return err
				}
			}
		}
		if err := r.wait("all replicas have a state", func() bool {
			all := r.statuses()
			return len(all) == len(r.members()) && !slices.ContainsFunc(all, func(s node.StatusReport) bool { return s.Round == 0 })
		}); err != nil {
			return err
		}
		from, mib = mib, 2*mib
	}
}

// killSenderOf wipes a replica and kills the leader while it sends that replica a checkpoint. The replica that keeps
// its whole log (the archive) is down meanwhile, so that every leader has to send a checkpoint. Three of five replicas
// remain as a majority, and the killed leader is restarted.
func killSenderOf(r *harness) error {
	v := len(r.members()) - 1
	if _, err := r.leaderElsewhere(archive, v); err != nil {
		return err
	}
	if err := errors.Join(r.end(syscall.SIGKILL, v), os.RemoveAll(r.dir(v))); err != nil {
		return err
	}
	r.destroyed("all data of %s, after a SIGKILL", r.nameList(v))
	if err := r.work(2 * checkpointEvery); err != nil {
		return err
	}
	if err := r.end(syscall.SIGTERM, archive); err != nil {
		return err
	}
	hits := 0
	var whole int64
	for _, p := range installPoints()[:4] {
		leader, err := r.leaderElsewhere(v)
		if err != nil {
			return err
		}
		s, ok := r.status(leader)
		if !ok || s.Checkpoints.Bytes == 0 {
			return undecided("%s has no checkpoint to send", r.members()[leader].ID)
		}
		whole = s.Checkpoints.Bytes
		if r.processes[v] == nil {
			if err := r.start(v); err != nil {
				return err
			}
		}
		hit, err := r.killInstallingAt(v, leader, p, whole)
		if err != nil {
			return err
		}
		if r.processes[leader] != nil {
			break // the transfer was too quick
		}
		r.beginRepair(func() string { return "a new leader was elected, and resumed the transfer to " + r.nameList(v) })
		if err := r.start(leader); err != nil {
			return err
		}
		if hit {
			hits++
		}
	}
	if hits == 0 {
		return undecided("no kill of a leader hit a transfer")
	}
	r.destroyed("all data of %s, and then the leader's process, by %s while it sent a checkpoint", r.nameList(v),
		plural.Of(hits, "SIGKILL"))
	if err := r.wait("the replica has a state", func() bool { s, ok := r.status(v); return ok && s.Round > 0 }); err != nil {
		return err
	}
	s, _ := r.status(v)
	var lacked []uint64 // KiB that the receiver still needed, per attempt
	for _, t := range s.Transfers {
		if t.Direction == "receiving" && (t.Total > 0 || t.State == "done") {
			lacked = append(lacked, t.Total>>10)
		}
	}
	if len(lacked) < 2 || lacked[len(lacked)-1] >= lacked[0] {
		return undecided("no transfer resumed an interrupted one")
	}
	r.fact("of a checkpoint of %d KiB, %s needed %d KiB in the first of %d transfers, and %d KiB in the last", whole>>10,
		s.Node, lacked[0], len(lacked), lacked[len(lacked)-1])
	return r.start(archive)
}

// sentOn waits until replica v has installed a state, and checks that a transfer reused data from an interrupted one.
// If none did, the drill is undecided. whole is the state's size in bytes, for the report.
func (r *harness) sentOn(v int, whole int64) error {
	if err := r.wait("the replica has a state", func() bool { s, ok := r.status(v); return ok && s.Round > 0 }); err != nil {
		return err
	}
	total := r.sentTo(v)
	r.fact("for a checkpoint of %d KiB, %s was sent %s", whole>>10, r.nameList(v), total)
	if total.known == 0 {
		return undecided("no transfer resumed an interrupted one")
	}
	return nil
}

// killInstallingAt kills replica victim when replica receiver, which may be the same, reaches stage p of a checkpoint
// transfer. whole is the checkpoint's size in bytes. hit reports whether the kill interrupted the transfer. If victim
// is not the receiver and the transfer has already finished, it is not killed.
func (r *harness) killInstallingAt(receiver, victim int, p installPoint, whole int64) (hit bool, err error) {
	if err := r.poll("a checkpoint "+p.name, func() bool {
		h := r.installing(receiver)
		return p.reached(h, whole) || h.installed || !r.processes[receiver].Running()
	}); err != nil {
		return false, err
	}
	if err := r.died(); err != nil {
		return false, err
	}
	if victim != receiver && r.installing(receiver).installed {
		return false, nil
	}
	err = r.processes[victim].End(syscall.SIGKILL)
	r.processes[victim] = nil
	h := r.installing(receiver)
	r.step("%s killed, checkpoint %s: %d KiB received, installed %v", r.members()[victim].ID, p.name, h.bytes>>10, h.installed)
	return h.bytes > 0 && !h.installed, err
}

// installing inspects a replica's checkpoint directory.
func (r *harness) installing(v int) (h installing) {
	entries, _ := os.ReadDir(r.dir(v, layout.CheckpointsDir)) // a missing directory counts as empty
	for _, e := range entries {
		h.installed = h.installed || strings.HasPrefix(e.Name(), layout.CheckpointPrefix)
		h.assembled = h.assembled || e.Name() == layout.TempPrefix+"transfer"
		if !strings.HasPrefix(e.Name(), "transfer-") {
			continue
		}
		if info, err := e.Info(); err == nil {
			h.bytes += info.Size()
		}
	}
	return h
}
