package gotest

import (
	"fmt"
	"go/types"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// A program issues other random IDs in a native test than it did in the failure, so the test cannot repeat them as
// literals. This file stores each value of a reply that a later call needs in a variable, and passes that instead.

// ScenarioReference says that a value in a call's argument came from an earlier reply.
type ScenarioReference struct {
	// Value is the text or blob, or the integer in decimal.
	Value     string
	IsInteger bool
	// Step is the number of the call that replied with the value.
	Step int
	// Path locates the value in that reply: the number of a result, followed by IDs of fields and cases, and by indexes
	// in lists.
	Path []uint32
}

// replyVariable is a variable of the generated test that holds a value from a reply.
type replyVariable struct {
	ScenarioReference
	name string
	typ  types.Type
	// used is set once an argument uses the variable.
	used bool
}

// selection is a Go expression for a value within the results of a call, such as "reply3.Items[0].ID".
type selection struct {
	expr string
	typ  types.Type
	// guards are the conditions under which expr does not panic, such as "len(reply3.Items) > 0". The test needs them,
	// since the call may return an error once the bug is fixed.
	guards []string
	// field is the name of the innermost field, or "".
	field string
	// addressable is set if the value has an address in the module too.
	addressable bool
}

// referencesTo returns the references of all calls to the reply of a step, one for each distinct value.
func (s *Scenario) referencesTo(step int) (all []ScenarioReference) {
	for _, c := range s.Calls {
		for _, r := range c.References {
			known := func(other ScenarioReference) bool { return other.Value == r.Value }
			if r.Step == step && !slices.ContainsFunc(all, known) {
				all = append(all, r)
			}
		}
	}
	return all
}

// writeCallWithVariables writes a call of fn, and stores in variables the values of its results that later calls refer
// to. If there is no such value that Go can select, it writes nothing and returns false. The later calls then use
// literals.
func (w *testWriter) writeCallWithVariables(c ScenarioCall, fn *types.Func, call string) bool {
	references := w.scenario.referencesTo(c.Step)
	if len(references) == 0 {
		return false
	}
	results, _ := gotypes.Results(fn)
	names := w.resultNames(c, fn)

	var assignments []string
	for _, r := range references {
		s, ok := w.selectResult(fn, names, r.Path)
		if codec.IsJSON(c.Arg) && !codec.WantsTypedReply(c.Arg) {
			s, ok = selectInJSON(results, names, r)
		}
		if !ok {
			s, ok = w.selectInJSONValue(fn, names, c.Reply, r)
		}
		if !ok {
			continue
		}

		k := &replyVariable{ScenarioReference: r, name: w.declare(variableName(s.field, c.Step)), typ: s.typ}
		w.variables = append(w.variables, k)
		assignments = append(assignments, w.assignment(k, s, c.Times > 1))
	}
	if assignments == nil {
		// The caller may declare the names again, and a second reply3 would become reply32.
		for _, name := range names {
			delete(w.taken, name)
		}
		return false
	}

	w.repeat(c, w.loggedCall(c, call, names)+"\n"+strings.Join(assignments, "\n"))
	return true
}

// resultNames reserves a variable name for each result of a call of fn except a final error: reply3, reply3x and so on.
func (w *testWriter) resultNames(c ScenarioCall, fn *types.Func) (names []string) {
	results, _ := gotypes.Results(fn)
	for i := range results {
		names = append(names, w.declare(fmt.Sprintf("reply%d%s", c.Step, strings.Repeat("x", i))))
	}
	return names
}

// assignment returns the statement that sets k to the selected value. If that statement will be inside an if or a loop,
// assignment first writes a declaration of k, so that later calls can see it.
func (w *testWriter) assignment(k *replyVariable, s selection, inLoop bool) string {
	if len(s.guards) == 0 && !inLoop {
		return k.name + " := " + s.expr
	}

	w.printf("var %s %s", k.name, w.typeText(k.typ))
	if len(s.guards) == 0 {
		return k.name + " = " + s.expr
	}
	return fmt.Sprintf("if %s {\n%s = %s\n}", strings.Join(s.guards, " && "), k.name, s.expr)
}

// variableName returns a name such as "orderID3" for a field in the reply of a step.
func variableName(field string, step int) string {
	if field == "" {
		field = "Value"
	}
	word, _, _ := strings.Cut(codec.SnakeCase(field), "_")
	rest := []rune(field)[len([]rune(word)):]
	return word + string(rest) + strconv.Itoa(step)
}

// selectResult returns the expression for the scalar at a path in the reply of fn. names are the variables that hold
// the results of fn. ok is false if Go cannot select the value.
func (w *testWriter) selectResult(fn *types.Func, names []string, path []uint32) (s selection, ok bool) {
	results, fails := gotypes.Results(fn)
	if fails { // the results are in the case Ok, and in a tuple if there are several
		if len(path) < 2 || path[0] != 0 {
			return s, false
		}
		if path = path[2:]; len(results) == 1 {
			path = slices.Concat([]uint32{0}, path)
		}
	}

	if slices.Contains(path, codec.JSONFieldID) { // selectInJSONValue handles that
		return s, false
	}
	if len(path) == 0 || int(path[0]) >= len(results) {
		return s, false
	}

	s = selection{expr: names[path[0]], typ: results[path[0]]}
	for _, id := range path[1:] {
		if !s.enter(id) {
			return s, false
		}
	}
	s.dereference(false)
	return s, isScalar(s.typ)
}

// dereference moves s through all pointers, with a guard for each. If a field follows, a pointer to a struct needs no
// explicit dereference.
func (s *selection) dereference(beforeField bool) {
	for {
		p, ok := s.typ.Underlying().(*types.Pointer)
		if !ok {
			return
		}
		s.guards = append(s.guards, s.expr+" != nil")
		s.typ = p.Elem()
		s.addressable = true
		if !gotypes.IsStruct(s.typ) || !beforeField {
			s.expr = "(*" + s.expr + ")"
		}
	}
}

// enter moves s to the field with the Candid ID id, or to the element with that index, and reports whether it could. It
// fails for a map, whose entries have no index in Go.
func (s *selection) enter(id uint32) bool {
	s.dereference(true)
	switch u := s.typ.Underlying().(type) {
	case *types.Slice:
		s.addressable = true
		s.guards = append(s.guards, fmt.Sprintf("len(%s) > %d", s.expr, id))
		s.expr, s.typ = fmt.Sprintf("%s[%d]", s.expr, id), u.Elem()
		return true
	case *types.Array:
		s.expr, s.typ = fmt.Sprintf("%s[%d]", s.expr, id), u.Elem()
		return true
	case *types.Struct:
		for f := range u.Fields() {
			if candid.Hash(codec.SnakeCase(f.Name())) == id {
				s.expr, s.typ, s.field = s.expr+"."+f.Name(), f.Type(), f.Name()
				return true
			}
		}
	}
	return false
}

// isSentAsText reports whether messages carry t as the text of its MarshalText.
func isSentAsText(t types.Type) bool {
	return gotypes.IsText(t) && !gotypes.EmbedsText(t) && !gotypes.IsBasicWith(t, types.IsNumeric|types.IsBoolean) &&
		!gotypes.IsNamed(t, "time", "Time")
}

// isScalar reports whether messages carry t as a text, a blob or an integer.
func isScalar(t types.Type) bool {
	return gotypes.IsBasicWith(t, types.IsString|types.IsInteger) || isSentAsText(t) || gotypes.IsBytes(t)
}

// fromReply returns an expression of type t that computes the value r from the variables of earlier replies, or "" if r
// uses none. In an encoded command, each such value is replaced within the text.
func (l *literals) fromReply(t types.Type, r candid.Raw) string {
	if len(l.references) == 0 || !isScalar(t) || gotypes.IsNamed(t, "time", "Duration") {
		return ""
	}

	isInteger := gotypes.IsBasicWith(t, types.IsInteger)
	text, err := r.Text()
	if isInteger {
		text = l.integer(r).ExactString()
	} else if err != nil {
		blob, _ := r.Blob() // value reports the error if r is no blob either
		text = string(blob)
	}

	var pairs []string
	for _, k := range l.referredVariables() {
		switch {
		case k.Value == text && k.IsInteger == isInteger:
			return l.converted(k, t)
		case l.isCommand && !isInteger && strings.Contains(text, k.Value):
			pairs = append(pairs, strconv.Quote(k.Value), l.textOf(k))
		}
	}
	if pairs == nil {
		return ""
	}
	return l.fromText(t,
		fmt.Sprintf("%s(%s).Replace(%q)", l.std("strings", "NewReplacer"), strings.Join(pairs, ", "), text))
}

// converted returns an expression that converts the variable k to the type t.
func (l *literals) converted(k *replyVariable, t types.Type) string {
	k.used = true
	switch {
	case types.Identical(k.typ, t):
		return k.name
	case k.IsInteger:
		return l.typeText(t) + "(" + k.name + ")"
	}
	return l.fromText(t, l.textOf(k))
}

// textOf returns a string expression for the variable k, in the form in which a message carries its value.
func (l *literals) textOf(k *replyVariable) string {
	k.used = true
	switch {
	case k.IsInteger:
		return fmt.Sprintf(`%s("%%d", %s)`, l.std("fmt", "Sprintf"), k.name)
	case isSentAsText(k.typ):
		return fmt.Sprintf("func() string {\nv, _ := %s.MarshalText()\nreturn string(v)\n}()", k.name)
	case gotypes.IsBytes(k.typ):
		return "string(" + k.name + "[:])"
	case types.Identical(k.typ, types.Typ[types.String]):
		return k.name
	}
	return "string(" + k.name + ")"
}

// fromText is the inverse of textOf: it converts the string expression text to the type t.
func (l *literals) fromText(t types.Type, text string) string {
	switch {
	case isSentAsText(t):
		return fmt.Sprintf("func() (v %s) {\n_ = v.UnmarshalText([]byte(%s))\nreturn v\n}()", l.typeText(t), text)
	case gotypes.Is[*types.Array](t):
		return fmt.Sprintf("func() (v %s) {\ncopy(v[:], %s)\nreturn v\n}()", l.typeText(t), text)
	case types.Identical(t, types.Typ[types.String]):
		return text
	}
	return l.typeText(t) + "(" + text + ")"
}
