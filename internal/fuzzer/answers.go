package fuzzer

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
)

// An upgrade to the module that a canister already runs should keep its state. The runner asks the same queries before
// and after such an upgrade, with no step between, and warns if an answer changes. The queries depend only on the
// sequence, so that a replay asks them too.
const (
	// recentSteps is how many of a sequence's last steps are searched for queries, and repeatedQueries how many of
	// those are asked again.
	recentSteps     = 256
	repeatedQueries = 8
	// sharedBytes is how much of the common beginning of two answers a warning shows, and answerBytes how much of each.
	sharedBytes = 20
	answerBytes = 60
)

// answer is a query with its result.
type answer struct {
	method *method
	query  fsm.Query
	result fsm.Result
}

// answersBefore returns the answers that the upgrade of a, which comes next, should keep.
func (r *runner) answersBefore(a *app) ([]answer, error) {
	c := r.named(a.Name)
	if r.only != nil && r.only.problem != ProblemState || r.releaseOf(c) != a.last || c.Outstanding > 0 {
		return nil, nil
	}
	recent := r.trace.since(max(0, r.trace.len()-recentSteps))
	recent = slices.DeleteFunc(recent, func(s step) bool { return s.canister != a.Name })
	// An argument that differs from the installation's may change the configuration, but only the first time.
	if a.UpgradeArg != nil && (a.Restored || !bytes.Equal(a.UpgradeArg, a.Arg)) &&
		!slices.ContainsFunc(recent, func(s step) bool { return s.action == actUpgrade }) {
		return nil, nil
	}
	return r.askAll(r.queriesToCompare(a, recent))
}

// queriesToCompare returns the latest queries among the recent steps of a, and each query as the user who made the
// last update that had an effect, with values from that update.
func (r *runner) queriesToCompare(a *app, recent []step) (list []answer) {
	add := func(m *method, caller, arg []byte) {
		same := func(b answer) bool {
			return b.method == m && bytes.Equal(b.query.Caller, caller) && bytes.Equal(b.query.Arg, arg)
		}
		if !r.paused(m.center) && !slices.ContainsFunc(list, same) {
			q := fsm.Query{Canister: a.Name, Method: m.name, Arg: arg, Caller: caller}
			list = append(list, answer{method: m, query: q})
		}
	}
	queries := a.last.comparedQueries()
	var update step
	for _, s := range slices.Backward(recent) {
		switch m := a.last.byName[s.method]; {
		case s.action != actCall || m == nil:
		case !m.query && !s.inert && update.action == 0:
			update = s
		case len(list) < repeatedQueries && slices.Contains(queries, m):
			add(m, s.caller, s.arg)
		}
	}
	if update.action == 0 {
		update.caller = r.owner()
	}
	for _, m := range queries {
		if len(m.args) > 0 {
			add(m, update.caller, m.args[0])
		} else if arg, ok := argumentFrom(&update, m); ok {
			add(m, update.caller, arg)
		}
	}
	return list
}

// argumentFrom returns an argument for the query m that probably asks about what an update has changed. Its principals
// are the update's caller, and its numbers, texts and blobs are the update's of the same type, in their order. The
// rest is zero or empty. ok is false if m takes a variant, a float or a reference.
func argumentFrom(update *step, m *method) (arg []byte, ok bool) {
	if !m.described {
		return propertyArg, true
	}
	parts, err := candid.Parts(nil, update.arg)
	if err != nil {
		parts = nil
	}
	var add func(t *candid.Type) bool
	add = func(t *candid.Type) bool {
		t = t.Resolved()
		c := classOf(t)
		i := slices.IndexFunc(parts, func(p candid.Part) bool { return p.Type.Kind == t.Kind && classOf(p.Type) == c })
		switch {
		case c == classPrincipal:
			arg = appendContents(arg, c, update.caller)
		case c != classNone && i >= 0:
			arg = append(arg, update.arg[parts[i].Start:parts[i].End]...)
			parts = slices.Delete(parts, i, i+1)
		case c == classInteger:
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
	arg = bytes.Clone(m.header)
	ok = haveValues(m.types) && !slices.ContainsFunc(m.types, func(t *candid.Type) bool { return !add(t) })
	return arg, ok
}

// comparedQueries returns the queries that users call. If Config.Calls names none, it returns all that are neither
// properties nor a toolchain's.
func (r *release) comparedQueries() []*method {
	queries := slices.DeleteFunc(slices.Clone(r.methods), func(m *method) bool { return !m.query })
	if len(queries) > 0 {
		return queries
	}
	for _, name := range r.module.AllQueries() {
		if m := r.byName[name]; !isToolchains(name) && !slices.Contains(r.properties(), m) {
			queries = append(queries, m)
		}
	}
	return queries
}

// askAll asks the queries of list, and returns those that have a result within their fuel.
func (r *runner) askAll(list []answer) (answered []answer, err error) {
	for _, a := range list {
		if a.result, err = r.ask(a.method, a.query); err != nil && !errors.Is(err, errCutShort) {
			return nil, err
		}
		if err == nil && a.result.Status != fsm.StatusOutOfFuel {
			answered = append(answered, a)
		}
	}
	return answered, nil
}

// compareAnswers asks the queries of before again, after the upgrade of a, and warns of each answer that has changed.
func (r *runner) compareAnswers(a *app, before []answer) error {
	for i, old := range before {
		after, err := r.askAll(before[i : i+1])
		if err != nil {
			return err
		}
		if len(after) == 0 {
			continue
		}
		r.stats.centers[a.upgrades].compared = true
		if now := &after[0].result; !sameAnswer(&old.result, now) {
			was, is := difference(r.resultText(a, &old.result), r.resultText(a, now))
			r.report(&failure{key: key{ProblemState, a.Name, old.method.name},
				subject: "the answer of " + old.method.String(), fuel: now.Fuel,
				reason: fmt.Sprintf("changes in an upgrade: from %s to %s, for %s with %s", was, is,
					r.userName(old.query.Caller), r.valueText(a.Name, old.query.Arg))})
		}
	}
	return nil
}

// sameAnswer reports whether two results of a query mean the same. It ignores the order within vectors, since an
// upgrade may reorder a hash table, and the text of a trap, which may contain addresses.
func sameAnswer(a, b *fsm.Result) bool {
	if a.Status != b.Status || a.Status == fsm.StatusRejected && a.Text != b.Text {
		return false
	}
	return bytes.Equal(a.Reply, b.Reply) || bytes.Equal(sortVectors(a.Reply), sortVectors(b.Reply))
}

// sortVectors returns a Candid message with the elements of each vector, other than a blob, in the order of their
// bytes. It returns any other message as it is.
func sortVectors(message []byte) []byte {
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return message
	}
	sorted, elements := bytes.Clone(message), map[int][][]byte{}
	for i, p := range slices.Backward(parts) { // elements before their vector
		if own := elements[i]; len(own) > 1 {
			slices.SortFunc(own, bytes.Compare)
			joined := bytes.Join(own, nil)
			copy(sorted[p.End-len(joined):], joined)
		}
		if p.Parent >= 0 && parts[p.Parent].Type.Kind == candid.Vec {
			elements[p.Parent] = append(elements[p.Parent], sorted[p.Start:p.End])
		}
	}
	return sorted
}

// resultText formats the result of a query of a, at full length.
func (r *runner) resultText(a *app, result *fsm.Result) string {
	if result.Status != fsm.StatusReplied {
		return result.Status.String() + " (" + result.Text + ")"
	}
	if text, err := candid.Decode(result.Reply, a.last.fieldNames()); err == nil {
		return r.readable(text)
	}
	return rawText(result.Reply)
}

// difference shortens two texts to the part where they begin to differ.
func difference(a, b string) (string, string) {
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
		if len(text) > answerBytes {
			return strings.ToValidUTF8(text[:answerBytes], "") + "…"
		}
		return text
	}
	return cut(a), cut(b)
}
