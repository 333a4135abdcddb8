package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// mixer is the strategy that combines the recorded logs of a raft.FSM. Each test builds only the state that it needs,
// so a bug may take the entries of several.
type mixer struct {
	// logs has the recorded calls, without labels.
	logs    [][]sequence.Step
	groups  []*entryGroup
	groupOf map[uint64]*entryGroup
	// plural has the groups with more than one entry.
	plural []*entryGroup
}

// entryGroup holds the entries that took one path through the user's code. That stands in for their kind, which may be
// unknown, so that a thousand puts do not hide one delete.
type entryGroup struct {
	// entries are distinct.
	entries []sequence.Step
	// places are those of all occurrences. untried has the indexes of those that mixer.grown is still to use.
	places  []logPlace
	untried []int
}

// logPlace is a position in a log.
type logPlace struct {
	log []sequence.Step
	at  int
}

// maxPiece limits the entries that a sequence takes from a log at once.
const maxPiece = 48

// seed runs each log as it is, and groups its entries.
func (m *mixer) seed(w *worker) error {
	m.groupOf = map[uint64]*entryGroup{}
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

func (m *mixer) addLog(w *worker, r *recording, steps []sequence.Step) error {
	w.search.runningLogs.Add(1)
	defer w.search.runningLogs.Add(-1)

	log := w.enabled(steps)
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
			m.addEntry(w, logPlace{log, i})
		}
	}
	return err
}

// addEntry adds the entry that w has just applied.
func (m *mixer) addEntry(w *worker, p logPlace) {
	group := m.groupOf[w.own.path]
	if group == nil {
		group = &entryGroup{}
		m.groupOf[w.own.path] = group
		m.groups = append(m.groups, group)
	}
	group.places = append(group.places, p)

	s := p.log[p.at]
	if hasCall(group.entries, &s) {
		return
	}
	group.entries = append(group.entries, s)
	if len(group.entries) == 2 {
		m.plural = append(m.plural, group)
	}

	if kind, typed := w.generator.commandOf(s); kind != nil {
		w.generator.Learn(typed)
	}
}

func hasCall(steps []sequence.Step, s *sequence.Step) bool {
	return slices.ContainsFunc(steps, func(other sequence.Step) bool { return other.SameCall(s) })
}

// weight implements strategy. It is high unless most kinds of generated commands succeed. Their format may be unknown,
// or known only in part, as with extensions of protobuf.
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
	if len(m.plural) > 0 && g.WithProbability(60) {
		if err := w.start(0); err != nil {
			return err
		}
		return w.steps(m.grown(g))
	}

	// The corpus has the beginnings of the logs, with their own indexes.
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
		err = w.stepsWithIndexes(m.piece(g), indexPercent)
	}
	if err != nil {
		return err
	}
	return w.finish(generate.Pick(g, []int{0, 0, 1, 4}))
}

// grown returns a log in which an entry is followed by others of its kind. The rest of the test so meets more nodes,
// keys or sessions than its author gave it.
func (m *mixer) grown(g *generator) []sequence.Step {
	group := generate.Pick(g, m.plural)
	if len(group.untried) == 0 {
		group.untried = g.Perm(len(group.places))
	}
	p := group.places[group.untried[0]]
	group.untried = group.untried[1:]

	before := p.log[max(p.at-maxPiece, 0) : p.at+1]
	after := p.log[p.at+1 : min(p.at+maxPiece, len(p.log))]

	// An entry that the log has already would mostly be refused, or change nothing.
	var added []sequence.Step
	wanted := generate.Pick(g, []int{1, 2, 3})
	for _, i := range g.Perm(len(group.entries)) {
		if s := &group.entries[i]; len(added) < wanted && !hasCall(before, s) && !hasCall(after, s) {
			added = append(added, *s)
		}
	}
	if added == nil {
		added = append(added, m.draw(g))
	}
	return slices.Concat(before, added, after)
}

// piece returns some random entries, or a part of a log with a few changes.
func (m *mixer) piece(g *generator) (steps []sequence.Step) {
	if g.WithProbability(30) {
		for range g.LogUniform(1, 12) {
			steps = append(steps, m.draw(g))
		}
		return steps
	}

	log := generate.Pick(g, m.logs)
	if g.WithProbability(40) {
		log = log[g.IntN(len(log)):]
	}
	changes := generate.Pick(g, []int{0, 10, 30})
	for _, s := range log[:min(len(log), maxPiece)] {
		if g.WithProbability(changes) {
			steps = append(steps, m.changed(g, s)...)
		} else {
			steps = append(steps, s)
		}
	}
	return steps
}

// changed returns the steps that take the place of s.
func (m *mixer) changed(g *generator, s sequence.Step) []sequence.Step {
	switch g.IntN(6) {
	case 0:
		return nil
	case 1:
		return []sequence.Step{m.draw(g)} // later entries keep their indexes
	case 2:
		return []sequence.Step{m.draw(g), s}
	case 3:
		return []sequence.Step{s, g.varied(s)}
	}
	return []sequence.Step{g.varied(s)}
}

// draw returns a random entry, which is sometimes varied. There must be one.
func (m *mixer) draw(g *generator) sequence.Step {
	s := generate.Pick(g, generate.Pick(g, m.groups).entries)
	if g.WithProbability(30) {
		return g.varied(s)
	}
	return s
}

// varied returns an entry with another value in its command. It returns s itself if that has no known format.
func (g *generator) varied(s sequence.Step) sequence.Step {
	if kind, typed := g.commandOf(s); kind != nil {
		s.Method = kind.Name
		s.Arg = g.Mutated(&kind.Signature, typed)
	}
	return s
}

// stepsWithIndexes runs steps, and gives the index of a recent entry to about the given percentage of them. Machines use
// indexes as IDs and versions, and a recorded one is stale as soon as its entry has moved.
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

// withIndex returns an entry in which one 64-bit integer is the index of one of the latest calls. It returns s itself
// if that has no such integer, or no known format.
func (g *generator) withIndex(s sequence.Step, calls *value.Call) sequence.Step {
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
func (g *generator) commandOf(s sequence.Step) (kind *runner.Method, typed []byte) {
	a := g.r.App(s.Canister)
	if a == nil || a.Last.ByName[s.Method] == nil {
		return nil, nil
	}
	return a.Last.SimilarCommand(a.Last.ByName[s.Method], s.Arg)
}
