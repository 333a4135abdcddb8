package testcmd

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/goprogram/module/callprint"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// FSMLines returns a line for each raft.FSM, with its type and its creation: the build has chosen both.
func FSMLines(modules ...workload.Module) (lines []string) {
	for _, m := range modules {
		machine := gostate.FSMOf(m.Wasm)
		if machine == nil {
			continue
		}

		text := m.Name + "." + machine.Type
		if !m.Installed {
			text += ", created by " + callprint.New(m.Wasm, m.Interface).Constructor(m.Arg)
		}
		lines = append(lines, BriefLabel("raft.FSM")+display.OneLine(text))
	}
	return lines
}

// WithFSMNotice appends to a notice what a run on a cluster does not judge of a raft.FSM. Lockstep's replicas agree
// whatever a program reads, and never call its Snapshot or Restore. Twins have judged the modules named in searched.
func WithFSMNotice(notice string, modules []workload.Module, searched ...string) string {
	var names []string
	for _, m := range modules {
		if application.IsFSM(m) && !slices.Contains(searched, m.Name) {
			names = append(names, m.Name)
		}
	}
	if names == nil {
		return notice
	}
	return strings.TrimSpace(notice + " Neither determinism nor snapshots of " + strings.Join(names, ", ") +
		" were judged: run cluster fuzz on the source.")
}

// IsFSM reports whether the named module is a raft.FSM.
func IsFSM(modules []workload.Module, name string) bool {
	return slices.ContainsFunc(modules, func(m workload.Module) bool { return m.Name == name && application.IsFSM(m) })
}
