package raftfsm

import (
	"cmp"
	"fmt"
	"go/token"
	"go/types"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// Refusal says why a machine cannot be a module, and what to do.
type Refusal struct {
	// Pos is the place in the user's source that the message is about.
	Pos token.Pos
	// Reason is a sentence without its full stop.
	Reason string
	// Advice tells the user what to do. It may be "".
	Advice string
}

// String returns the message.
func (r *Refusal) String() string {
	if r.Advice == "" {
		return r.Reason
	}
	return r.Reason + ". " + r.Advice
}

// NativeSignature is the signature of lockstepFSM in a test file.
const NativeSignature = "func " + Function + "(t testing.TB) raft.FSM"

// OnDisk returns the Reason for a machine of the named type that keeps its state on disk. evidence names the function
// or the package that shows it.
func OnDisk(name, evidence string) string {
	return fmt.Sprintf("%s is a raft.FSM that keeps its state on disk (%s), and WebAssembly has no files", name, evidence)
}

// NeedsCgo is like OnDisk, for a machine that needs cgo.
func NeedsCgo(name, evidence string) string {
	return fmt.Sprintf("%s is a raft.FSM that needs cgo (%s), and WebAssembly has none", name, evidence)
}

// askForFunction returns the refusal of a machine that only the user can create, for the given reason.
func (m *Machine) askForFunction(pos token.Pos, reason string) *Refusal {
	return &Refusal{Pos: pos, Reason: m.Name() + " is a raft.FSM, but " + reason,
		Advice: fmt.Sprintf("Create it in a new file lockstep.go, which other builds leave out:\n\n%s\nIf it needs files "+
			"or a network, declare %s in a test file instead. See %s", m.moduleOutline(), NativeSignature, manual)}
}

// refuseConstructor returns the refusal of a machine whose constructor fn cannot be called.
func (m *Machine) refuseConstructor(fn *types.Func) *Refusal {
	called := m.source.serverOrFileCall(fn)
	if called == nil {
		return m.askForFunction(fn.Pos(), fn.Name()+" "+m.whyUncallable(fn))
	}
	return &Refusal{Pos: fn.Pos(),
		Reason: fmt.Sprintf("%s is a raft.FSM, but %s calls %s", m.Name(), fn.Name(), qualifiedName(called)),
		Advice: fmt.Sprintf("If it works without files and sockets, create it in func %s() *%s, in a file with "+
			"//go:build %s.\n%s", Function, m.Name(), Tag, m.NativeAdvice())}
}

const manual = "docs/raft-fsm.md"

// moduleOutline returns a suggested file with a lockstepFSM for a module, indented for a message.
func (m *Machine) moduleOutline() string {
	name := m.Name()
	if m.Type.TypeParams() != nil {
		name += "[…]"
	}
	result, value := "*"+name, "&"+name+"{…}"

	if all := m.constructors(); len(all) > 0 {
		fn := all[0]
		var args []string
		for _, param := range requiredParams(fn) {
			args = append(args, cmp.Or(m.argumentFor(param.Type(), m.source.Qualifier),
				"/* "+m.source.TypeName(param.Type())+" */"))
		}

		// Suggest the call only if the constructor works once its arguments are filled in. Otherwise the literal stays.
		call := fn.Name() + "(" + strings.Join(args, ", ") + ")"
		_, fails := gotypes.Results(fn)
		lacksArgument := strings.Contains(call, "/* ") || m.whyUncallable(fn) == ""
		switch {
		case !lacksArgument || m.Type.TypeParams() != nil:
		case m.createsBase(fn) && !fails:
			value = "(" + result + ")(" + call + ")"
		case m.createsBase(fn):
		case fails:
			result, value = "("+m.source.TypeName(resultOf(fn))+", error)", call
		default:
			result, value = m.source.TypeName(resultOf(fn)), call
		}
	}
	return fmt.Sprintf("    //go:build %s\n\n    package %s\n\n    func %s() %s {\n        return %s\n    }\n",
		Tag, m.source.Root.Types.Name(), Function, result, value)
}
