package fsmcheck

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/process"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gonames"
)

// cause is the part of a failure that fsmtest's lacks.
type cause struct {
	// function is the user's innermost one at a panic.
	function       string
	isRuntimeError bool
	// unsetField is the result of Program.UnsetField.
	unsetField string
	// hasEnded is set if the call has got no response. blocked may describe one that has hung.
	hasEnded, hasHung bool
	blocked           *protocol.Blocked
	// changesEntry is set if the machine has changed Log.Data, and changed if it has changed an earlier result.
	changesEntry bool
	changed      *protocol.ChangedResult
}

// failureOfEnd describes a call that has got no response. A crash is the machine's failure while a snapshot is written
// or restored, and at an entry that another machine has accepted. So are some hangs. Any other end loses the log: an
// entry out of its place may be invalid.
func (m *remote) failureOfEnd(r protocol.Request, err error) *failure {
	end, _ := errors.AsType[*process.Ended](err)
	inSnapshot := phases[r.Op] == inSnapshots || r.Op == protocol.Release || m.isPersisting.Load()
	isAccepted := phases[r.Op] == inApply && len(r.Entries) > 0 && m.runner.acceptsEntries

	// The goroutines and the memory of earlier machines may be to blame.
	if end != nil && !end.Hung {
		m.runner.crashes.Add(1)
		if m.runner.created > 1 {
			m.runner.lose(&loss{needsNewProcesses: true})
		}
	}

	f := &failure{text: "it " + err.Error(), cause: cause{hasEnded: true}}
	isFinding := end != nil && end.Crashed && (inSnapshot || isAccepted)
	if end != nil && end.Hung {
		f.hasHung = true
		f.blocked = end.Blocked
		isFinding = m.isFinding(r.Op, end.Blocked)
	}

	if !isFinding {
		_, denied := m.process.Denials()
		l := &loss{reason: fmt.Sprintf("%v %v%s", r.Op, err, deniedClause(denied))}
		if len(r.Entries) == 1 {
			l.entry = &r.Entries[0]
		}
		m.runner.lose(l)
	}
	return f
}

// failureOfChange describes a change to the Data of an entry.
func failureOfChange(isEarlier bool) *failure {
	text := "the machine changed Log.Data"
	if isEarlier {
		text += " of an earlier entry"
	}
	return &failure{method: "Apply", text: text, cause: cause{changesEntry: true}}
}

// failureOfPanic returns the failure with which a remote has panicked in a method, at the entry at.
func failureOfPanic(method string, at int, p any) *failure {
	f, ok := p.(*failure)
	if !ok {
		panic(p)
	}
	return &failure{method: cmp.Or(f.method, method), entry: at, text: f.text, stack: f.stack, cause: f.cause}
}

func (f *failure) isPanic() bool { return strings.HasPrefix(f.text, "panic: ") }

func (f *failure) isProperty() bool { return gonames.Property(f.method) != "" }

// isError reports whether the method has returned.
func (f *failure) isError() bool { return !f.isPanic() && !f.hasEnded }

// isPanicOfEntry reports whether f is a panic at an entry that no machine has accepted there.
func (f *finding) isPanicOfEntry() bool {
	return f.trial.isSingle && f.failure.entry >= 0 && f.failure.isPanic() && !f.failure.isProperty()
}
