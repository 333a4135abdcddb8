package gobuild

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// This file decides whether a package is built as an ordinary program or as a raft.FSM.

// loadProgram is like load, and also finds the package's raft.FSM if that is to be the program.
func loadProgram(ctx context.Context, dir string, preferFSM bool) (s *source, err error) {
	settings := settingsOf(ctx)
	syntax := settings.scanForFSM(dir)

	// Without a lockstepFSM, the package is first loaded as an ordinary program. That is built without the tag lockstep
	// and without patches of the main module, which could change its meaning. If this load fails, a raft.FSM in the
	// package may still compile with both.
	if !syntax.HasFunction {
		s, err = load(ctx, dir)
		if err != nil && (syntax.Type == "" || errors.Is(err, errExportData)) {
			return nil, err
		}
		if err == nil && s.staysOrdinary(preferFSM) {
			return s, nil
		}
	}

	// A machine needs a second load only if the first has failed or was skipped, or if the tag selects other files.
	isTagged := func(p *gosource.Checked) bool { return settings.scanForFSM(p.Dir).HasTag }
	if s == nil ||
		(slices.ContainsFunc(s.UserPackages, isTagged) && (syntax.Type != "" || s.fsmSource().Candidates() != nil)) {
		settings.addTag(raftfsm.Tag)
		settings.patchesMainModule = !syntax.HasCgo
		if s, err = load(ctx, dir); err != nil {
			return nil, explainFSMFailure(syntax, err)
		}
	}
	return s, s.selectFSM(syntax)
}

// scanForFSM returns the signs of a raft.FSM in the syntax of the package in dir, as the go command sees its files.
func (s *settings) scanForFSM(dir string) raftfsm.Syntax {
	dir, _ = filepath.Abs(dir) // as in an overlay. Without a working directory, go list fails too
	return raftfsm.Scan(dir, s.readFile)
}

// tags returns the build tags of the go commands.
func (s *settings) tags() []string {
	list, _ := parseFlags(s.args).last("tags")
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

// addTag adds a build tag to the user's own.
func (s *settings) addTag(tag string) {
	if tags := s.tags(); !slices.Contains(tags, tag) {
		s.args = append(s.args, "-tags="+strings.Join(append(tags, tag), ","))
	}
}

// ordinaryProgram analyzes the package as an ordinary program, on a copy of s that keeps its diagnostics apart. It
// returns nil if the package has no usable New. valid is false if the analysis has found a refusal.
func (s *source) ordinaryProgram() (_ *program, valid bool) {
	trial := *s
	trial.fsm = nil
	trial.warnings, trial.refusals = nil, nil
	p := trial.findProgram()
	if p != nil {
		newDescriber(&trial).describe(p)
	}
	return p, len(trial.refusals) == 0
}

// staysOrdinary reports whether the package is built as an ordinary program, and not as a raft.FSM. With preferFSM,
// only a program with its own Snapshot and Restore stays ordinary. It warns of each raft.FSM that a valid program
// leaves untested.
func (s *source) staysOrdinary(preferFSM bool) bool {
	p, valid := s.ordinaryProgram()
	if p == nil || (preferFSM && p.pair.snapshot == nil) {
		return false
	}
	machines := s.fsmSource().Candidates()

	// A state with properties or queries was written as an ordinary program, unless it is a machine itself. The user
	// must see its refusals, and not get a raft.FSM silently instead.
	isMachine := func(m *raftfsm.Machine) bool {
		return m.Type.Obj() == p.stateType() || (m.Base != nil && m.Base.Obj() == p.stateType())
	}
	if !valid {
		isMarked := slices.ContainsFunc(p.methods, func(m method) bool { return m.kind != update })
		return isMarked && !slices.ContainsFunc(machines, isMachine)
	}

	orFlag := ", or give cluster fuzz --fail-on snapshots"
	if p.pair.snapshot != nil {
		orFlag = ""
	}
	for _, m := range machines {
		s.warn(m.Type.Obj().Pos(),
			"%s is a raft.FSM, but the program is the result of New, with its methods as calls. "+
				"To test the raft.FSM instead, declare func %s() *%[1]s%[3]s. If it is on disk, declare %s in a test "+
				"file: see docs/raft-fsm.md", m.Name(), raftfsm.Function, orFlag, raftfsm.NativeSignature)
	}
	return true
}

// fsmSource returns the input of package raftfsm.
func (s *source) fsmSource() *raftfsm.Source {
	return &raftfsm.Source{Program: s.effects, NeedsCgo: s.settings.patches.cgo}
}

// selectFSM sets s.fsm and adds its adapter, if the package has a machine. It returns an *fsmRefusal if the machine
// cannot be a module.
func (s *source) selectFSM(syntax raftfsm.Syntax) error {
	m, refusal := s.fsmSource().Find()
	switch {
	case refusal != nil:
		reason := withPosition(s.Fset, refusal.Pos, refusal.Reason)
		return &fsmRefusal{reason: reason, text: withPosition(s.Fset, refusal.Pos, refusal.String())}
	case m != nil:
		s.fsm = m
		return s.addAdapter()
	case syntax.Type != "" && syntax.HasCgo: // the build has left out the machine's file
		return cgoRefusal(syntax)
	}
	return nil
}

// isOtherRaft reports whether a package belongs to a Raft library whose state machines have other methods.
func isOtherRaft(path string) bool {
	l := library.Of(path)
	return l.Is(library.Raft) && l.Path != library.HashicorpRaft
}

// otherRaftAdvice returns a paragraph for a refused package that imports another Raft library, or "".
func otherRaftAdvice(syntax raftfsm.Syntax) string {
	i := slices.IndexFunc(syntax.Imports, isOtherRaft)
	if isWrapped := syntax.HasNew && syntax.AppliesBytes; i < 0 || isWrapped {
		return ""
	}
	return fmt.Sprintf(`
It uses %s, but only a state machine for hashicorp/raft runs as it is. Wrap yours in a package with:
    func New() *State
    func (s *State) Apply(command []byte) any
To test its snapshots too, add these and give --fail-on nondeterminism,snapshots (see docs/own-raft.md):
%s`, library.Of(syntax.Imports[i]).Path, PairSignatures)
}
