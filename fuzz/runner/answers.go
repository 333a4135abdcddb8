package runner

import (
	"bytes"
	"errors"
	"math/big"
	"slices"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/callprint"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// An upgrade to the module that a canister already runs should keep its state. The runner asks the same queries before
// and after such an upgrade, with no step between, and warns if an answer changes. The queries depend only on the
// sequence, so that a replay asks them too.
const (
	// recentSteps is the number of a sequence's last steps that are searched for queries.
	recentSteps = 256
	// repeatedQueries limits the queries among those steps that are asked again.
	repeatedQueries = 8
	// sharedBytes is the number of equal bytes that a warning shows before two answers begin to differ.
	sharedBytes = 20
	// answerBytes is the number of bytes that a warning shows of each answer.
	answerBytes = 60
)

// answer is a query with its result.
type answer struct {
	method *Method
	query  fsm.Query
	result fsm.Result
}

// shouldKeepState reports whether the state of a is to be compared across its next upgrade. That needs an upgrade to
// the module that a already runs, no outstanding calls, and no focus on another problem.
func (r *Runner) shouldKeepState(a *App) bool {
	c := r.Named(a.Name)
	if (r.focus != nil && r.focus.Problem != sequence.ProblemState) || r.ReleaseOf(c) != a.Last || c.Outstanding > 0 {
		return false
	}

	// An argument that differs from the installation's may change the configuration, but only the first time.
	otherArgument := a.UpgradeArg != nil && (a.Restored || !bytes.Equal(a.UpgradeArg, a.Arg))
	isUpgrade := func(s sequence.Step) bool { return s.Action == sequence.Upgrade }
	return !otherArgument || slices.ContainsFunc(r.recentStepsOf(a), isUpgrade)
}

func (r *Runner) recentStepsOf(a *App) []sequence.Step {
	recent := r.Trace.Since(max(0, r.Trace.Len()-recentSteps))
	return slices.DeleteFunc(recent, func(s sequence.Step) bool { return s.Canister != a.Name })
}

// answersBefore returns the answers that the upgrade of a should keep.
func (r *Runner) answersBefore(a *App) ([]answer, error) {
	return r.runQueries(r.queriesToCompare(a, r.recentStepsOf(a)))
}

// queriesToCompare returns the queries to ask before and after an upgrade of a, without results. These are the latest
// queries among the recent steps. In addition, each query method is asked once with the caller and the values of the
// last update that had an effect.
func (r *Runner) queriesToCompare(a *App, recent []sequence.Step) (list []answer) {
	add := func(m *Method, caller, arg []byte) {
		arg, fits := m.message(arg)
		same := func(b answer) bool {
			return b.method == m && bytes.Equal(b.query.Caller, caller) && bytes.Equal(b.query.Arg, arg)
		}
		if fits && !r.Paused(m.Center) && !slices.ContainsFunc(list, same) {
			q := fsm.Query{Canister: a.Name, Method: m.Export, Arg: arg, Caller: caller}
			list = append(list, answer{method: m, query: q})
		}
	}

	// Going backwards, repeat the latest queries, and find the last update that had an effect.
	queries := a.Last.comparedQueries()
	var update sequence.Step
	for _, s := range slices.Backward(recent) {
		switch m := a.Last.ByName[s.Method]; {
		case s.Action != sequence.Call || m == nil:
		case !m.Query && !s.Inert && update.Action == 0:
			update = s
		case len(list) < repeatedQueries && slices.Contains(queries, m):
			add(m, s.Caller, s.Arg)
		}
	}

	// Ask every query about that update. Without an update, the owner asks with zero values.
	if update.Action == 0 {
		update.Caller = r.Owner()
	}
	for _, m := range queries {
		if len(m.Args) > 0 {
			add(m, update.Caller, m.Args[0])
		} else if arg, ok := argumentFrom(&update, m); ok {
			add(m, update.Caller, arg)
		}
	}
	return list
}

// argumentFrom returns an argument for the query m that probably asks about what an update has changed. Its principals
// are the update's caller, and its numbers, texts and blobs are the update's of the same type, in their order. The
// rest is zero or empty. ok is false if m takes a variant, a float or a reference.
func argumentFrom(update *sequence.Step, m *Method) (arg []byte, ok bool) {
	if !m.Described {
		return propertyArg, true
	}
	parts, err := candid.Parts(nil, update.Arg)
	if err != nil {
		parts = nil
	}

	// add appends a value of the type t, and reports whether it can. It uses each value of the update once.
	var add func(t *candid.Type) bool
	add = func(t *candid.Type) bool {
		t = t.Resolved()
		c := value.ClassOf(t)
		i := slices.IndexFunc(parts, func(p candid.Part) bool {
			return p.Type.Kind == t.Kind && value.ClassOf(p.Type) == c
		})
		switch {
		case c == value.Principal:
			arg = value.AppendContents(arg, c, update.Caller)
		case c != value.None && i >= 0:
			arg = append(arg, update.Arg[parts[i].Start:parts[i].End]...)
			parts = slices.Delete(parts, i, i+1)
		case c == value.Integer:
			arg = candid.AppendInteger(arg, t.Kind, new(big.Int))
		case t.Kind == candid.Record:
			return !slices.ContainsFunc(t.Fields, func(f candid.Field) bool { return !add(f.Type) })
		case t.Kind == candid.Text || t.Kind == candid.Vec || t.Kind == candid.Opt || t.Kind == candid.Bool:
			arg = append(arg, 0)
		default:
			return false
		}
		return true
	}

	arg = bytes.Clone(m.Header)
	ok = value.HaveValues(m.Types) && !slices.ContainsFunc(m.Types, func(t *candid.Type) bool { return !add(t) })
	return arg, ok
}

// comparedQueries returns the queries that users call. If Config.Calls names none, it returns all that are neither
// properties nor a toolchain's.
func (r *Release) comparedQueries() []*Method {
	queries := slices.DeleteFunc(slices.Clone(r.Methods), func(m *Method) bool { return !m.Query })
	if len(queries) > 0 {
		return queries
	}
	for _, name := range r.Module.AllQueries() {
		if m := r.ByName[name]; !isToolchainExport(name) && !m.withheld && !slices.Contains(r.properties(), m) {
			queries = append(queries, m)
		}
	}
	return queries
}

// runQueries runs the queries of list, and returns those that have a result within their fuel, with that result.
func (r *Runner) runQueries(list []answer) (answered []answer, err error) {
	for _, a := range list {
		if a.result, err = r.runQuery(a.method, a.query); err != nil && !errors.Is(err, ErrCutShort) {
			return nil, err
		}
		if err == nil && a.result.Status != fsm.StatusOutOfFuel {
			answered = append(answered, a)
		}
	}
	return answered, nil
}

// compareAnswers asks the queries of before again, after the upgrade of a, and warns of each answer that has changed. A
// change is only a warning, since an answer may follow map order, a declared loss, or the form in which a hook rebuilds
// a value.
func (r *Runner) compareAnswers(a *App, before []answer) error {
	for i, old := range before {
		after, err := r.runQueries(before[i : i+1])
		if err != nil {
			return err
		}
		if len(after) == 0 {
			continue
		}
		now := &after[0].result
		if sameAnswer(&old.result, now) {
			r.Stats.Centers[a.upgradeCenter].compared = true
			continue
		}

		// An answer with random numbers changes by itself.
		again, err := r.Explorer.Read(old.query)
		if err != nil {
			return err
		}
		if again.IsRandom {
			continue
		}
		r.Stats.Centers[a.upgradeCenter].compared = true
		r.report(&Counterexample{Key: Key{sequence.ProblemState, a.Name, old.method.Name},
			subject: wording.Format("the answer of %s", wording.Method(old.method.String())), Fuel: now.Fuel,
			reason: wording.Format("changes in an upgrade: %s", r.changeText(a, &old, now))})
	}
	return nil
}

// changeText describes how the answer to a query has changed, and the query.
func (r *Runner) changeText(a *App, old *answer, now *fsm.Result) wording.Text {
	if !a.IsGoPackage() {
		was, is := differingExcerpts(r.resultText(a, &old.result), r.resultText(a, now))
		return wording.Format("from %s to %s, for %s with %s", was, is, r.UserName(old.query.Caller),
			r.valueText(a.Name, old.query.Arg))
	}

	p := callprint.New(a.Wasm, a.Interface)
	text := func(result *fsm.Result) wording.Text {
		if status := result.Status.String(); result.Status != fsm.StatusReplied {
			return wording.Format("%s (%s)", status, wording.Outcome(status, result.Text))
		}
		return wording.Verbatim(p.WholeReply(old.query.Method, result.Reply))
	}
	before, after := text(&old.result), text(now)
	was, is := differingExcerpts(before.String(), after.String())
	return wording.Format("from %s to %s, for %s", before.Edited(was), after.Edited(is),
		p.Call(old.query.Method, old.query.Arg))
}

// sameAnswer reports whether two results of a query mean the same. It ignores the order within vectors, since an
// upgrade may reorder a hash table, and the text of a trap, which may contain addresses.
func sameAnswer(a, b *fsm.Result) bool {
	if a.Status != b.Status || a.Status == fsm.StatusRejected && a.Text != b.Text {
		return false
	}
	return callresult.SameReply(a.Reply, b.Reply)
}

// resultText formats the result of a query of a, at full length.
func (r *Runner) resultText(a *App, result *fsm.Result) string {
	if result.Status != fsm.StatusReplied {
		return result.Status.String() + " (" + result.Text + ")"
	}
	if text, err := candid.Decode(result.Reply, a.Last.fieldNames()); err == nil {
		return r.Readable(text)
	}
	return rawText(result.Reply)
}

// differingExcerpts shortens two texts to the part where they begin to differ.
func differingExcerpts(a, b string) (string, string) {
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	from := same - sharedBytes
	for from > 0 && !utf8.RuneStart(a[from]) {
		from--
	}
	cut := func(text string) string {
		if from > 0 && max(len(a), len(b)) > answerBytes {
			text = "…" + text[from:]
		}
		return display.Truncated(text, answerBytes)
	}
	return cut(a), cut(b)
}
