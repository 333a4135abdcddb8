package dryrun

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

const (
	// argumentValues bounds the values of one argument, whose type may be recursive.
	argumentValues = 100
	// attemptsPerArgument bounds the search for arguments that differ.
	attemptsPerArgument = 4
)

// argumentWriter fills the parameters of a method with the values of one row, so that they belong together.
type argumentWriter struct {
	*version
	now    time.Time
	random *rand.Rand

	// These describe the current argument. row has the values that are not used yet.
	row  gostate.Record
	room int
	// isVaried is set if some values are chosen at random, and not by their names and types.
	isVaried bool
}

// arguments returns at most limit different lists of arguments for a method of v.
func (r *rehearsal) arguments(v *version, method string, limit int) (lists [][]any) {
	w := &argumentWriter{version: v, now: time.Unix(0, r.explorer.Time()), random: rand.New(rand.NewPCG(1, 1))}
	seen := map[string]bool{}
	for attempt := 0; attempt < limit*attemptsPerArgument && len(lists) < limit; attempt++ {
		// Each row serves twice, and a small state's rows serve again.
		turn := attempt / 2
		w.row = slices.Clone(r.rows[turn%len(r.rows)])
		w.isVaried = attempt%2 == 1 || turn >= len(r.rows)
		w.room = argumentValues

		list := []any{}
		for i, t := range v.signature(method).Args {
			list = append(list, w.value(t, v.hints.Param(method, i)))
		}
		if text := clientjson.Literal(list); !seen[text] {
			seen[text] = true
			lists = append(lists, list)
		}
	}
	return lists
}

// sometimes reports true for one in n choices of a varied argument.
func (w *argumentWriter) sometimes(n int) bool { return w.isVaried && w.random.IntN(n) == 0 }

// value returns a value for the named parameter or field. nil stands for zero.
func (w *argumentWriter) value(t *candid.Type, name string) any {
	w.room--
	switch t = t.Resolved(); {
	case w.room < 0:
		return nil
	case t.IsGoTime() || clientjson.IsValue(t) || clientjson.IsBlob(t):
		return w.scalar(t, name)
	case t.Kind == candid.Opt:
		return w.value(t.Elem, name)
	case t.Kind == candid.Vec:
		list := make([]any, min(max(w.hints.Of(t).Length, 1), argumentValues))
		for i := range list {
			list[i] = w.value(t.Elem, name)
		}
		return list
	case t.Kind == candid.Variant && len(t.Fields) > 0:
		f := t.Fields[w.random.IntN(len(t.Fields))]
		return record{f.String(): w.value(f.Type, f.Name)}
	case t.Kind == candid.Record:
		return w.record(t)
	}
	return w.scalar(t, name)
}

func (w *argumentWriter) record(t *candid.Type) record {
	// A field with a namesake in the row chooses first, so that no other takes its value.
	var named, others []candid.Field
	for _, f := range t.Fields {
		if slices.ContainsFunc(w.row, func(s gostate.Scalar) bool { return plainName(s.Name) == plainName(f.Name) }) {
			named = append(named, f)
		} else {
			others = append(others, f)
		}
	}

	fields := record{}
	for _, f := range slices.Concat(named, others) {
		if !w.sometimes(2) { // a filter with all its fields set matches little
			fields[f.String()] = w.value(f.Type, f.Name)
		}
	}
	return fields
}

// scalar takes the value from the row that suits a parameter best, or makes one up.
func (w *argumentWriter) scalar(t *candid.Type, name string) any {
	best, bestScore := -1, -1
	isBlind := w.sometimes(3)
	for i, s := range w.row {
		score := w.score(s, t, name)
		if isBlind && score >= 0 {
			score = w.random.IntN(100)
		}
		if score > bestScore && asArgument(s, t) != nil {
			best, bestScore = i, score
		}
	}
	if best < 0 || w.sometimes(3) {
		return w.madeUp(t)
	}

	v := asArgument(w.row[best], t)
	w.row = slices.Delete(w.row, best, best+1)
	return v
}

// score says how well a value suits a parameter. It is negative if the value must not be used.
func (w *argumentWriter) score(s gostate.Scalar, t *candid.Type, name string) (score int) {
	hint := w.hints.Of(t)
	switch {
	case clientjson.IsBlob(t) && hint.Length > 0 && len(s.Text) != hint.Length:
		return -1
	case hint.Type != "" && strings.HasSuffix("."+hint.Type, "."+s.Type):
		score += 8
	case len(w.shared[hint.Enum]) > 0: // a number without a name may get one in the new version
		return -1
	}

	switch wanted, has := plainName(name), plainName(s.Name); {
	case wanted == has:
		score += 4
	case len(wanted) > 1 && len(has) > 1 && (strings.Contains(wanted, has) || strings.Contains(has, wanted)):
		score++
	}
	if s.IsKey {
		score += 2
	}
	return score
}

func plainName(name string) string {
	return strings.TrimSuffix(strings.ToLower(strings.ReplaceAll(name, "_", "")), "s")
}

// asArgument returns a value of the state as one of type t, or nil if it is none.
func asArgument(s gostate.Scalar, t *candid.Type) (v any) {
	isPlainText := t.Kind == candid.Text && t.GoExamples() == nil
	switch {
	case clientjson.IsBlob(t) && s.IsString:
		return base64.StdEncoding.EncodeToString([]byte(s.Text))
	case !utf8.ValidString(s.Text), isPlainText && !s.IsString:
		return nil
	case s.IsString || t.IsGoTime() || !json.Valid([]byte(s.Text)):
		v = s.Text
	default:
		v, _ = parseJSON(s.Text) // it is valid
	}

	if _, err := candidjson.Encode(clientjson.Literal([]any{v}), []*candid.Type{t}); err != nil {
		return nil
	}
	return v
}

// madeUp returns a value that is not from the state: a constant of the source, or a likely limit or bound.
func (w *argumentWriter) madeUp(t *candid.Type) any {
	hint := w.hints.Of(t)
	var texts []string
	for _, n := range slices.Concat(hint.Declared.Integers, hint.Compared.Integers) {
		texts = append(texts, fmt.Sprint(n))
	}
	texts = slices.Concat(texts, hint.Declared.Strings, hint.Compared.Strings, t.GoExamples())

	switch {
	case len(w.shared[hint.Enum]) > 0 && len(texts) > 0:
	case clientjson.IsValue(t):
		texts = slices.Concat(t.Fields[0].Type.GoExamples(), []string{"{}", "1"})
	case t.IsGoTime() && len(t.Fields) == 1:
		texts = []string{"1h", "1s", "0s", "8760h"}
	case t.IsGoTime():
		texts = []string{w.now.UTC().Format(time.RFC3339Nano), "2000-01-01T00:00:00Z", "2200-01-01T00:00:00Z"}
	case t.Kind == candid.Bool:
		texts = []string{"false", "true"}
	case t.Kind == candid.Text || clientjson.IsBlob(t):
		texts = append(texts, "", "a")
	default:
		texts = slices.Concat([]string{"10", "0", "1", "100"}, texts)
	}

	text := texts[0]
	if w.isVaried {
		text = texts[w.random.IntN(len(texts))]
	}
	return asArgument(gostate.Scalar{Text: text, IsString: t.Kind == candid.Text || clientjson.IsBlob(t)}, t)
}
