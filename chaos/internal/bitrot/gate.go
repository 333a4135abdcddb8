package bitrot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Auditor has the methods of *fsm.Machine that a Gate needs beyond those of node.Machine.
type Auditor interface {
	Audit(context.Context) (fsm.AuditResult, error)
	Outcalls(limit int) []fsm.Outcall
	Stopped() error
}

// Gate wraps a state machine, so that Strike can exclude the calls that run a program or replace the state.
type Gate struct {
	node.Machine
	auditor Auditor

	// calls has one unit taken by each running call, and all by Strike. Unlike with a sync.RWMutex, virtual time
	// passes while a goroutine waits for it.
	calls *semaphore.Weighted
}

const (
	allCalls = math.MaxInt32
	// chooseTries bounds the pages that one attempt examines, to find one that no round has replaced.
	chooseTries = 16
)

// NewGate wraps machine, which is auditor or a wrapper of it.
func NewGate(machine node.Machine, auditor Auditor) *Gate {
	return &Gate{Machine: machine, auditor: auditor, calls: semaphore.NewWeighted(allCalls)}
}

// Fault is one attempt to corrupt a page.
type Fault struct {
	// Number is the fault's number in its plan.
	Number uint32
	Random *rand.Rand
	// Record receives a Damaged event before the change, and a refused Inspected event if the audit misses it.
	Record func(history.Event)
	// Eligible reports whether a file may be changed.
	Eligible func(fs.FileInfo) bool
	// Changing is called with the file just before the change. An error prevents that.
	Changing func(fs.FileInfo) error
}

// Strike flips a bit of a mapped page and runs a full audit, with no message or query in between. It returns false if
// it has changed nothing because there is no such page now, or because ctx has ended while calls were running.
func (g *Gate) Strike(ctx context.Context, f Fault) (struck bool, err error) {
	if g.calls.Acquire(ctx, allCalls) != nil {
		return false, nil
	}
	defer g.calls.Release(allCalls)

	mayTransform := len(g.auditor.Outcalls(1)) > 0 // that runs the program without passing the gate
	if g.auditor.Stopped() != nil || mayTransform {
		return false, nil
	}

	// The view keeps the files open, even if the machine maps another checkpoint meanwhile.
	view, err := g.View(context.Background(), fsm.NewestRound)
	if err != nil {
		return false, err
	}
	defer view.Release() // no round runs, so it frees no page
	if view.Checkpoint() == nil {
		return false, nil
	}
	bit, before, err := g.choose(view.Checkpoint(), f)
	if before == nil {
		return false, err
	}

	file, err := bit.Open()
	if err != nil {
		return false, err
	}
	defer file.Close()
	if err := f.Changing(bit.File); err != nil {
		return false, err
	}

	f.Record(history.Event{Kind: history.Damaged, Fault: f.Number, Text: bit.String()})
	err = bit.Flip(file)
	if g.auditMisses(bit, before) {
		f.Record(history.Event{Kind: history.Inspected, Outcome: history.Refused,
			Text: fmt.Sprintf("audit: it passes, although the state has %v", bit)})
	}
	return true, err
}

// choose returns a bit of a page that has the same bytes in the file and in the state, and those bytes. They are nil if
// it has found none.
func (g *Gate) choose(mapped *snapshot.Checkpoint, f Fault) (Bit, []byte, error) {
	stored := make([]byte, snapshot.PageSize)
	for range chooseTries {
		bit, found := Choose(mapped, f.Eligible, f.Random)
		if !found {
			break
		}
		current, err := g.read(bit)
		if err := errors.Join(err, bit.layer.ReadPage(bit.position, stored)); err != nil {
			return Bit{}, nil, err
		}
		if bytes.Equal(current, stored) {
			return bit, stored, nil
		}
	}
	return Bit{}, nil, nil
}

// auditMisses runs a full audit, and reports whether it passes although the state's page has changed. The page stays
// the same if rounds have replaced it with equal bytes. An audit that fails stops the replica.
func (g *Gate) auditMisses(bit Bit, before []byte) bool {
	if _, err := g.auditor.Audit(context.Background()); err != nil {
		return false
	}
	after, err := g.read(bit)
	return snapshot.IsDamage(err) || err == nil && !bytes.Equal(before, after)
}

// read returns the state's version of the bit's page, or nil if a view does not show that kind of memory.
func (g *Gate) read(bit Bit) ([]byte, error) {
	view, err := g.View(context.Background(), fsm.NewestRound)
	if err != nil {
		return nil, err
	}
	defer view.Release() // it frees nothing, since no round runs

	memory, _ := view.Memory(bit.memory)
	return view.Page(memory, bit.page)
}

func (g *Gate) enter() { _ = g.calls.Acquire(context.Background(), 1) } // it fails only with its context
func (g *Gate) leave() { g.calls.Release(1) }

// Restore implements raft.FSM.
func (g *Gate) Restore(from io.ReadCloser) error {
	g.enter()
	defer g.leave()
	return g.Machine.Restore(from)
}

// Apply implements raft.FSM.
func (g *Gate) Apply(entry *raft.Log) any {
	g.enter()
	defer g.leave()
	return g.Machine.Apply(entry)
}

// Query implements node.Machine.
func (g *Gate) Query(q fsm.Query) (fsm.QueryResult, error) {
	g.enter()
	defer g.leave()
	return g.Machine.Query(q)
}

// Inspect implements node.Machine.
func (g *Gate) Inspect(msg *fsm.Message) (refusal string, err error) {
	g.enter()
	defer g.leave()
	return g.Machine.Inspect(msg)
}

// Interface implements node.Machine.
func (g *Gate) Interface(canister string) (did string, found bool) {
	g.enter()
	defer g.leave()
	return g.Machine.Interface(canister)
}

// Close implements node.Machine.
func (g *Gate) Close() error {
	g.enter()
	defer g.leave()
	return g.Machine.Close()
}
