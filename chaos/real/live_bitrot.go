package real

import (
	"cmp"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/bitrot"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// The replicas of a Live cluster have no hooks, so plan.CorruptPage changes their files from outside, and requests the
// audit over HTTP. Messages keep running in between.
const (
	// corruptPageTries bounds the pages that are tried. Rounds may have replaced a page since the newest checkpoint.
	corruptPageTries = 8
	liveAuditTimeout = 5 * time.Minute
)

func (m *member) checkpointsDir() string { return filepath.Join(m.dir, layout.CheckpointsDir) }

// checkCorruptPage returns an error if the fault has no page to change, or the cluster could not recover from it.
func (l *Live) checkCorruptPage(f *plan.Fault) error {
	if len(f.Nodes.Nodes) > 1 || len(l.run.members) < 3 {
		return fmt.Errorf("%s changed nothing: it takes one replica of at least three, "+
			"so that the others can send it the state", textOf(*f))
	}
	n := f.Nodes.Nodes[0]
	if l.isPaused(n) || l.isUnder(n, stoppingKinds...) {
		return fmt.Errorf("%s does not run%s", l.name(n), l.healAdvice())
	}
	return l.withMappedBit(l.run.members[n-1], func(bitrot.Bit) error { return nil })
}

// withMappedBit calls use with a random bit of the replica's newest checkpoint, in a file that the replica maps.
func (l *Live) withMappedBit(m *member, use func(bitrot.Bit) error) error {
	folders, err := replay.ListCheckpoints(m.checkpointsDir())
	if err != nil || len(folders) == 0 {
		return cmp.Or(err, l.noMappedPage(m))
	}
	c, err := snapshot.OpenDirLazily(folders[len(folders)-1])
	if err != nil {
		return err
	}
	defer c.Close()

	open := openFiles(l.cluster.Process(m.number - 1).PID) // a replica keeps the files open that it maps
	eligible := func(file fs.FileInfo) bool {
		isOpen := slices.ContainsFunc(open, func(other fs.FileInfo) bool { return os.SameFile(file, other) })
		return isOpen && bitrot.OnlyIn(m.dir, file)
	}
	bit, found := bitrot.Choose(c, eligible, rand.New(rand.NewPCG(rand.Uint64(), 0)))
	if !found {
		return l.noMappedPage(m)
	}
	return use(bit)
}

// openFiles describes the open files of a process, except those that it closes meanwhile.
func openFiles(pid int) (files []fs.FileInfo) {
	for _, path := range fsutil.Glob(fmt.Sprintf("/proc/%d/fd", pid), "*") {
		if info, err := os.Stat(path); err == nil {
			files = append(files, info)
		}
	}
	return files
}

func (l *Live) noMappedPage(m *member) error {
	return fmt.Errorf("%s maps no page of its newest checkpoint, or only files with hard links outside its folder\n"+
		"a replica maps the checkpoint that it starts from: once it has one, run "+
		"cluster fault restart nodes=%[1]s --for 1s", l.name(m.number))
}

// corruptPage changes a page that the replica's state uses, and returns when its audit has found that.
func (l *Live) corruptPage(s *injection) error {
	m := s.targets[0]
	done, ok := s.lockWhenSafe(safetyTimeout, func(v view) bool {
		return v.nodes[m.number-1].up && s.canLoseData(v, m, false)
	})
	if !ok {
		return fmt.Errorf("the data of %s was not changed: not all replicas run and have caught up", l.name(m.number))
	}
	defer done()
	defer l.watcher.poll(s.ctx) // the next fault must see that the replica is being repaired

	for range corruptPageTries {
		err := l.withMappedBit(m, func(bit bitrot.Bit) error { return l.flipAndAudit(s, bit) })
		if err != nil || s.effects > 0 {
			return err
		}
	}
	return l.noMappedPage(m)
}

// flipAndAudit flips the bit, and counts an effect if the replica stops for it. If the state does not use the page, it
// flips the bit back: the corruption would stay hidden until a restart, when no valid copy may be left.
func (l *Live) flipAndAudit(s *injection, bit bitrot.Bit) error {
	m := s.targets[0]
	address := l.cluster.Members()[m.number-1].HTTP
	client, err := node.NewClient(node.ClientConfig{Addresses: []string{address}, Timeout: liveAuditTimeout})
	if err != nil {
		return err
	}
	defer client.Close()
	file, err := bit.Open()
	if err != nil {
		return err
	}
	defer file.Close()

	before, err := client.Status(l.lifetime, address)
	if err != nil {
		return err
	}
	if err := bit.Flip(file); err != nil {
		return err
	}
	_, auditErr := client.Audit(l.lifetime, address)
	after, statusErr := client.Status(l.lifetime, address)

	// HTTP carries only the error's text. A round may also have found the page first, and the repair be over.
	named := auditErr != nil && strings.Contains(auditErr.Error(), bit.File.Name())
	repaired := after.Restarts > before.Restarts || after.State == node.StateRepairing
	if !named && !repaired {
		if err := cmp.Or(auditErr, statusErr); err != nil {
			// The replica may have copied the page. With the file as it was, it could not explain that copy.
			return fmt.Errorf("%s keeps %v, and may not have noticed: %w\n"+
				"replace its data once another replica leads: cluster fault wipe nodes=%[1]s mode=careful --for 1s",
				l.name(m.number), bit, err)
		}
		return bit.Flip(file)
	}

	s.effects++
	s.record(history.Event{Kind: history.Damaged, Node: uint8(m.number), Fault: uint32(s.id), Text: bit.String()})
	return nil
}
