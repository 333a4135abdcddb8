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

// The Apply of a raft.FSM returns any value, and often nil whatever has happened. So the result of an entry is also
// read from the blocks of source that it has run. kinds.go draws the verdict from these counts.

// dispatch describes the Apply of a raft.FSM.
type dispatch struct {
	metadata.Dispatch
	// all has Branches and then Widest. centers has a cost center for each, which only counts.
	all     []metadata.Branch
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

// entryObserver records the way of the current entry through Apply.
type entryObserver struct {
	// next observes the same executions afterwards, and clears their counters.
	next canister.Observer
	// edges maps the blocks of each module to their edges.
	edges map[*canister.Module]map[int]int

	// current is nil except during an entry. entered has the centers of its branches.
	current  *dispatch
	observed bool
	entered  []int
	rejected bool
}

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

// recordUpdateResult is like answered for an update that has received arg. It also counts an entry in its branches.
func (r *Runner) recordUpdateResult(m *Method, arg []byte, result *fsm.Result) bool {
	if m.dispatch == nil {
		return r.recordResult(m.Center, result)
	}

	s, way := r.Stats, r.entries
	s.rejected = way.rejected || isFailureReply(result.Reply, s.Messages.Decode(result.Reply).Parts)
	defer func() { s.rejected = false }()

	counts := &s.Centers[m.Center]
	before := counts.Succeeded
	passed := r.recordResult(m.Center, result)
	succeeded := counts.Succeeded > before

	counts.branchesRecorded = counts.branchesRecorded || way.observed
	for _, center := range way.entered {
		s.tally(center, result)
		if succeeded && m.form != nil && !m.form.Other {
			s.Centers[center].formSucceeded = true
		}
	}

	if succeeded && m.form == nil && len(r.succeededEntries) < maxSucceededEntries {
		r.succeededEntries[maphash.Bytes(entryHashSeed, arg)] = true
	}
	return passed
}

// isFailureReply reports whether Apply has returned false, the text of an error, or a struct that reports one.
func isFailureReply(reply []byte, parts []candid.Part) bool {
	if len(parts) != 2 || parts[1].Type.Kind != candid.Text {
		return false
	}
	text := value.Contents(value.Text, reply[parts[1].Start:parts[1].End])
	if !bytes.HasPrefix(text, []byte("{")) {
		return string(text) == "false" || bytes.HasPrefix(text, []byte(`"`)) && isShortText(reply, parts[1], callresult.ErrorText)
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

// maxSucceededEntries limits Runner.accepted.
const maxSucceededEntries = 1 << 16

var entryHashSeed = maphash.MakeSeed()

// isProbablyInvalid reports whether arg is an entry for a raft.FSM that is probably no command: it has no inferred form, and has
// never succeeded. Many machines panic on such an entry by design, since it means a corrupt log.
func (r *Runner) isProbablyInvalid(m *Method, arg []byte) bool {
	if !m.IsInvalid() && !r.App(m.Canister).Last.takesUnknownCommands(m) {
		return false
	}
	return !r.succeededEntries[maphash.Bytes(entryHashSeed, arg)]
}

// maxPanickingKinds limits Runner.panicking.
const maxPanickingKinds = 2

// excusesPanic reports whether a panic of the update m for arg is not reported. If many kinds of command only ever
// panic, their inferred forms lack something. A few examples show that, and more would crowd out real warnings.
func (r *Runner) excusesPanic(m *Method, arg []byte) bool {
	if m == nil || m.dispatch == nil {
		return false
	}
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
