package session

import (
	"cmp"
	"encoding/json"
	"maps"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// These operations observe a machine. Raft makes none of them, and no story shows them.

// Capture reads the machine and the package variables.
type Capture int

const (
	// CaptureOnly just adds to Outcome.States.
	CaptureOnly Capture = iota
	CaptureCut
	CaptureEnd
)

// State is the result of a Capture.
type State struct {
	Image *image.Image
	// Size is that of the encoded image.
	Size int
	// Surveys say what the image leaves out, for the machine and for each variable.
	Surveys []image.Survey
	// ChangedFiles is set if the plain files differ from those of the new machine. It needs Options.WatchesFiles.
	ChangedFiles bool
	// OnlyApplied is set if neither Restore nor a property can have written.
	OnlyApplied bool
}

func (op Capture) run(s *Session) *Failure {
	out, f := s.call(protocol.Request{Op: protocol.Capture})
	if f != nil {
		return f
	}

	m := s.current
	state := State{Size: len(out.State.Image) + len(out.State.Variables),
		ChangedFiles: s.WatchesFiles && !maps.Equal(m.files, image.PlainFiles([]string{s.host.Folder})),
		OnlyApplied:  !m.isRestored.Load() && !m.hasCalledProperty}
	memory, errMemory := image.Decode(out.State.Image)
	variables, errVariables := image.Decode(out.State.Variables)
	if err := cmp.Or(errMemory, errVariables, json.Unmarshal(out.State.Surveys, &state.Surveys)); err != nil {
		return newFailure(Unreadable, protocol.Capture, err.Error())
	}

	// Parts without a name add nothing to a path.
	state.Image = image.Join(append([]image.Part{{Image: memory}}, variables.Parts...))
	s.States = append(s.States, state)
	switch op {
	case CaptureCut:
		s.Cut = state.Image
	case CaptureEnd:
		s.End = state.Image
	}
	return nil
}

func (Capture) print(*Story) {}

// Properties calls the invariants, or the properties at rest, until one fails.
type Properties struct {
	AtRest bool
	// Name, unless it is "", selects one.
	Name string
}

func (op Properties) run(s *Session) *Failure {
	s.current.hasCalledProperty = true
	if op.AtRest {
		_, f := s.call(protocol.Request{Op: protocol.AtRest, Property: op.Name})
		return f
	}
	return s.checkLastCall(protocol.Request{Op: protocol.Invariants, Property: op.Name})
}

func (Properties) print(*Story) {}

// Getters fails if an earlier result has changed. Otherwise it calls the getters, and keeps their results.
type Getters struct{}

func (Getters) run(s *Session) *Failure {
	return s.checkLastCall(protocol.Request{Op: protocol.Getters, Skipped: s.SkippedResults})
}

func (Getters) print(*Story) {}

// checkLastCall makes a request whose failure belongs to the last Apply or Restore.
func (s *Session) checkLastCall(r protocol.Request) *Failure {
	_, f := s.call(r)
	if f != nil {
		f.At = s.current.lastAt
	}
	if f.HasEnded() { // no response names a method
		f.Method = s.current.lastOp.String()
	}
	return f
}
