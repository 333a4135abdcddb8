package chaoscmd

import (
	"cmp"

	"github.com/lockstep-raft/lockstep/internal/fuzzer"
)

// phaseSteps explains the phases of a search that spend their time in a compiler.
var phaseSteps = map[string]string{
	fuzzer.PhaseCompiling:  "compiling the WebAssembly to machine code",
	fuzzer.PhaseRecording:  "building and recording the unit tests",
	fuzzer.PhaseConfirming: "compiling without coverage, and confirming the failure",
}

// searchPhases announces the phases of a search (see fuzzer.Listener) as slow steps, one at a time.
type searchPhases struct {
	// slow is cli.SlowStep for the command.
	slow func(step string) (done func())
	// searching is the step of the search itself, or "" if that prints its own progress.
	searching string
	// buildNote is application.HostBuildNote for the modules.
	buildNote func() string

	step string // the current one, or ""
	done func()
}

// begin ends the current phase, and announces the one with the given name.
func (p *searchPhases) begin(name string) {
	step := cmp.Or(phaseSteps[name], name)
	if name == "" || name == fuzzer.PhaseSearching {
		step = p.searching
	}

	// Many short repetitions of a phase are one slow step.
	if step == p.step {
		return
	}
	p.end()
	if step == "" {
		return
	}

	p.step = step
	if name == fuzzer.PhaseRecording {
		step += p.buildNote()
	}
	p.done = p.slow(step)
}

// end ends the current phase, if there is one.
func (p *searchPhases) end() {
	if p.step != "" {
		p.done()
		p.step = ""
	}
}
