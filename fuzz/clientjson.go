package fuzz

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// translator sends some of a worker's calls in JSON, as the clients of a Go package do (see package clientjson). Most
// stay in Candid, which is faster.
//
// It has its own random numbers, so it has no effect on the search of a program to which JSON makes no difference.
type translator struct {
	w *worker
	// values and writer are nil for such a program.
	values *valuer
	writer *clientjson.Writer

	// percent is the share of the current sequence's new calls that are translated. It is 0 for most sequences.
	// freePercent is that for methods with free input, which may never succeed in Candid.
	percent, freePercent int
	// unchecked has the corpus entries whose last call is still to be repeated in JSON.
	unchecked []*entry
}

func newTranslator(w *worker) *translator {
	t := &translator{w: w}
	takesJSON := func(m *runner.Method) bool { return m.JSON != nil }
	hasJSON := func(a *runner.App) bool {
		return slices.ContainsFunc(slices.Concat(a.First.Methods, a.Last.Methods), takesJSON)
	}
	if !slices.ContainsFunc(w.Apps, hasJSON) {
		return t
	}

	const stream = 2 << 32 // apart from those of all workers and their bursts
	random := rand.New(rand.NewPCG(w.search.options.Seed, stream+uint64(w.index)))
	t.values = newValuer(w.Runner, random)
	t.values.NewMix()
	t.writer = clientjson.NewWriter(random, scalars{t.values.Generator})
	w.onNewEdge = append(w.onNewEdge, func(e *entry) {
		if e.own == newEdge && e.beforeCall != nil {
			t.unchecked = append(t.unchecked, e)
		}
	})
	return t
}

// explore runs one sequence of a strategy.
func (t *translator) explore(s *scheduled) error {
	if t.writer == nil || !s.inJSON {
		return s.explore(t.w)
	}

	t.values.NewMix()
	t.percent = generate.Pick(t.values, []int{0, 0, 0, 30, 90})
	t.freePercent = generate.Pick(t.values, []int{40, 90, 100})
	if s.spent == 0 { // a short search has few sequences
		t.percent = 50
	}
	defer func() { t.percent, t.freePercent = 0, 0 }()
	return s.explore(t.w)
}

// apply is Runner.Apply for a worker. It repairs a generated argument, and may translate that of a new call.
func (t *translator) apply(s sequence.Step) error {
	w := t.w
	if t.writer == nil || s.Action != sequence.Call || w.seeding {
		return t.applyOrTranslate(s)
	}
	m := w.methodOf(&s)
	if m == nil || m.JSON == nil {
		return w.Apply(s)
	}

	s.Arg = m.Repaired(s.Arg)
	percent := t.percent
	if m.JSON.HasFreeInput() {
		percent = t.freePercent
	}
	isTranslated := s.Label == 0 && percent > 0 && t.values.WithProbability(percent) && t.translate(&s, m, true)
	if isTranslated {
		w.Watch = runner.Watch{Center: m.Center}
	}

	err := t.applyOrTranslate(s)
	if isTranslated && err == nil {
		t.writer.Learn(w.Watch.Result.Status != fsm.StatusRejected)
	}

	// The edges of encoding/json would fill the corpus.
	if s.Translated() != nil {
		w.coverage.novelty = min(w.coverage.novelty, w.own.novelty)
	}
	return err
}

// applyOrTranslate applies s. If the runner skips it for a refused value, it sends the call in JSON instead, since the
// sequence may need its other values.
func (t *translator) applyOrTranslate(s sequence.Step) error {
	w := t.w
	refused := w.Refused
	err := w.Apply(s)
	if err != runner.ErrSkipped || w.Refused == refused {
		return err
	}

	m := w.methodOf(&s)
	if m == nil || !t.translate(&s, m, true) {
		return err
	}
	w.Watch = runner.Watch{Center: m.Center}
	if err = w.Apply(s); err == nil {
		t.writer.Learn(w.Watch.Result.Status != fsm.StatusRejected)
	}
	w.coverage.novelty = min(w.coverage.novelty, w.own.novelty)
	return err
}

// translate gives s, which is a call of m, a new translation. It reports whether there is one.
func (t *translator) translate(s *sequence.Step, m *runner.Method, vary bool) bool {
	t.values.Canister = m.Canister
	a := m.Translate(t.writer, s.Arg, vary)
	if a.JSON == nil || len(a.JSON) > generate.MaxBytes {
		return false
	}
	s.Translation = &sequence.Translation{From: s.Arg, JSON: a.JSON}
	return true
}

// variations is the number of varied translations of a call that has reached a new edge.
const variations = 3

// follow repeats in JSON each call that has reached a new edge of the user's code. So the result of a branch passes
// through json.Marshal however seldom a strategy gets there.
func (t *translator) follow() (err error) {
	w := t.w
	for len(t.unchecked) > 0 && err == nil && !w.done() {
		e := t.unchecked[0]
		t.unchecked = t.unchecked[1:]

		// An entry that has left the corpus has lost its saved states.
		isCall := e.trace != nil && e.trace.Action == sequence.Call && e.trace.Times == 0
		if isCall && e.beforeCall != nil && slices.Contains(w.corpus, e) {
			err = w.runSequence(shortWork, func() error { return t.repeatLastCall(e) })
		}
	}
	return err
}

func (t *translator) repeatLastCall(e *entry) error {
	w := t.w
	w.pinned = e.beforeCall
	for i := range 1 + variations {
		if err := w.goTo(nil, w.pinned); err != nil {
			return err
		}

		s := e.trace.Step
		if m := w.methodOf(&s); m == nil || !t.translate(&s, m, i > 0) {
			return nil
		}
		if err := w.step(s); err != nil {
			return err
		}
	}
	return nil
}

// scalars implements clientjson.Values.
type scalars struct{ *generate.Generator }

// maxFreeText bounds the strings in generated JSON, of which one argument may have hundreds.
const maxFreeText = 1100

func (s scalars) Text() string {
	text := value.Contents(value.Text, s.AppendValue(nil, &candid.Type{Kind: candid.Text}, 0))
	return strings.ToValidUTF8(string(text[:min(len(text), maxFreeText)]), "")
}
