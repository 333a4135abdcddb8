package runner

import (
	"bytes"
	"encoding/json"
	"hash/maphash"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// The Apply of a raft.FSM may return any value, and often returns nil whatever has happened. So this file also infers
// the result of an entry from coverage: which branch of Apply it has entered, and whether it has run a block that
// rejects entries. kinds.go derives the verdict from these counts.

// dispatch describes the branches of a raft.FSM's Apply, of which each applies one kind of command.
type dispatch struct {
	metadata.Dispatch
	// all holds Branches, followed by Widest.
	all []metadata.Branch
	// centers holds a cost center for each branch in all. These centers count results, and get no work.
	centers []int
}

// addDispatch prepares the counts of a, which is a raft.FSM.
func (t *Target) addDispatch(a *App) {
	d := &dispatch{Dispatch: metadata.ParseDispatch(gostate.CustomSections(a.Wasm)[metadata.DispatchSection])}
	d.all = slices.Concat(d.Branches, d.Widest)
	for range d.all {
		d.centers = append(d.centers, t.newCenter())
	}
	for _, m := range a.Last.ByName {
		if m.Export == metadata.ApplyExport {
			m.dispatch = d
		}
	}
}

// entryObserver reads from the coverage counters which blocks of Apply the current entry has run.
type entryObserver struct {
	// next observes the same executions afterwards, and clears their counters.
	next canister.Observer
	// edges maps the IDs of each module's source blocks to the indexes of their coverage counters.
	edges map[*canister.Module]map[int]int

	// current describes the Apply that is running. It is nil except during an entry.
	current *dispatch
	// observed is set if the entry has run in a module with counters for its blocks.
	observed bool
	// entered holds the cost centers of the branches that the entry has entered.
	entered []int
	// rejected is set if the entry has run one of the blocks in Dispatch.Rejections.
	rejected bool
}

// begin forgets the previous entry. d is nil if no entry follows.
func (o *entryObserver) begin(d *dispatch) {
	*o = entryObserver{next: o.next, edges: o.edges, current: d, entered: o.entered[:0]}
}

// Observe implements canister.Observer.
func (o *entryObserver) Observe(m *canister.Module, t program.Trace) {
	if d := o.current; d != nil {
		edges := o.edgesOf(m)
		ran := func(block int) bool {
			edge, ok := edges[block]
			return ok && t.Counters[edge] > 0
		}

		o.begin(d) // an entry runs again if it needs more fuel
		o.observed = len(edges) > 0
		o.rejected = slices.ContainsFunc(d.Rejections, ran)
		for i, b := range d.all {
			if ran(b.Block) {
				o.entered = append(o.entered, d.centers[i])
			}
		}
	}
	o.next.Observe(m, t)
}

func (o *entryObserver) edgesOf(m *canister.Module) map[int]int {
	if o.edges[m] == nil {
		o.edges[m] = map[int]int{}
		for i, name := range m.Program.FunctionNames() {
			if block, ok := gobuild.BlockOf(name); ok && m.Probes.FirstEdge[i] < m.Probes.FirstEdge[i+1] {
				o.edges[m][block] = m.Probes.FirstEdge[i]
			}
		}
	}
	return o.edges[m]
}

// recordUpdateResult is like recordResult for an update that has received arg. It also counts an entry of a raft.FSM in
// the branches that it has entered.
func (r *Runner) recordUpdateResult(m *Method, arg []byte, result *fsm.Result) bool {
	if m.dispatch == nil {
		return r.recordResult(m.Center, result)
	}

	s, entry := r.Stats, r.entries
	s.rejected = entry.rejected || isFailureReply(result.Reply, s.Messages.Decode(result.Reply).Parts)
	defer func() { s.rejected = false }()

	counts := &s.Centers[m.Center]
	before := counts.Succeeded
	passed := r.recordResult(m.Center, result)
	succeeded := counts.Succeeded > before

	counts.branchesRecorded = counts.branchesRecorded || entry.observed
	for _, center := range entry.entered {
		s.tally(center, result)
		if succeeded && m.form != nil && !m.form.Other {
			s.Centers[center].formSucceeded = true
		}
	}

	// Bytes without a form that have succeeded are probably a real command (see isProbablyInvalid).
	if succeeded && m.form == nil && len(r.succeededEntries) < maxSucceededEntries {
		r.succeededEntries[maphash.Bytes(entryHashSeed, arg)] = true
	}
	return passed
}

// isFailureReply reports whether the reply of Apply, which has its result as JSON text, is false, the text of an error,
// or a struct with a field that reports an error.
func isFailureReply(reply []byte, parts []candid.Part) bool {
	if len(parts) != 2 || parts[1].Type.Kind != candid.Text {
		return false
	}
	text := value.Contents(value.Text, reply[parts[1].Start:parts[1].End])
	if !bytes.HasPrefix(text, []byte("{")) {
		return string(text) == "false" ||
			(bytes.HasPrefix(text, []byte(`"`)) && isShortText(reply, parts[1], callresult.ErrorText))
	}

	var fields map[string]json.RawMessage
	_ = json.Unmarshal(text, &fields) // without fields, it is no failure
	for name, v := range fields {
		if callresult.IsErrorField(name, string(v)) {
			return true
		}
	}
	return false
}

// maxSucceededEntries limits the size of Runner.succeededEntries.
const maxSucceededEntries = 1 << 16

var entryHashSeed = maphash.MakeSeed()

// isProbablyInvalid reports whether arg is an entry for a raft.FSM that is probably no command: it has no inferred
// form, and has never succeeded. Many machines panic on such an entry by design, since it means a corrupt log.
func (r *Runner) isProbablyInvalid(m *Method, arg []byte) bool {
	if !m.IsInvalid() && !r.App(m.Canister).Last.takesUnknownCommands(m) {
		return false
	}
	return !r.succeededEntries[maphash.Bytes(entryHashSeed, arg)]
}

// maxPanickingKinds limits the length of Runner.panickingKinds.
const maxPanickingKinds = 2

// excusesPanic reports whether a panic of the update m for arg goes unreported, because it is an entry of a raft.FSM
// that is probably invalid. m may be nil.
func (r *Runner) excusesPanic(m *Method, arg []byte) bool {
	if m == nil || m.dispatch == nil {
		return false
	}

	// If the user has asked to fail on traps, only the entries that the search has made invalid are excused.
	if r.Config.IsViolation(sequence.ProblemTrap) {
		return r.App(m.Canister).isInvalidEntry(arg)
	}

	// A replay and a shrinker have no Warn, and look for one failure that may be this panic.
	if r.Warn == nil || r.App(m.Canister).isGivenEntry(arg) {
		return false
	}
	if m.form == nil || m.form.Other {
		return r.isProbablyInvalid(m, arg)
	}

	// If many kinds of command only ever panic, their inferred forms lack something. A few examples show that, and more
	// would crowd out real warnings.
	hasPassed := func(kind *Method) bool { return r.Stats.Centers[kind.Center].Passed() > 0 }
	r.panickingKinds = slices.DeleteFunc(r.panickingKinds, hasPassed)
	if hasPassed(m) || slices.Contains(r.panickingKinds, m) {
		return false
	}
	if len(r.panickingKinds) == maxPanickingKinds {
		return true
	}
	r.panickingKinds = append(r.panickingKinds, m)
	return false
}
