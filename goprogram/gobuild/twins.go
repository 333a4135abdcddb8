package gobuild

import (
	"fmt"
	"go/types"
	"path/filepath"
	"strings"

	wasmprogram "github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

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

// finishTwins redirects the calls in a module that was linked with addTwins, and adds the section that describes it.
func (a *annotator) finishTwins(wasm []byte, p *program) []byte {
	t := metadata.Twins{Local: p.local, Own: ownPaths(a.Code), Partial: a.classifier.partialMethods(p),
		Pair: p.pair.snapshot != nil}
	t.Streams = t.Pair && p.pair.streams(p.pair.restore)
	if a.fsm != nil {
		t.Pair, t.Streams = true, true
		t.PersistLocks = a.fsm.PersistLocks()
		if failure := recovered(func() { t.ServerFields = a.fsm.ServerFields() }); failure != nil {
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

// describeOtherFSMs adds the machines in the package of an ordinary program, which may be only their server.
func (a *annotator) describeOtherFSMs(t *metadata.Twins, p *program) {
	machines := a.fsmSource.Candidates()
	if machines == nil {
		return
	}
	for _, m := range machines {
		t.OtherFSMs = append(t.OtherFSMs, m.Name())
	}

	if failure := recovered(func() {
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

// appendPair adds the section that keeps generated calls away from the program's own snapshots, if it has any.
// For a raft.FSM, it keeps them from skipping indexes.
func (a *annotator) appendPair(wasm []byte, p *program) []byte {
	names := p.withheld(p.pair.has)
	if a.fsm != nil {
		names = p.withheld(func(m method) bool { return m.fn == skipToIndex })
	}
	if names != nil {
		return appendSection(wasm, wasmprogram.PrivateSection+metadata.PairMetadata, strings.Join(names, "\n"))
	}
	return wasm
}
