package gobuild

import (
	"errors"
	"fmt"
	"go/types"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
)

// discoverMachine finds the machine of a package whose tests declare no lockstepFSM, as the build of a module would. It
// sets in.Creation, and in.Adapter to a file that creates the machine as a module does without an install argument.
func (in *Inspection) discoverMachine(InspectOptions) error {
	s := in.source
	if len(s.typeErrors) > 0 || s.Root.Error != nil {
		return s.inspectionError()
	}

	// The user may have a lockstepFSM that this build does not see: one with the wrong parameters, or one only for
	// wasip1. A constructor must not silently take its place, since the function may configure the machine.
	declared := s.settings.declarations(s.Root.Dir)
	if misplaced := declared.misplaced(); misplaced != "" {
		return errors.New(misplaced)
	}
	all, _ := raftfsm.Declarations(s.Root.Dir) // go list has read the directory
	isForTarget := func(d raftfsm.Declaration) bool { return !d.InTest() && s.settings.isForTarget(d.Path) }
	if s.Root.Types.Scope().Lookup(raftfsm.Function) == nil && slices.ContainsFunc(all, isForTarget) {
		return in.askForTestFunction("its " + raftfsm.Function + "() is not compiled for this host")
	}

	m, refusal := in.findAsModule()
	switch {
	case refusal != nil:
		return in.askForTestFunction(withPosition(s.Fset, refusal.Pos, refusal.Reason))
	case m == nil:
		return in.askForTestFunction("it has no type with the methods of a raft.FSM")
	}
	s.fsm = m
	return in.adapt()
}

// findAsModule is like raftfsm.Source.Find, but first tries only the types and constructors whose files a module would
// have too.
func (in *Inspection) findAsModule() (*raftfsm.Machine, *raftfsm.Refusal) {
	in.Source.Hides = func(o types.Object) bool {
		return !in.source.settings.isForTarget(in.Position(o.Pos()).Filename)
	}
	m, refusal := in.Source.Find()
	in.Source.Hides = nil

	if m == nil || refusal != nil {
		return in.Source.Find()
	}
	return m, nil
}

// isForTarget reports whether the build constraints of a file hold for a machine's module.
func (s *settings) isForTarget(path string) bool {
	matches, _ := s.buildContext("wasip1", "wasm").MatchFile(filepath.Split(path)) // the compiler reports an error
	return matches
}

// GuessedSettings returns a CreationError if the adapter passes a made-up number, flag or duration to the machine, and
// otherwise nil.
func (in *Inspection) GuessedSettings() error {
	if in.Adapter == nil || !in.Result.GuessesSettings() {
		return nil
	}
	return in.askForTestFunction("the arguments of " + in.Result.Creation() + " would be guesses")
}

// askForTestFunction returns an error that ends with the outline of lockstepFSM(t).
func (in *Inspection) askForTestFunction(reason string) error {
	advice := raftfsm.NativeAdviceFor("machine")
	if m := in.Source.LikeliestMachine(); m != nil {
		advice = m.NativeAdvice()
	}
	return &CreationError{Reason: reason, Advice: advice}
}

// CreationError means that only a lockstepFSM(t) can create the machine.
type CreationError struct {
	// Reason is a sentence without its full stop.
	Reason string
	// Advice ends with the outline of the lockstepFSM that the user has to write.
	Advice string
}

// Error returns the reason, and the advice on a new line.
func (e *CreationError) Error() string { return fmt.Sprintf("%s.\n%s", e.Reason, e.Advice) }
