package real

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/powerloss"
)

// A run of a Tracer can cut a replica's power (chaos/powerloss). The fault only kills the process. Its files
// lose their unsynced changes just before the next start, when no other fault is working on them. Every such run ends
// with a power loss of all replicas.

// A crash kills the process at one of its next crashSyncs syncs, or else after crashTimeout. File operations take no
// virtual time, so a kill at a fixed time would never fall between a write and its sync.
const (
	crashSyncs   = 4
	crashTimeout = 50 * time.Millisecond
)

// power is the state that a replica needs for simulated power losses.
type power struct {
	cut     atomic.Int32 // the fault that cut the power since the replica's last start, or 0
	started bool         // powerOnLocked was called; guarded by member.mu
	acks    acks
}

func (m *member) tracksPowerLoss() bool { return m.power.acks.dir != "" }

// cutsPower reports whether a fault needs the model of power loss.
func cutsPower(f plan.Fault) bool { return f.Kind == plan.Crash || f.Left() != plan.Kept }

// SupportsExact is like Supports for the runs of a Tracer, which can also lose power.
func SupportsExact(p *plan.Plan) error {
	killed := *p
	killed.Faults = slices.Clone(p.Faults)
	for i := range killed.Faults {
		f := &killed.Faults[i]
		if f.Power = ""; f.Kind == plan.Crash {
			f.Kind = plan.Kill
		}
	}
	return Supports(&killed)
}

func checkSupported(p *plan.Plan) error {
	// Trust fails without a power-loss model. It also makes the changes of faults that corrupt or replace files
	// durable.
	if powerloss.Trust() == nil {
		return SupportsExact(p)
	}
	return Supports(p)
}

// CutPower turns the kills of a generated plan into crashes, for a Tracer. Three crashes in four lose unsynced changes.
// It also adds a final crash, if the plan's budget allows one.
func CutPower(p *plan.Plan) {
	const stream = 0x706f776572 // independent of the plan's generator
	r := rand.New(rand.NewPCG(p.Seed, stream))
	for i := range p.Faults {
		f := &p.Faults[i]
		if f.Kind == plan.Kill {
			f.Kind = plan.Crash
		}
		if f.Kind == plan.Crash || f.Kind == plan.CrashIn {
			f.Power = []plan.Power{"", plan.Lost, plan.Torn, plan.Torn}[r.IntN(4)]
		}
	}
	addLastCrash(p)
	on := append(p.Drawn.Kinds, plan.Crash)
	p.Drawn.Kinds = slices.DeleteFunc(plan.Kinds(plan.Sim|plan.Real), func(k plan.Kind) bool {
		return k == plan.Kill || !slices.Contains(on, k)
	})
}

// addLastCrash appends a final crash with torn writes to the plan, so that replicas must recover from the data that the
// run has left unsynced. The crash hits all replicas if the plan stays valid, or else the first single replica for
// which it does: a restart also exposes earlier corruption, which may exceed the plan's budget. If no choice is valid,
// the plan is unchanged. The files of the replicas that it spares are still checked, by run.lastPowerLoss.
func addLastCrash(p *plan.Plan) {
	targets := []plan.Target{plan.Named(plan.All)}
	for i := range p.Replicas {
		targets = append(targets, plan.Listed(i+1))
	}
	for _, nodes := range targets {
		f := plan.Fault{Kind: plan.Crash, At: p.Time.Run + p.Time.Window, For: 100 * time.Millisecond, Nodes: nodes,
			Power: plan.Torn}
		longer := *p
		if longer.Faults, longer.Time.Run = append(slices.Clone(p.Faults), f), f.End(); longer.Validate() == nil {
			*p = longer
			return
		}
	}
}

// crash cuts the replicas' power, and restarts them when the fault ends.
func (s *injection) crash() {
	var ending sync.WaitGroup
	for _, m := range s.targets {
		ending.Go(func() {
			if m.crash(s.id) {
				s.countEffect()
			}
		})
	}
	ending.Wait()
	<-s.ctx.Done()
	for _, m := range s.targets {
		s.recordError(m.number, m.release())
	}
}

// crash kills the replica's process, if possible during one of its next syncs, and keeps it down until release is
// called. It marks the replica for the fault's power loss. It reports whether it killed a running process.
func (m *member) crash(fault int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cutPower(fault)
	if m.down++; m.down > 1 || !m.alive() {
		return false
	}
	m.stopping.Store(true)
	if powerloss.KillAtSync(m.dir, 1+m.random(fault).IntN(crashSyncs)) == nil {
		select {
		case <-m.proc.Done():
		case <-time.After(crashTimeout):
		}
		_ = powerloss.KillAtSync(m.dir, 0) // it has just worked
	}
	m.stopLocked(fault, false)
	return true
}

// cutPower marks the replica's files to lose their unsynced changes at its next start, unless the fault keeps them
// (plan.Kept).
func (m *member) cutPower(fault int) {
	if m.run.plan.Faults[fault-1].Left() != plan.Kept {
		m.power.cut.CompareAndSwap(0, int32(fault))
	}
}

// random returns the source of a fault's choices for this replica.
func (m *member) random(fault int) *rand.Rand {
	return rand.New(rand.NewPCG(m.run.plan.Seed, uint64(fault)<<8|uint64(m.number)))
}

// powerOnLocked is called before the replica starts. Under a Tracer, it begins to watch the replica's folder, and
// applies any pending power loss to it. If the power loss cannot be simulated or checked, it ends the run as undecided.
func (m *member) powerOnLocked() (err error) {
	if !m.power.started && powerloss.Trust() == nil {
		m.power.acks.dir, err = m.dir, powerloss.Watch(m.dir)
	}
	if m.power.started = true; !m.tracksPowerLoss() {
		return nil
	}
	if fault := int(m.power.cut.Swap(0)); fault != 0 && err == nil {
		err = m.losePower(fault)
	}
	m.power.acks.clampTo(m.readLog())
	if err != nil {
		m.run.endUndecided(err)
	}
	return err
}

// endUndecided ends the run as undecided, because a power loss could not be simulated or judged.
func (r *run) endUndecided(err error) {
	r.end(strings.ReplaceAll(err.Error(), r.data+"/", ""))
	r.violatedOnce.Do(func() { close(r.violated) })
}

// lastPowerLoss kills the replicas of a run under a Tracer, drops their unsynced changes, and checks what is left. They
// do not start again, so the plan's budget need not allow this. After a violation, the files stay as evidence.
func (r *run) lastPowerLoss() {
	select {
	case <-r.violated:
		return
	default:
	}
	watched := slices.DeleteFunc(slices.Clone(r.members), func(m *member) bool { return !m.tracksPowerLoss() })
	for _, m := range watched {
		m.close()
	}
	for _, m := range watched {
		m.mu.Lock()
		err := m.losePower(0)
		if m.mu.Unlock(); err != nil {
			r.endUndecided(err)
			return
		}
	}
}

// losePower drops or tears the unsynced changes in the replica's folder, as the given fault specifies; 0 stands for the
// end of the run. It records a WriteLost event if that has lost or corrupted data that should have been durable; see
// stored.checkPreserved.
func (m *member) losePower(fault int) (err error) {
	before := m.readStored()
	if err := before.checkValid(); err != nil {
		return fmt.Errorf("%s has an invalid file before a power loss, and no fault has corrupted it: %w", m, err)
	}
	var loss powerloss.Loss
	if fault != 0 && m.run.plan.Faults[fault-1].Left() == plan.Torn {
		loss, err = powerloss.Tear(m.dir, m.random(fault).Uint64())
	} else {
		loss, err = powerloss.Drop(m.dir)
	}
	if err != nil {
		return err
	}
	e := history.Event{Kind: history.Note, Node: uint8(m.number), Fault: uint32(fault),
		Text: fmt.Sprintf("the power loss dropped %d unsynced changes, and tore %d", loss.Lost, loss.Torn)}
	if fault == 0 {
		e.Text = fmt.Sprintf("a power loss at the end of the run dropped %d unsynced changes", loss.Lost)
	}
	m.run.record(e)
	if loss == (powerloss.Loss{}) {
		return nil
	}
	if lost := before.checkPreserved(m.readStored(), m.power.acks); lost != nil {
		e.Kind, e.Text = history.WriteLost, strings.ReplaceAll(lost.Error(), m.dir+"/", "")
		m.run.record(e)
	}
	return nil
}
