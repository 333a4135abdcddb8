package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// mixer is the strategy that splices and mutates the recorded logs of a raft.FSM. Each unit test builds only the state
// that it needs, so a bug may need the entries of several tests. In this file, an entry is a log entry: a call of
// Apply.
type mixer struct {
	// logs has the steps of each recorded log, without labels.
	logs   [][]sequence.Step
	groups []*entryGroup
	// groupByPath has the same elements as groups, by userCoverage.path.
	groupByPath map[uint64]*entryGroup
	// multiEntryGroups has the groups with more than one distinct entry.
	multiEntryGroups []*entryGroup
}

// entryGroup holds the entries that took one path through the user's code. The path stands in for the kind of command,
// which may be unknown. Choosing a group first keeps a thousand puts from hiding one delete.
type entryGroup struct {
	// entries are distinct.
	entries []sequence.Step
	// positions has every occurrence of the entries in a log.
	positions []logPosition
	// untried has the indexes of the positions that logWithExtraEntries has not used yet.
	untried []int
}

// logPosition is the index of a step in a log.
type logPosition struct {
	log []sequence.Step
	at  int
}

// maxSegment limits the consecutive entries that a sequence takes from a log.
const maxSegment = 48

// seed runs each log as it is, and groups its entries.
func (m *mixer) seed(w *worker) error {
	m.groupByPath = map[uint64]*entryGroup{}
	for _, r := range w.search.recordings {
		for _, f := range r.logs {
			if w.done() {
				return nil
			}
			if err := w.runSequence(1<<62, func() error { return m.addLog(w, r, f.saved.Steps) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// addLog runs one recorded log from w.base, and adds its entries to their groups.
func (m *mixer) addLog(w *worker, r *recording, steps []sequence.Step) error {
	w.search.runningLogs.Add(1)
	defer w.search.runningLogs.Add(-1)

	log := w.withoutDisabledFaults(steps)
	for i := range log {
		log[i].Label = 0
		log[i].References = nil
	}
	m.logs = append(m.logs, log)

	err := w.goTo(nil, w.base)
	for i := 0; i < len(log) && err == nil; i++ {
		// These steps come on top of Options.Steps, or a large recording would leave none for the search.
		executed := w.Executed
		err = w.step(log[i])
		w.Executed = executed

		if r.isEntry(log[i]) {
			m.addEntry(w, logPosition{log, i})
		}
	}
	return err
}

// addEntry adds the entry that w has just applied to the group of its path. Later arguments may reuse its values.
func (m *mixer) addEntry(w *worker, p logPosition) {
	group := m.groupByPath[w.userCoverage.path]
	if group == nil {
		group = &entryGroup{}
		m.groupByPath[w.userCoverage.path] = group
		m.groups = append(m.groups, group)
	}
	group.positions = append(group.positions, p)

	s := p.log[p.at]
	if hasCall(group.entries, &s) {
		return
	}
	group.entries = append(group.entries, s)
	if len(group.entries) == 2 {
		m.multiEntryGroups = append(m.multiEntryGroups, group)
	}

	if kind, typed := w.generator.commandOf(s); kind != nil {
		w.generator.Learn(typed)
	}
}

func hasCall(steps []sequence.Step, s *sequence.Step) bool {
	return slices.ContainsFunc(steps, func(other sequence.Step) bool { return other.SameCall(s) })
}

// weight implements strategy. It is high unless most kinds of generated commands succeed. Generated commands fail if
// their format is unknown, or known only in part, as with extensions of protobuf.
func (m *mixer) weight(w *worker) uint64 {
	if len(m.groups) == 0 {
		return 0
	}

	var kinds, succeeded int
	for _, r := range w.search.recordings {
		for _, kind := range r.app.Last.Methods {
			if kind.IsCommand() && !kind.IsInvalid() {
				kinds++
				succeeded += int(min(w.Stats.Centers[kind.Center].Succeeded, 1))
			}
		}
	}
	if 2*succeeded > kinds {
		return 2
	}
	return 12
}

// explore implements strategy.
func (m *mixer) explore(w *worker) error {
	g := w.generator
	g.newProfile(0)
	if len(m.multiEntryGroups) > 0 && g.WithProbability(60) {
		if err := w.startSequence(0); err != nil {
			return err
		}
		return w.steps(m.logWithExtraEntries(g))
	}

	// The corpus has prefixes of the logs, in which the entries have their recorded indexes.
	var err error
	if len(w.corpus) > 0 && g.WithProbability(60) {
		e := w.pickEntry()
		err = w.goTo(e.trace, e.after)
	} else {
		err = w.goTo(nil, w.base)
	}
	if err == nil {
		err = w.upgradeOlder(w.step)
	}

	indexPercent := generate.Pick(g, []int{0, 0, 50})
	for pieces := 1 + g.IntN(3); pieces > 0 && err == nil; pieces-- {
		err = w.stepsWithIndexes(m.randomSegment(g), indexPercent)
	}
	if err != nil {
		return err
	}
	return w.endSequence(generate.Pick(g, []int{0, 0, 1, 4}))
}

// logWithExtraEntries returns a part of a log in which one entry is followed by others of its group. The rest of the
// test then meets more nodes, keys or sessions than its author gave it.
func (m *mixer) logWithExtraEntries(g *stepGenerator) []sequence.Step {
	group := generate.Pick(g, m.multiEntryGroups)
	if len(group.untried) == 0 {
		group.untried = g.Perm(len(group.positions))
	}
	p := group.positions[group.untried[0]]
	group.untried = group.untried[1:]

	before := p.log[max(p.at-maxSegment, 0) : p.at+1]
	after := p.log[p.at+1 : min(p.at+maxSegment, len(p.log))]

	// An entry that the log has already would mostly be refused, or change nothing.
	var added []sequence.Step
	wanted := generate.Pick(g, []int{1, 2, 3})
	for _, i := range g.Perm(len(group.entries)) {
		if s := &group.entries[i]; len(added) < wanted && !hasCall(before, s) && !hasCall(after, s) {
			added = append(added, *s)
		}
	}
	if added == nil {
		added = append(added, m.randomEntry(g))
	}
	return slices.Concat(before, added, after)
}

// randomSegment returns some random entries, or a part of a log with a few mutations.
func (m *mixer) randomSegment(g *stepGenerator) (steps []sequence.Step) {
	if g.WithProbability(30) {
		for range g.LogUniform(1, 12) {
			steps = append(steps, m.randomEntry(g))
		}
		return steps
	}

	log := generate.Pick(g, m.logs)
	if g.WithProbability(40) {
		log = log[g.IntN(len(log)):]
	}
	changes := generate.Pick(g, []int{0, 10, 30})
	for _, s := range log[:min(len(log), maxSegment)] {
		if g.WithProbability(changes) {
			steps = append(steps, m.mutateStep(g, s)...)
		} else {
			steps = append(steps, s)
		}
	}
	return steps
}

// mutateStep returns the steps that replace s: it deletes s, replaces it, inserts an entry, or mutates its command.
func (m *mixer) mutateStep(g *stepGenerator, s sequence.Step) []sequence.Step {
	switch g.IntN(6) {
	case 0:
		return nil
	case 1:
		return []sequence.Step{m.randomEntry(g)} // later entries keep their indexes
	case 2:
		return []sequence.Step{m.randomEntry(g), s}
	case 3:
		return []sequence.Step{s, g.mutatedEntry(s)}
	}
	return []sequence.Step{g.mutatedEntry(s)}
}

// randomEntry returns an entry of a random group, sometimes mutated. m must have a group.
func (m *mixer) randomEntry(g *stepGenerator) sequence.Step {
	s := generate.Pick(g, generate.Pick(g, m.groups).entries)
	if g.WithProbability(30) {
		return g.mutatedEntry(s)
	}
	return s
}

// mutatedEntry returns the entry s with one value of its command changed. It returns s itself if the command has no
// known format.
func (g *stepGenerator) mutatedEntry(s sequence.Step) sequence.Step {
	if kind, typed := g.commandOf(s); kind != nil {
		s.Method = kind.Name
		s.Arg = g.Mutated(&kind.Signature, typed)
	}
	return s
}

// stepsWithIndexes applies steps, and writes the log index of a recent entry into about the given percentage of their
// commands. Machines use indexes as IDs and versions, and a recorded index is stale as soon as its entry has moved.
func (w *worker) stepsWithIndexes(steps []sequence.Step, percent int) error {
	for _, s := range steps {
		if w.generator.WithProbability(percent) {
			s = w.generator.withIndex(s, w.Calls)
		}
		if err := w.step(s); err != nil {
			return err
		}
	}
	return nil
}

// withIndex returns the entry s with one 64-bit integer replaced by the log index of one of the latest calls. It
// returns s itself if the command has no such integer, or no known format.
func (g *stepGenerator) withIndex(s sequence.Step, calls *value.Call) sequence.Step {
	for calls != nil && calls.Older != nil && g.WithProbability(50) {
		calls = calls.Older
	}
	kind, typed := g.commandOf(s)
	if kind == nil || calls == nil || calls.Index == nil {
		return s
	}

	parts, err := candid.Parts(nil, typed)
	parts = slices.DeleteFunc(parts, func(p candid.Part) bool {
		return p.Type.Kind != candid.Nat64 && p.Type.Kind != candid.Int64
	})
	if err != nil || len(parts) == 0 {
		return s
	}

	p, index := generate.Pick(g, parts), calls.Index[len(calls.Index)-8:]
	s.Method = kind.Name
	s.Arg = slices.Concat(typed[:p.Start], index, typed[p.End:])
	return s
}

// commandOf returns the kind of an entry's command, and its values as an argument of that kind. It returns nil if the
// entry has no known format.
func (g *stepGenerator) commandOf(s sequence.Step) (kind *runner.Method, typed []byte) {
	a := g.r.App(s.Canister)
	if a == nil || a.Last.ByName[s.Method] == nil {
		return nil, nil
	}
	return a.Last.SimilarCommand(a.Last.ByName[s.Method], s.Arg)
}
