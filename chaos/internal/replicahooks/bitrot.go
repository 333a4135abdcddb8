package replicahooks

import (
	"context"
	"io/fs"
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/bitrot"
	"github.com/lockstep-raft/lockstep/node"
)

// AttemptedNote is the text of the Note event that answers a command corrupt-page, whether or not it has struck.
const AttemptedNote = "attempted"

// gateTimeout is how long a replica waits for its running messages before it gives up that command.
const gateTimeout = 100 * time.Millisecond

// gated wraps the state machine for the command corrupt-page.
func (f *storeFaults) gated(machine node.Machine) node.Machine {
	auditor, ok := machine.(bitrot.Auditor)
	if !ok {
		return machine
	}
	gate := bitrot.NewGate(machine, auditor)
	f.pageGate.Store(gate)
	return gate
}

// corruptPage makes one attempt to corrupt a mapped page, and then answers the parent.
func (f *storeFaults) corruptPage(id int, seed uint64) {
	note := func(text string) { f.emit(history.Event{Kind: history.Note, Fault: uint32(id), Text: text}) }
	defer note(AttemptedNote)
	gate := f.pageGate.Load()
	if gate == nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), gateTimeout)
	defer cancel()
	_, err := gate.Strike(ctx, bitrot.Fault{
		Number:   uint32(id),
		Random:   rand.New(rand.NewPCG(seed, 0)),
		Record:   f.emit,
		Eligible: func(file fs.FileInfo) bool { return bitrot.OnlyIn(f.dir, file) },
		Changing: func(fs.FileInfo) error {
			note(StruckNote)
			return nil
		},
	})
	if err != nil {
		note(err.Error())
	}
}
