package fuzzcmd

import (
	"cmp"

	"github.com/lockstep-raft/lockstep/fuzz"
)

// phaseSteps explains the phases of a search that spend their time in a compiler.
var phaseSteps = map[string]string{
	fuzz.PhaseCompiling:  "compiling the WebAssembly to machine code",
	fuzz.PhaseRecording:  "building and recording the unit tests",
	fuzz.PhaseConfirming: "compiling without coverage, and confirming the failure",
}

// Phases announces the phases of a search (see fuzz.Listener) as slow steps, one at a time.
type Phases struct {
	// Slow announces a step that may take long, and returns the function that ends it (see cli.SlowSteps).
	Slow func(step string) (done func())
	// Searching is the step to show during the search itself, or "" if the search prints its own progress.
	Searching string
	// BuildNote returns a remark to append to the step that builds the unit tests (see application.HostBuildNote).
	BuildNote func() string

	// step is the text of the current step, or "" if there is none.
	step string
	// done ends the current step.
	done func()
}

// Begin ends the current phase, and announces the one with the given name.
func (p *Phases) Begin(name string) {
	step := cmp.Or(phaseSteps[name], name)
	if name == "" || name == fuzz.PhaseSearching {
		step = p.Searching
	}

	// Many short repetitions of a phase are one slow step.
	if step == p.step {
		return
	}
	p.End()
	if step == "" {
		return
	}

	p.step = step
	if name == fuzz.PhaseRecording {
		step += p.BuildNote()
	}
	p.done = p.Slow(step)
}

// End ends the current phase, if there is one.
func (p *Phases) End() {
	if p.step != "" {
		p.done()
		p.step = ""
	}
}
