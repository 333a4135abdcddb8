package fsmcheck

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/fsmcheck/process"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gonames"
)

// failureOfEnd describes a call that has got no response. A crash is the machine's failure while a snapshot is written
// or restored, and at an entry that another machine has accepted. Any other end loses the log: an entry out of its
// place may be invalid, and a call that hangs may wait for the server.
func (m *remote) failureOfEnd(r protocol.Request, err error) *failure {
	end, _ := errors.AsType[*process.Ended](err)
	inSnapshot := phases[r.Op] == inSnapshots || m.isPersisting.Load()
	isAccepted := phases[r.Op] == inApply && len(r.Entries) > 0 && m.runner.acceptsEntries

	// The goroutines and the memory of earlier machines may be to blame.
	if end != nil && !end.Hung {
		m.runner.crashes.Add(1)
		if m.runner.created > 1 {
			m.runner.lose(&loss{needsNewProcesses: true})
		}
	}

	if end == nil || !end.Crashed || !inSnapshot && !isAccepted {
		_, denied := m.process.Denials()
		l := &loss{reason: fmt.Sprintf("%v %v%s", r.Op, err, deniedClause(denied))}
		if len(r.Entries) == 1 {
			l.entry = &r.Entries[0]
		}
		m.runner.lose(l)
	}
	return &failure{text: endedPrefix + err.Error()}
}

const endedPrefix = "it "

// failureOfPanic returns the failure with which a remote has panicked in a method, at the entry at.
func failureOfPanic(method string, at int, p any) *failure {
	f, ok := p.(*failure)
	if !ok {
		panic(p)
	}
	return &failure{method: cmp.Or(f.method, method), entry: at, text: f.text, stack: f.stack}
}

func (f *failure) isPanic() bool { return strings.HasPrefix(f.text, "panic: ") }

func (f *failure) isProperty() bool { return gonames.Property(f.method) != "" }

// isError reports whether the method has returned.
func (f *failure) isError() bool {
	return !f.isPanic() && !strings.HasPrefix(f.text, endedPrefix+"ended")
}
