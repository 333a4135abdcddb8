package machine

import (
	"context"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// A caller reads a result without the machine's lock. If a later entry changes it, that is a data race.

// keptResult is a result that has left the machine, with its image at that time.
type keptResult struct {
	method string
	value  any
	image  *image.Image
}

// maxKeys limits the arguments with which a getter is called after an entry.
const maxKeys = 6

// keepResult remembers the result of a method.
func (s *server) keepResult(method string, value any) {
	if value != nil && !guardsItself(reflect.TypeOf(value)) {
		kept := keptResult{method: method, value: value, image: s.Rule.Reply(value)}
		s.current.results = append(s.current.results, kept)
	}
}

// guardsItself reports whether t points to a struct that is meant to be shared, such as a store: it has a lock, or
// only methods to read it by.
func guardsItself(t reflect.Type) bool {
	if t.Kind() != reflect.Pointer || t.Elem().Kind() != reflect.Struct {
		return false
	}

	hasExported := false
	for f := range t.Elem().Fields() {
		if strings.HasPrefix(strings.TrimPrefix(f.Type.String(), "*"), "sync.") {
			return true
		}
		hasExported = hasExported || f.IsExported()
	}
	return !hasExported && t.NumMethod() > 0
}

// checkResults reports the first earlier result that has changed, apart from those of the skipped methods. Without one,
// it calls the getters again.
func (s *server) checkResults(r *protocol.Request, out *protocol.Response) {
	for _, kept := range s.current.results {
		if slices.Contains(r.Skipped, kept.method) {
			continue
		}
		if found := image.Distinct(kept.image, s.Rule.Reply(kept.value)); len(found) > 0 {
			before, after := found[0].Sides()
			out.Changed = &protocol.ChangedResult{Method: kept.method, Path: found[0].Path, Before: before, After: after}
			return
		}
	}

	state, _ := s.Rule.Read(s.current.fsm)
	keys := keysIn(state, nil, map[*image.Image]bool{})
	for _, name := range s.Getters {
		for _, receiver := range s.current.receivers {
			if method := reflect.ValueOf(receiver).MethodByName(name); method.IsValid() {
				controlled(r, out, func() { s.callGetter(name, method, keys) })
			}
		}
	}
}

// callGetter calls a method with each key that fits its parameters, and keeps the results.
func (s *server) callGetter(name string, method reflect.Value, keys []string) {
	defer func() { _ = recover() }() // the server may never call it with such arguments

	if method.Type().NumIn() == 0 {
		keys = []string{""}
	}
	for _, key := range keys {
		args, ok := argumentsOf(method.Type(), key)
		if !ok {
			continue
		}
		for _, result := range method.Call(args) {
			s.keepResult(name, result.Interface())
		}
	}
}

// argumentsOf returns key as each of a function's parameters, if all are texts, integers or contexts.
func argumentsOf(function reflect.Type, key string) (args []reflect.Value, ok bool) {
	number, err := strconv.ParseUint(key, 10, 63)
	for t := range function.Ins() {
		switch zero := reflect.Zero(t); {
		case t == reflect.TypeFor[context.Context]():
			args = append(args, reflect.ValueOf(context.Background()))
		case t.Kind() == reflect.String, t == reflect.TypeFor[[]byte]():
			args = append(args, reflect.ValueOf(key).Convert(t))
		case err == nil && (zero.CanInt() || zero.CanUint()):
			args = append(args, reflect.ValueOf(number).Convert(t))
		default:
			return nil, false
		}
	}
	return args, true
}

// keysIn appends the first keys of each map in a state.
func keysIn(m *image.Image, keys []string, seen map[*image.Image]bool) []string {
	const perMap = 2
	if m == nil || seen[m] {
		return keys
	}
	seen[m] = true

	for i, p := range m.Parts {
		if len(keys) == maxKeys || m.Form != image.Record && i == perMap {
			break
		}
		key := strings.TrimSuffix(strings.TrimPrefix(p.Name, "["), "]")
		if text, err := strconv.Unquote(key); err == nil {
			key = text
		}
		if m.Form == image.Table && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
		keys = keysIn(p.Image, keys, seen)
	}
	return keys
}
