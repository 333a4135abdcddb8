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

// jsonTranslator sends some of a worker's calls in JSON, as the clients of a Go package do (see package clientjson), so
// that the program's marshalers and unmarshalers are tested too. Most calls stay in Candid, which is faster.
//
// It has its own random numbers, so it has no effect on the search of a program to which JSON makes no difference.
type jsonTranslator struct {
	w *worker
	// values and writer are nil if no method needs calls in JSON.
	values *valueGenerator
	writer *clientjson.Writer

	// percent is the percentage of the current sequence's new calls that are translated. It is 0 for most sequences.
	percent int
	// freePercent replaces percent for methods that take JSON whose structure their Candid types do not show. Such a
	// method may never succeed in Candid.
	freePercent int
	// unchecked has the corpus entries whose last call is still to be repeated in JSON.
	unchecked []*corpusEntry
}

func newTranslator(w *worker) *jsonTranslator {
	t := &jsonTranslator{w: w}
	takesJSON := func(m *runner.Method) bool { return m.JSON != nil }
	hasJSON := func(a *runner.App) bool {
		return slices.ContainsFunc(slices.Concat(a.First.Methods, a.Last.Methods), takesJSON)
	}
	if !slices.ContainsFunc(w.Apps, hasJSON) {
		return t
	}

	const stream = 2 << 32 // apart from those of all workers and their bursts
	random := rand.New(rand.NewPCG(w.search.options.Seed, stream+uint64(w.index)))
	t.values = newValueGenerator(w.Runner, random)
	t.values.NewMix()
	t.writer = clientjson.NewWriter(random, scalars{t.values.Generator})
	w.onNewEdge = append(w.onNewEdge, func(e *corpusEntry) {
		if e.userNovelty == newEdge && e.beforeCall != nil {
			t.unchecked = append(t.unchecked, e)
		}
	})
	return t
}

// explore runs one sequence of a strategy, and chooses how many of its calls are translated.
func (t *jsonTranslator) explore(s *scheduledStrategy) error {
	if t.writer == nil || !s.allowsJSON {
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

// apply wraps Runner.Apply. It repairs a generated argument, and may translate the argument of a new call to JSON.
func (t *jsonTranslator) apply(s sequence.Step) error {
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

	// Only the user's code counts as new coverage here. The edges of encoding/json would fill the corpus.
	if s.Translated() != nil {
		w.coverage.novelty = min(w.coverage.novelty, w.userCoverage.novelty)
	}
	return err
}

// applyOrTranslate applies s. If the runner skips s for a value that an unmarshaler refuses, it sends the call in JSON
// instead, since the sequence may need the call's other values.
func (t *jsonTranslator) applyOrTranslate(s sequence.Step) error {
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
	w.coverage.novelty = min(w.coverage.novelty, w.userCoverage.novelty)
	return err
}

// translate sets s.Translation to a JSON form of the argument, and reports whether there is one. s is a call of m. With
// vary, the writer mostly changes something that only JSON can express.
func (t *jsonTranslator) translate(s *sequence.Step, m *runner.Method, vary bool) bool {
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

// afterSequence repeats in JSON each call that has reached a new edge of the user's code. The result of every branch
// thus passes through json.Marshal, however seldom a strategy gets there.
func (t *jsonTranslator) afterSequence() (err error) {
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

// repeatLastCall makes the last call of e again in JSON: first in its plain form, and then in varied forms.
func (t *jsonTranslator) repeatLastCall(e *corpusEntry) error {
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
