package replicahooks

import (
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/bitrot"
	"github.com/lockstep-raft/lockstep/node"
)

// CorruptPageAttempt is how long a replica waits for its running messages before it gives up a command corrupt-page.
// The parent repeats the command for as long as the cluster can do without the replica's data.
const CorruptPageAttempt = 100 * time.Millisecond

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

// corruptPage starts an attempt to corrupt a mapped page, unless one is running.
func (f *storeFaults) corruptPage(id int, seedText string) error {
	seed, err := strconv.ParseUint(seedText, 10, 64)
	if err != nil {
		return errCommand
	}
	gate := f.pageGate.Load()
	if gate == nil || !f.corrupting.CompareAndSwap(false, true) {
		return nil
	}

	go func() { // an audit may take long, and other commands must not wait
		defer f.corrupting.Store(false)
		ctx, cancel := context.WithTimeout(context.Background(), CorruptPageAttempt)
		defer cancel()

		_, err := gate.Strike(ctx, bitrot.Fault{
			Number:   uint32(id),
			Random:   rand.New(rand.NewPCG(seed, 0)),
			Record:   f.emit,
			Eligible: func(file fs.FileInfo) bool { return bitrot.OnlyIn(f.dir, file) },
			Changing: func(fs.FileInfo) error {
				f.emit(history.Event{Kind: history.Note, Fault: uint32(id), Text: StruckNote})
				return nil
			},
		})
		if err != nil {
			fmt.Fprintf(os.Stderr, "corrupt-page: %v\n", err)
		}
	}()
	return nil
}
