package shrink

import (
	"cmp"
	"context"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// This file makes counterexamples that a JSON client can send. A step's argument is in Candid, and its translation, if
// it has one, is the JSON that is sent instead. A value is in doubt if a JSON client may be unable to send it.

// dropTranslations tries to send the selected calls in Candid, without their translations, unless a value is in doubt.
// A Candid argument shrinks further, and is shown as Go would write it.
func (s *shrinker) dropTranslations(selected func(i int) bool) {
	w := clientjson.NewSmallWriter(1)
	s.tryEdit(func(steps []sequence.Step) {
		for i := range steps {
			if steps[i].Translation == nil || !selected(i) {
				continue
			}
			if m := s.method(&steps[i]); m != nil && m.Translate(w, steps[i].Arg, false).Doubt == "" {
				steps[i].Translation = nil
			}
		}
	})
}

// settleTranslations leaves each translated call with a single argument, which the other passes can simplify: the
// Candid argument if the sequence still fails with it, and otherwise the JSON.
func (s *shrinker) settleTranslations() {
	for i := 0; i < len(s.steps) && !s.exhausted(); i++ {
		if s.steps[i].Translated() != nil {
			s.dropTranslations(func(j int) bool { return j == i })
		}
	}

	s.tryEdit(func(steps []sequence.Step) {
		for i, sent := range s.target.Encoded(steps) {
			if steps[i].Translated() != nil {
				steps[i] = sent
			}
		}
	})
}

// JSONSources help to find a counterexample in JSON. Both may be nil.
type JSONSources struct {
	// Writer has learned what the program's unmarshalers accept.
	Writer *clientjson.Writer
	// Search returns another failure with the key of small, or nil.
	Search func(small *runner.Counterexample) (*runner.Counterexample, error)
}

// PreferJSON returns a failure with the key of f whose values a client of /v2/json can send. f must be shrunk, and is
// itself the result if none of its values is in doubt. If no such failure is found, PreferJSON returns f, and a note
// that says so.
//
// A violation may need a value for which no JSON is known, such as a NaN in a saved sequence, or a value that only an
// unmarshaler can make. It is still a violation, but a user whose clients send JSON would dismiss it. The search
// decides afterwards about a value that an unmarshaler refuses.
func PreferJSON(ctx context.Context, r *runner.Runner, f *runner.Counterexample,
	from JSONSources) (_ *runner.Counterexample, note string, err error) {
	w := cmp.Or(from.Writer, clientjson.NewSmallWriter(1))
	translated, doubt, err := translate(ctx, r, f, w)
	if err != nil {
		return translated, "", err
	}
	if doubt == "" {
		translated.OfGivenEntries = f.OfGivenEntries
		return translated, "", nil
	}

	// The failure does not survive translation. The search may find another one with the same key that does.
	note = "No counterexample was found that a client of /v2/json can send: " + doubt +
		". Other routes and other Rafts can pass that value."
	if from.Search == nil {
		return f, note, nil
	}
	other, err := from.Search(f)
	if other == nil || err != nil {
		return f, note, err
	}

	other, _, err = Minimize(r, other, violationWork/2, func() bool { return ctx.Err() != nil })
	if err == nil {
		other, doubt, err = translate(ctx, r, other, w)
	}
	if doubt != "" {
		return f, note, err
	}
	return other, "", err
}

// translate tries to send in JSON each call of f that has a value in doubt. If the failure does not survive that, it
// returns f and a clause that names the value, such as "Set gets the number NaN". Otherwise it returns the translated
// failure, or f if the translation has changed no value.
func translate(ctx context.Context, r *runner.Runner, f *runner.Counterexample,
	w *clientjson.Writer) (_ *runner.Counterexample, doubt string, err error) {
	stop := func() bool { return ctx.Err() != nil }
	t := &translator{shrinker: newReplayShrinker(r, f, budget{work: violationWork / 4, stop: stop}), writer: w}

	t.translateAll()
	for i := 0; i < len(t.steps); i++ {
		if a := t.translation(&t.steps[i], false); a.Doubt != "" && !t.translateStep(i) {
			app := r.App(t.steps[i].Canister)
			return f, app.GoMethods[t.method(&t.steps[i]).Export] + " gets " + a.Doubt, t.err
		}
	}
	if !t.altered || t.err != nil {
		return f, "", t.err
	}

	// The translation has changed values, so the sequence may shrink further.
	f, _, err = Minimize(r, t.best, violationWork/4, stop)
	return f, "", err
}

// translator turns the calls of a failure into calls in JSON.
type translator struct {
	*shrinker
	writer *clientjson.Writer
	// altered is set once a translation has changed a value, and not only its encoding.
	altered bool
}

// translation returns the JSON for the argument of a call in Candid, and zero for any other step. With vary, the JSON
// may differ from call to call.
func (t *translator) translation(s *sequence.Step, vary bool) clientjson.Argument {
	m := t.method(s)
	if m == nil || s.Translated() != nil {
		return clientjson.Argument{}
	}
	return m.Translate(t.writer, s.Arg, vary)
}

func (t *translator) setJSON(s *sequence.Step, a clientjson.Argument) {
	s.Method = t.method(s).Export
	s.Arg = a.JSON
}

// translateAll tries to translate all calls with a value in doubt in a single candidate. That mostly succeeds, and a
// long sequence could not afford a run for each call.
func (t *translator) translateAll() {
	altered := false
	kept := t.tryEdit(func(steps []sequence.Step) {
		for i := range steps {
			if a := t.translation(&steps[i], false); a.Doubt != "" && a.JSON != nil {
				t.setJSON(&steps[i], a)
				altered = altered || a.Altered
			}
		}
	})
	t.altered = kept && altered
}

// maxTranslations limits the translations that are tried for one call.
const maxTranslations = 100

// translateStep tries translations of step i, and reports whether one keeps the failure.
func (t *translator) translateStep(i int) bool {
	var tried []string
	for n := 0; n < maxTranslations && !t.exhausted(); n++ {
		a := t.translation(&t.steps[i], n > 0)
		if a.JSON == nil || slices.Contains(tried, string(a.JSON)) {
			continue
		}
		tried = append(tried, string(a.JSON))

		if t.tryEdit(func(steps []sequence.Step) { t.setJSON(&steps[i], a) }) {
			t.altered = t.altered || a.Altered
			return true
		}
	}
	return false
}
