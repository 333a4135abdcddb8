package machine

import (
	"encoding/json"
	"fmt"
	"runtime"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/probe"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/sources"
)

// capture returns the state after the last call.
func (s *server) capture(r *protocol.Request) *protocol.State {
	if early := s.early; early != nil {
		s.early = nil
		return early
	}
	settle()
	return s.readState(r)
}

// settle lets the machine's other goroutines run, until they are likely to be blocked.
func settle() {
	const yields = 10
	for range yields {
		runtime.Gosched()
	}
}

func (s *server) readState(r *protocol.Request) *protocol.State {
	// A store may hide the keys that have expired, which must not depend on real time.
	leave := sources.Enter(sources.Call{Now: r.Now, Constructor: true})
	defer leave()

	memory, survey := s.Rule.ReadAt(s.current.fsm, r.Now)
	variables, surveys := s.readVariables(r.Now)
	text, _ := json.Marshal(append(surveys, survey)) // its fields always marshal
	return &protocol.State{Image: image.Encode(memory), Variables: image.Encode(variables), Surveys: text}
}

// readVariables returns an image of the package variables, and what the walk has met in each.
func (s *server) readVariables(now time.Time) (_ *image.Image, surveys []image.Survey) {
	var parts []image.Part
	for _, v := range probe.Variables() {
		value, survey := s.Rule.ReadAt(v.Pointer, now)
		surveys = append(surveys, survey)
		parts = append(parts, image.Part{Name: protocol.VariablePath(v.Name), Image: value})
	}
	return image.Join(parts), surveys
}

// reportUnreadable recovers a panic of the walk through memory. It must be deferred.
func reportUnreadable(out *protocol.Response) {
	switch p := recover(); p.(type) {
	case nil:
	case image.TooLarge:
		out.IsTooLarge = true
		out.Unreadable = fmt.Sprintf("it reaches more than %d values", image.MaxParts)
	default:
		out.Unreadable = fmt.Sprint(p)
	}
}
