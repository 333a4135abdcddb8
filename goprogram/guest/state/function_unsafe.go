package state

import (
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// A top-level function that a method has stored is saved by its name. In the format it is a preset with an obstacle,
// so a module that knows no names refuses it. The preset's code has the name, nameEnd and the hash.

const nameEnd = "\x00"

// namedFunction is an entry of Config.NamedFunctions.
type namedFunction struct {
	NamedFunction
	code  string        // the result of codeOf
	value reflect.Value // addressable
}

// namedFunctions returns the program's functions that can be saved by their names.
func (c *Config) namedFunctions() (functions []*namedFunction) {
	for _, f := range c.NamedFunctions {
		v := addressable(reflect.ValueOf(f.Value))
		if code, ok := c.codeOf(v.Type(), v.Addr().UnsafePointer()); ok && !isClosure(v) {
			functions = append(functions, &namedFunction{NamedFunction: f, code: code, value: v})
		}
	}
	return functions
}

// functionAt returns the named function that the value at p is, or nil.
func (w *writer) functionAt(t reflect.Type, p unsafe.Pointer) *namedFunction {
	if t.Kind() != reflect.Func || !isReadOnly(*(*unsafe.Pointer)(p)) {
		return nil
	}

	if w.functions == nil {
		w.functions = map[uintptr]*namedFunction{}
		for _, f := range w.plan.namedFunctions() {
			w.functions[f.value.Pointer()] = f
		}
	}
	return w.functions[reflect.NewAt(t, p).Elem().Pointer()]
}

// isNamedFunction reports whether the old version has saved a function by its name.
func (p *savedPreset) isNamedFunction() bool { return strings.Contains(p.code, nameEnd) }

// findFunction sets the function of a preset that is saved by its name, and removes the obstacle unless the function is
// gone or edited. A container would still be in the order of the old code.
func (l *loader) findFunction(saved *savedPreset) {
	name, hash, _ := strings.Cut(saved.code, nameEnd)
	shown := mapNames(name, func(name string) string { return name[strings.LastIndexByte(name, '/')+1:] })

	i := slices.IndexFunc(l.functions(), func(f *namedFunction) bool { return f.Name == name })
	if i < 0 {
		saved.obstacle = "the function " + shown + ", which the new version does not use as a value (if it still " +
			"exists, write var _ = " + shown + ")"
		return
	}

	saved.function = l.functions()[i]
	saved.obstacle = ""
	if saved.function.Hash != hash {
		saved.obstacle = "the function " + shown + ", which may behave differently in the new version: its code, or a " +
			"name in it, has changed"
	}
}

// findMovedFunction looks for a top-level function of the old version's New that the new one does not set in the same
// place. Methods may have stored it elsewhere too. Its code stands for its name, which is a part of it.
func (l *loader) findMovedFunction(saved *savedPreset) {
	matches := slices.DeleteFunc(slices.Clone(l.functions()), func(f *namedFunction) bool { return f.code != saved.code })
	if len(matches) == 1 && !saved.own {
		saved.function = matches[0]
		saved.obstacle = ""
	}
}

func (l *loader) functions() []*namedFunction {
	if l.ownFunctions == nil {
		l.ownFunctions = l.config.namedFunctions()
	}
	return l.ownFunctions
}

// loadFunction stores the named function of a preset at p, and reports whether it can stand for the saved one.
func (l *loader) loadFunction(saved *savedPreset, t reflect.Type, p unsafe.Pointer) bool {
	f := saved.function
	if f == nil || !sameLayout(f.value.Type(), t) {
		return false
	}

	// A migration accepts the edited function by copying it. A library's container must be filled again.
	isOffered := l.standIns != nil && l.library == nil
	if saved.obstacle != "" && !isOffered {
		return false
	}
	*(*unsafe.Pointer)(p) = *(*unsafe.Pointer)(f.value.Addr().UnsafePointer())
	return true
}
