package gostate

import (
	"go/token"
	"reflect"
	"slices"
)

// replyType is the type of the value by which a module for twins shows the results of its last call.
const replyType = "*twin.keptReply"

// FindReply prepares CompareReplies, for s and the states that are reopened from it.
func (s *State) FindReply() error {
	s.begin(Options{Steps: openSteps})
	return catchFailure(func() {
		if s.replyAt = s.findInterface(replyType); s.replyAt == 0 {
			fail("the module does not keep its replies")
		}
	})
}

// CompareReplies is like CompareTwins for the results of the last call that has kept them. It compares errors by their
// texts, and does not follow a pointer to the whole state. All paths begin with "reply".
func CompareReplies(a, b *State, t TwinOptions, o Options) (TwinChanges, error) {
	rules := newTwinRules(t)
	rules.replaced = map[reference]view{}

	rootA, rootB := a.root, b.root
	defer func() { a.root, b.root = rootA, rootB }()
	err := catchFailure(func() {
		a.root, b.root = a.readReply(rules.replaced), b.readReply(rules.replaced)
	})
	if err != nil {
		return TwinChanges{}, err
	}
	return rules.compare(a, b, o)
}

// readReply returns a struct with the kept results as its field reply. It adds their errors and the state to replaced.
func (s *State) readReply(replaced map[reference]view) value {
	s.begin(Options{})
	kept := s.pointee(s.dynamic(value{anyType, s.replyAt}))

	replaced[s.referenceOf(s.root)] = leaf("<the state>")
	for _, e := range s.linksOf(s.mustField(kept, "errors", reflect.Slice)) {
		text := s.errorView(s.mustField(e, "text", reflect.String))
		replaced[s.referenceOf(s.mustField(e, "err", reflect.Interface))] = text
	}

	results := s.mustField(kept, "results", reflect.Interface)
	fields := []structField{{name: "reply", typeAt: results.t.at}}
	return value{&goType{kind: reflect.Struct, size: results.t.size, pointers: true, fields: fields}, results.at}
}

// reference is the two words of an interface. A pointer has those of an interface that holds it.
type reference struct {
	state        *State
	typeAt, data uint64
}

// referenceOf returns the reference of an interface or a pointer. For any other value it returns the zero reference.
func (s *State) referenceOf(v value) reference {
	switch {
	case v.t.kind == reflect.Pointer:
		return reference{state: s, typeAt: v.t.at, data: s.word(v.at)}
	case v.t.kind == reflect.Interface && s.word(v.at) != 0:
		return reference{state: s, typeAt: s.dynamic(v).t.at, data: s.word(v.at + wordSize)}
	}
	return reference{}
}

// replacedView returns the view that readReply has given to v.
func (s *State) replacedView(v value) (w view, ok bool) {
	if s.comparesReplies() {
		w, ok = s.twins.replaced[s.referenceOf(v)]
	}
	return w, ok
}

// Member is a field of a struct type, in all instances of one module.
type Member struct {
	typeAt uint64
	name   string
}

// isPrivate reports whether a struct of the user's sends some of its fields to clients, but not this one.
//
// The server's encoder is not known, so this assumes the rules of encoding/json. It errs towards a warning if the
// server sends the field in another way.
func (s *State) isPrivate(t *goType, field string) bool {
	if t == nil || t.at == 0 || !s.shapeOf(t).own {
		return false
	}

	var sent []string
	for i, f := range t.fields {
		if tag, _ := s.fieldDetails(t, i); token.IsExported(f.name) && reflect.StructTag(tag).Get("json") != "-" {
			sent = append(sent, f.name)
		}
	}
	return len(sent) > 0 && !slices.Contains(sent, field)
}

// notePrivate records the private fields near the end of the current path.
func (c *comparison) notePrivate() {
	found := &c.twins.found
	for _, step := range c.path[max(0, len(c.path)-shownSteps):] {
		if !c.a.isPrivate(step.in, step.name) {
			continue
		}
		if m := (Member{step.in.at, step.name}); !slices.Contains(found.Private, m) {
			found.Private = append(found.Private, m)
		}
	}
}

func isError(w *view) bool { return w != nil && w.typeName == "error" }
