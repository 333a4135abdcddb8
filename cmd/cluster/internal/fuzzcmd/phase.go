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
	// Slow is cli.SlowStep for the command.
	Slow func(step string) (done func())
	// Searching is the step of the search itself, or "" if that prints its own progress.
	Searching string
	// BuildNote is application.HostBuildNote for the modules.
	BuildNote func() string

	step string // the current one, or ""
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
