package shrink

import (
	"cmp"
	"context"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// dropTranslations tries the calls without their translations, where a JSON client can send the same values. Candid
// shrinks further, and its calls are shown as Go would write them.
func (s *shrinker) dropTranslations(selected func(i int) bool) {
	w := clientjson.NewSmallWriter(1)
	s.change(func(steps []sequence.Step) {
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

// settleTranslations leaves each call either in Candid or in JSON, so that its argument can be simplified.
func (s *shrinker) settleTranslations() {
	for i := 0; i < len(s.steps) && !s.spent(); i++ {
		if s.steps[i].Translated() != nil {
			s.dropTranslations(func(j int) bool { return j == i })
		}
	}

	s.change(func(steps []sequence.Step) {
		for i, sent := range s.target.Encoded(steps) {
			if steps[i].Translated() != nil {
				steps[i] = sent
			}
		}
	})
}

// A violation may need a value for which no JSON is known: one that only an unmarshaler can make, or a NaN in a saved
// sequence. It is still one. But a user whose clients send JSON would dismiss it, so one in JSON is better. The search
// decides afterwards about a value that an unmarshaler refuses.

// JSONSources help to find a counterexample in JSON. Both may be nil.
type JSONSources struct {
	// Writer has learned what the program's unmarshalers accept.
	Writer *clientjson.Writer
	// Search returns another failure with the key of small, or nil.
	Search func(small *runner.Counterexample) (*runner.Counterexample, error)
}

// PreferJSON returns a failure with the key of f, which is shrunk, whose values a client of /v2/json can send. That is f
// itself if it has no others. If it finds none, it returns f, and a note that says so.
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

// translate sends each call of f in JSON whose values are in doubt. If the failure then no longer occurs, it returns a
// clause that names such a value.
func translate(ctx context.Context, r *runner.Runner, f *runner.Counterexample,
	w *clientjson.Writer) (_ *runner.Counterexample, doubt string, err error) {
	stop := func() bool { return ctx.Err() != nil }
	t := &translator{shrinker: shrinkerOn(r, f, budget{work: violationWork / 4, stop: stop}), writer: w}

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

	f, _, err = Minimize(r, t.best, violationWork/4, stop)
	return f, "", err
}

// translator turns the calls of a failure into calls in JSON.
type translator struct {
	*shrinker
	writer *clientjson.Writer
	// altered is set once a call has other values than before.
	altered bool
}

// translation returns one for a call in Candid, or zero for any other step.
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

// translateAll makes one attempt for all calls. That mostly succeeds, and a long sequence could not afford one for each.
func (t *translator) translateAll() {
	altered := false
	kept := t.change(func(steps []sequence.Step) {
		for i := range steps {
			if a := t.translation(&steps[i], false); a.Doubt != "" && a.JSON != nil {
				t.setJSON(&steps[i], a)
				altered = altered || a.Altered
			}
		}
	})
	t.altered = kept && altered
}

// maxTranslations limits those that are tried for one call.
const maxTranslations = 100

// translateStep tries translations of step i, and reports whether one keeps the failure.
func (t *translator) translateStep(i int) bool {
	var tried []string
	for n := 0; n < maxTranslations && !t.spent(); n++ {
		a := t.translation(&t.steps[i], n > 0)
		if a.JSON == nil || slices.Contains(tried, string(a.JSON)) {
			continue
		}
		tried = append(tried, string(a.JSON))

		if t.change(func(steps []sequence.Step) { t.setJSON(&steps[i], a) }) {
			t.altered = t.altered || a.Altered
			return true
		}
	}
	return false
}
