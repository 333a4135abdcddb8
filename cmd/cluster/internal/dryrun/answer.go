package dryrun

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// note is an answer that is no value, such as an error.
type note string

const (
	// panicked stands for all panics. Their texts have line numbers, which any edit changes.
	panicked  note = "a panic"
	refused   note = "the argument is refused"
	outOfFuel note = "out of fuel"
	absent    note = "nothing"
)

// failureOf returns the answer of a call that has no reply.
func failureOf(result fsm.Result) (_ note, failed bool) {
	switch {
	case result.Status == fsm.StatusTrapped:
		return panicked, true
	case result.Status == fsm.StatusOutOfFuel:
		return outOfFuel, true
	}
	return refused, !succeeded(result)
}

// answerTo returns a result of one side of a call as a tree. The new version's lacks the fields that it has added.
func (r *rehearsal) answerTo(p *probe, c *call, s side, result fsm.Result) any {
	switch {
	case c.json != nil:
		return r.jsonAnswer(p, result, s)
	case s == beforeUpgrade:
		return r.old.answer(p.export, result)
	}
	oldType, _ := r.old.answerType(p.export)
	toOld := conversion{integer: keepInteger, otherNames: r.currentNames}
	return toOld.conform(r.next.answer(p.export, result), oldType)
}

// answer returns the result of a call in Candid as a tree, with its constants by name.
func (v *version) answer(method string, result fsm.Result) any {
	if failure, failed := failureOf(result); failed {
		return failure
	}

	text, err := candidjson.Decode(result.Reply, v.signature(method).Results)
	tree, errJSON := parseJSON(text)
	if err != nil || errJSON != nil {
		return note(fmt.Sprintf("%x", result.Reply))
	}

	t, mayFail := v.answerType(method)
	if cases, _ := tree.(map[string]any); mayFail {
		if failure, failed := cases["Err"]; failed {
			return note("error " + clientjson.Literal(failure))
		}
		tree = cases["Ok"]
	}

	// A result of type any is JSON in a text.
	if text, _ := tree.(string); strings.ContainsAny(text, "[{") && json.Valid([]byte(text)) {
		tree, _ = parseJSON(text)
	}
	return conform(tree, t, v.toName)
}

// answerType returns the type of a method's results without their error, and whether they have one.
func (v *version) answerType(method string) (t *candid.Type, mayFail bool) {
	results := v.signature(method).Results
	if len(results) != 1 {
		return tupleOf(results), false
	}

	t = results[0].Resolved()
	ok := slices.IndexFunc(t.Fields, func(f candid.Field) bool { return f.Name == "Ok" })
	if t.Kind == candid.Variant && ok >= 0 {
		return t.Fields[ok].Type, true
	}
	return t, false
}

// difference is a part in which two answers differ.
type difference struct {
	// field is path without its keys and indices.
	path, field   string
	before, after any
	// isOrder is set for two lists with the same elements.
	isOrder bool
}

// unordered has the fields of a method's answers that are lists in random order.
type unordered map[string]bool

// compare returns the first difference between two answers, or nil.
func (u unordered) compare(before, after any) *difference {
	return u.narrow(difference{before: before, after: after})
}

// narrow returns the first difference at or below d, or nil.
func (u unordered) narrow(d difference) *difference {
	if reflect.DeepEqual(d.before, d.after) {
		return nil
	}
	if reflect.TypeOf(d.before) != reflect.TypeOf(d.after) {
		return &d
	}

	switch before := d.before.(type) {
	case record:
		return u.narrowObjects(d, before, d.after.(record))
	case map[string]any:
		return u.narrowObjects(d, before, d.after.(map[string]any))
	case []any:
		return u.narrowLists(d, before, d.after.([]any))
	}
	return &d
}

func (u unordered) narrowObjects(d difference, before, after map[string]any) *difference {
	member := func(object map[string]any, key string) any {
		if v, has := object[key]; has {
			return v
		}
		return absent
	}

	// Added members come last, so that they hide no changed one.
	added := slices.DeleteFunc(slices.Sorted(maps.Keys(after)), func(key string) bool {
		_, isOld := before[key]
		return isOld
	})
	keys := append(slices.Sorted(maps.Keys(before)), added...)

	_, isRecord := d.before.(record)
	for _, key := range keys {
		inner := difference{path: fmt.Sprintf("%s[%q]", d.path, key), field: d.field + "[]",
			before: member(before, key), after: member(after, key)}
		if isRecord {
			inner.path, inner.field = d.path+"."+key, d.field+"."+key
		}
		if found := u.narrow(inner); found != nil {
			return found
		}
	}
	return nil
}

func (u unordered) narrowLists(d difference, before, after []any) *difference {
	textsBefore, textsAfter := canonicalTexts(before), canonicalTexts(after)
	switch {
	case u[d.field]:
		before, after = sortedBy(before, textsBefore), sortedBy(after, textsAfter)
	case !slices.Equal(textsBefore, textsAfter):
		slices.Sort(textsBefore)
		slices.Sort(textsAfter)
		if slices.Equal(textsBefore, textsAfter) {
			d.isOrder = true
			return &d
		}
	}

	element := func(list []any, i int) any {
		if i < len(list) {
			return list[i]
		}
		return absent
	}
	for i := range max(len(before), len(after)) {
		inner := difference{path: fmt.Sprintf("%s[%d]", d.path, i), field: d.field + "[]",
			before: element(before, i), after: element(after, i)}
		if found := u.narrow(inner); found != nil {
			return found
		}
	}
	return nil
}

// canonicalTexts returns a text for each element that does not depend on the order of the lists within it.
func canonicalTexts(list []any) []string {
	texts := make([]string, len(list))
	for i, element := range list {
		texts[i] = canonicalText(element)
	}
	return texts
}

func canonicalText(v any) string {
	var parts []string
	switch v := v.(type) {
	case record:
		return canonicalText(map[string]any(v))
	case map[string]any:
		for key, member := range v {
			parts = append(parts, fmt.Sprintf("%q:%s", key, canonicalText(member)))
		}
	case []any:
		parts = canonicalTexts(v)
	default:
		return fmt.Sprintf("%#v", v)
	}
	slices.Sort(parts)
	return "(" + strings.Join(parts, ",") + ")"
}

// sortedBy returns the elements in the order of their texts. Elements with equal texts, such as [1,2] and [2,1], are in
// the order of their JSON.
func sortedBy(list []any, texts []string) []any {
	order := make([]int, len(list))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int {
		if texts[i] != texts[j] {
			return cmp.Compare(texts[i], texts[j])
		}
		return cmp.Compare(clientjson.Literal(list[i]), clientjson.Literal(list[j]))
	})

	sorted := make([]any, len(list))
	for to, from := range order {
		sorted[to] = list[from]
	}
	return sorted
}

// answerText returns a part of an answer for a reader.
func answerText(v any) string {
	switch v.(type) {
	case note, constant:
		return display.Shortened(fmt.Sprint(v))
	}
	return display.Shortened(clientjson.Literal(v))
}
