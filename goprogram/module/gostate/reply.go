package gostate

import (
	"go/token"
	"reflect"
	"slices"
)

// This file compares the replies that twins have given to the same call. A module that is built for twins keeps the Go
// results of its last call in a package variable, so they are compared like a state.

// replyType is the dynamic type of the package variable that holds those results.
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

	// A comparison starts at the roots, so the replies take their place meanwhile.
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

// readReply returns a synthetic struct whose only field, reply, has the kept results. It adds to replaced the views
// that stand for the results' errors and for the state.
func (s *State) readReply(replaced map[reference]view) value {
	s.begin(Options{})
	kept := s.types.pointee(s.types.dynamic(value{anyType, s.replyAt}))

	replaced[s.twinViews.referenceOf(s.root)] = leaf("<the state>")
	for _, e := range s.twinViews.linksOf(s.types.mustField(kept, "errors", reflect.Slice)) {
		text := s.views.errorView(s.types.mustField(e, "text", reflect.String))
		replaced[s.twinViews.referenceOf(s.types.mustField(e, "err", reflect.Interface))] = text
	}

	results := s.types.mustField(kept, "results", reflect.Interface)
	fields := []structField{{name: "reply", typeAt: results.t.at}}
	return value{&goType{kind: reflect.Struct, size: results.t.size, pointers: true, fields: fields}, results.at}
}

// reference identifies the value in an interface, by the interface's two words. A pointer has the same reference as an
// interface that holds it.
type reference struct {
	mem          *reader
	typeAt, data uint64
}

// referenceOf returns the reference of an interface or a pointer. For any other value it returns the zero reference.
func (tv *twinViewer) referenceOf(v value) reference {
	switch {
	case v.t.kind == reflect.Pointer:
		return reference{mem: tv.mem, typeAt: v.t.at, data: tv.mem.word(v.at)}
	case v.t.kind == reflect.Interface && tv.mem.word(v.at) != 0:
		return reference{mem: tv.mem, typeAt: tv.types.dynamic(v).t.at, data: tv.mem.word(v.at + wordSize)}
	}
	return reference{}
}

// replacedView returns the view that readReply has given to v.
func (tv *twinViewer) replacedView(v value) (w view, ok bool) {
	if tv.rules.comparesReplies() {
		w, ok = tv.rules.replaced[tv.referenceOf(v)]
	}
	return w, ok
}

// Member is a field of a struct type, in all instances of one module.
type Member struct {
	typeAt uint64
	name   string
}

// isPrivate reports whether a struct of the user's sends some of its fields to clients, but not the named field.
//
// The server's encoder is not known, so this assumes the rules of encoding/json. If the server sends the field in
// another way, its difference causes only a warning.
func (sc *shapeClassifier) isPrivate(t *goType, field string) bool {
	if t == nil || t.at == 0 || !sc.shapeOf(t).own {
		return false
	}

	var sent []string
	for i, f := range t.fields {
		tag, _ := sc.types.fieldDetails(t, i)
		if token.IsExported(f.name) && reflect.StructTag(tag).Get("json") != "-" {
			sent = append(sent, f.name)
		}
	}
	return len(sent) > 0 && !slices.Contains(sent, field)
}

// notePrivate records the private fields near the end of a path.
func (r *twinRules) notePrivate(shapes *shapeClassifier, path []pathStep) {
	found := &r.found
	for _, step := range path[max(0, len(path)-shownSteps):] {
		if !shapes.isPrivate(step.in, step.name) {
			continue
		}
		if m := (Member{step.in.at, step.name}); !slices.Contains(found.Private, m) {
			found.Private = append(found.Private, m)
		}
	}
}

func isError(w *view) bool { return w != nil && w.typeName == "error" }
