package gobuild

import (
	"fmt"
	"go/types"
	"path/filepath"
	"strings"

	wasmprogram "github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Twins are instances of a program that get the same calls, but differ in map order, random numbers or the clock. A
// search compares them to find nondeterminism. This file adds what a module needs for that, under Options.Twins.

// addTwins adds the file that links package twin into the module, and exports the program's own snapshots.
func (g *generator) addTwins(p *program) {
	if !g.settings.isSupported() { // the hooks assume the signatures of the runtime's functions
		return
	}

	guest := g.Root.ImportPath + "/" + mainDir + "/guest"
	dir := filepath.Join(g.Root.Dir, mainDir)
	link := fmt.Appendf(nil, twinsTemplate, LanguageVersion, guest, guest+"/twin")
	g.files[filepath.Join(dir, "twins.go")] = g.appendKeepReply(link, p)
	if p.pair.snapshot != nil {
		g.files[filepath.Join(dir, "snapshots.go")] = fmt.Appendf(nil, snapshotsTemplate, LanguageVersion,
			guest, guest+"/twin", metadata.SnapshotExport, metadata.RestoreExport)
	}
	if g.fsm != nil {
		g.files[filepath.Join(dir, "snapshots.go")] = fmt.Appendf(nil, fsmSnapshotsTemplate, LanguageVersion,
			guest, guest+"/twin", metadata.BeginSnapshotExport, metadata.SnapshotExport, metadata.RestoreExport)
	}
}

const twinsTemplate = `%spackage main

import (
	%q
	%q
)

func init() { twin.Link(&guest.StateConfig.Variables) }
`

const snapshotsTemplate = `%spackage main

import (
	%q
	%q
)

//go:wasmexport canister_update_%s
func ownSnapshot() {
	guest.ServeHidden(func(state any, _ []byte) ([]byte, error) {
		return twin.Snapshot(typed(construct, state).Snapshot)
	})
}

//go:wasmexport canister_update_%s
func ownRestore() {
	guest.ServeHidden(func(state any, data []byte) ([]byte, error) {
		return nil, twin.Restore(typed(construct, state).Restore, data)
	})
}
`

const fsmSnapshotsTemplate = `%spackage main

import (
	%q
	%q
)

func init() {
	guest.RaftLog.Drift = twin.TimerDrift
	guest.Schedule = twin.Schedule
}

var snapshots = twin.FSMSnapshots{
	Index: &guest.RaftLog.Last,
	Take: func(state any) (*twin.FSMSnapshot, error) {
		s, err := typed(construct, state).Snapshot()
		if s == nil || err != nil {
			return nil, err
		}
		return &twin.FSMSnapshot{Persist: func(sink *twin.Sink) error { return s.Persist(sink) }, Release: s.Release}, nil
	},
}

//go:wasmexport canister_update_%s
func beginSnapshot() {
	guest.ServeHidden(func(state any, _ []byte) ([]byte, error) { return nil, snapshots.Begin(state) })
}

//go:wasmexport canister_update_%s
func ownSnapshot() {
	guest.ServeHidden(func(state any, _ []byte) ([]byte, error) { return snapshots.Persist(state) })
}

//go:wasmexport canister_update_%s
func ownRestore() {
	guest.ServeHidden(func(state any, data []byte) ([]byte, error) {
		return nil, snapshots.Restore(typed(construct, state).Restore, data)
	})
}
`

// finishTwins redirects the calls in a module that was linked with addTwins, and appends metadata.TwinsSection.
func (a *annotator) finishTwins(wasm []byte, p *program) []byte {
	t := metadata.Twins{Local: p.local, Own: userPackagePaths(a.Code), Partial: a.classifier.partialMethods(p),
		Pair: p.pair.snapshot != nil}
	t.Streams = t.Pair && p.pair.usesStream(p.pair.restore)
	if a.fsm != nil {
		// Every raft.FSM has Snapshot and Restore, and its Restore takes a reader.
		t.Pair = true
		t.Streams = true
		t.PersistLocks = a.fsm.PersistLocks()
		if failure := catchPanic(func() { t.ServerFields = a.fsm.ServerFields() }); failure != nil {
			a.warn(a.fsm.Apply.Pos(), "the analysis of the server's fields has failed (%v)", failure)
		}
	} else {
		a.describeOtherFSMs(&t, p)
	}

	if fn := p.pair.mismatch; fn != nil {
		t.Mismatch = fn.Name() + strings.TrimPrefix(types.TypeString(fn.Type(), (*types.Package).Name), "func")
	}
	for _, l := range a.All {
		if !l.Standard && !l.IsUsers() {
			t.Libraries = append(t.Libraries, l.ImportPath)
		}
	}

	wasm, t.Hidden = redirect(wasm)
	return appendSection(wasm, metadata.TwinsSection, t.Encode())
}

// describeOtherFSMs adds to t the raft.FSM types in the package of an ordinary program. The program may be only the
// server around such a machine, and the search can then advise the user to test the machine instead.
func (a *annotator) describeOtherFSMs(t *metadata.Twins, p *program) {
	machines := a.fsmSource.Candidates()
	if machines == nil {
		return
	}
	for _, m := range machines {
		t.OtherFSMs = append(t.OtherFSMs, m.Name())
	}

	if failure := catchPanic(func() {
		for _, m := range p.methods {
			if m.kind == update && machines[0].IsProposer(m.fn) {
				t.Proposers = append(t.Proposers, m.name)
			}
		}
		t.Outline = machines[0].NativeAdvice()
	}); failure != nil {
		a.warn(machines[0].Type.Obj().Pos(), "the analysis of the machine's server has failed (%v)", failure)
	}
}

// appendExcludedMethods appends the section that lists the methods which generated calls leave out: the program's own
// Snapshot and Restore or, for a raft.FSM, the update that skips log indexes.
func (a *annotator) appendExcludedMethods(wasm []byte, p *program) []byte {
	names := p.excludedMethods(p.pair.contains)
	if a.fsm != nil {
		names = p.excludedMethods(func(m method) bool { return m.fn == skipToIndex })
	}
	if names != nil {
		return appendSection(wasm, wasmprogram.PrivateSection+metadata.PairMetadata, strings.Join(names, "\n"))
	}
	return wasm
}
