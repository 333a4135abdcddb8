package goclient

import (
	"cmp"
	"fmt"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
)

// loss is a way in which JSON can change a value without an error, and that package exactjson cannot correct.
type loss struct {
	field *types.Var // the innermost struct field on the way, or else the parameter or result
	why   string     // with the remedy

	method *types.Func // the first that has it
	path   string      // in that method
	others []string    // the names of further methods
}

// lossFinder collects the losses of a program's parameters and results. A field that many methods share gets one.
type lossFinder struct {
	found []*loss

	// The other fields describe the current parameter or result.
	method *types.Func
	seen   map[typeInField]bool
}

type typeInField struct {
	types.Type
	field *types.Var
}

// valuePlace is a part of a parameter or result.
type valuePlace struct {
	path  string
	field *types.Var
	// isPointedTo is set for the whole value, and for the target of a pointer.
	isPointedTo bool
}

func (p valuePlace) at(suffix string) valuePlace {
	return valuePlace{path: p.path + suffix, field: p.field}
}

func (p valuePlace) in(f *types.Var) valuePlace {
	return valuePlace{path: p.path + "." + f.Name(), field: f}
}

// check finds the losses of the parameter or result v, which has the given name in the client.
func (l *lossFinder) check(method *types.Func, v *types.Var, name string) {
	l.method = method
	l.seen = map[typeInField]bool{}
	l.visit(v.Type(), valuePlace{path: name, field: v, isPointedTo: true})
}

func (l *lossFinder) add(p valuePlace, format string, args ...any) {
	why := fmt.Sprintf(format, args...)
	known := ordered.Find(l.found, func(o *loss) bool { return o.field == p.field && o.why == why })
	if known == nil {
		l.found = append(l.found, &loss{field: p.field, why: why, method: l.method, path: p.path})
	} else if known.method != l.method {
		known.others = ordered.Add(known.others, l.method.Name())
	}
}

func (o *loss) String() string {
	also := ""
	if len(o.others) > 0 {
		also = " (also in " + strings.Join(o.others, ", ") + ")"
	}
	return fmt.Sprintf("the client's %s can change %s%s: %s", o.method.Name(), o.path, also, o.why)
}

func (l *lossFinder) visit(t types.Type, p valuePlace) {
	t = types.Unalias(t)
	if l.seen[typeInField{t, p.field}] {
		return
	}
	l.seen[typeInField{t, p.field}] = true

	if gotypes.HasMarshaler(t) {
		l.visitMarshaler(t, p)
		return
	}
	if read := gotypes.Unmarshaler(t); read != nil {
		l.add(p, "%s has %s, which may misread what encoding/json writes by default: add %s", shortName(t), read.Name(),
			counterpart(read))
	}

	switch u := t.Underlying().(type) {
	case *types.Interface:
		l.add(p, "in an interface, a number arrives as a float64, which rounds large integers, and a struct as a map: "+
			"use a concrete type, or json.RawMessage")
	case *types.Struct:
		l.visitStruct(t, p)
	case *types.Pointer:
		if isNilable(u.Elem()) && !gotypes.HasMarshaler(u.Elem()) {
			l.add(p, "a pointer to a nil %s arrives as a nil pointer: remove the pointer, or point to a struct",
				shortName(u.Elem()))
		}
		p.isPointedTo = true
		l.visit(u.Elem(), p)
	case *types.Map:
		l.visitKey(u.Key(), p.at("[key]"))
		l.visit(u.Elem(), p.at("[]"))
	case interface{ Elem() types.Type }:
		l.visit(u.Elem(), p.at("[]"))
	}
}

// visitKey is visit for a map's key, on which only the methods for text have an effect.
func (l *lossFinder) visitKey(t types.Type, p valuePlace) {
	writes, reads := gotypes.Hook(t, "MarshalText") != nil, gotypes.Hook(t, "UnmarshalText") != nil
	switch {
	case reads && !writes:
		l.add(p, "%s has UnmarshalText, which may misread what encoding/json writes by default: add MarshalText",
			shortName(t))
	case reads || types.IsInterface(t):
		l.visit(t, p)
	}
}

// visitMarshaler trusts a type to read its own JSON, except for the mistakes that its declaration shows.
func (l *lossFinder) visitMarshaler(t types.Type, p valuePlace) {
	if gotypes.IsNamed(t, "math/big", "Float") {
		l.add(p, "a big.Float is read with a precision of 64 bits, whatever its own: use big.Rat, or a decimal")
	}

	write, read := gotypes.Marshaler(t), gotypes.Unmarshaler(t)
	writer, reader := promotingField(t, write), promotingField(t, read)
	switch {
	case read == nil: // below a type that has both
	case writer != reader:
		l.add(p, "%s has its %s and %s from different types, so they may not agree: declare both for it", shortName(t),
			write.Name(), read.Name())
	case writer != nil:
		l.visitPromoted(t, writer, p)
	}

	if named, isNamed := t.(*types.Named); isNamed && writer == nil {
		l.visitDelegated(named, write, p)
	}
}

// visitDelegated checks the parts of t that its own marshaler is likely to leave to encoding/json: its exported fields,
// which it can pass on as a type without methods, and its type arguments, which it cannot know.
func (l *lossFinder) visitDelegated(t *types.Named, write *types.Func, p valuePlace) {
	skipped := skippedMarshaler(t, true, map[typeAddress]bool{})
	for argument := range t.TypeArgs().Types() {
		l.visit(argument, p.at(""))
		skipped = cmp.Or(skipped, skippedMarshaler(argument, false, map[typeAddress]bool{}))

		isValue := func(f *types.Var) bool {
			return types.Identical(f.Type(), argument) || types.Identical(f.Type(), types.NewPointer(argument))
		}
		isCorrected := func(f *types.Var) bool { // by exactjson, if it holds times
			return f.Exported() && (isValue(f) || types.Identical(f.Type(), types.NewSlice(argument)))
		}

		if slices.ContainsFunc(gotypes.Fields(t), isValue) && isNilable(argument) {
			l.add(p, "a nil %s is written as null, which %s may read as no value: use a struct with that field",
				shortName(argument), shortName(t))
		}
		if gotypes.IsNamed(argument, "time", "Time") && !slices.ContainsFunc(gotypes.Fields(t), isCorrected) {
			l.add(p, "in %s, a time moves by seconds if its zone's offset has some, as in the years before 1972: "+
				"convert it to UTC, or use a plain *time.Time in place of that type", shortName(t))
		}
	}

	if skipped != nil {
		l.add(p, "%s of %s may skip the marshaler of %s, which has a pointer receiver: use a pointer to that type",
			write.Name(), shortName(t), shortName(skipped))
	}
}

// visitPromoted checks a struct whose marshaler and unmarshaler are those of the embedded field.
func (l *lossFinder) visitPromoted(t types.Type, embedded *types.Var, p valuePlace) {
	remedy := fmt.Sprintf("give the embedded %s a field name", shortName(embedded.Type()))
	for _, f := range gotypes.SentFields(t.Underlying().(*types.Struct)) {
		if f != embedded && !hasNoData(f.Type()) {
			l.add(p.in(f), "%s has the marshaler of an embedded type, which leaves this field out: %s", shortName(t),
				remedy)
		}
	}

	if _, isNamed := t.(*types.Named); !isNamed && !p.isPointedTo {
		l.add(p, "encoding/json does not call the unmarshaler of a struct without a name: declare a type for it")
	}
	if gotypes.IsPointer(embedded.Type()) {
		l.add(p.in(embedded), "the unmarshaler of %s is called on this nil pointer, and panics: %s", shortName(t), remedy)
	}
	l.visit(embedded.Type(), p.in(embedded))
}

func (l *lossFinder) visitStruct(t types.Type, p valuePlace) {
	if isOpaque(t) && gotypes.Unmarshaler(t) == nil {
		l.add(p, "%s has no exported field, so it arrives as zero: give it MarshalText and UnmarshalText, or use "+
			"another type", shortName(t))
	}

	for _, f := range gotypes.JSONFields(t) {
		at, target := p, gotypes.WithoutPointer(f.Type())
		for _, v := range f.Path {
			at = at.in(v)
		}

		switch {
		case f.IsRecursive:
			l.add(at, "a struct that embeds itself is left out: give it a field name")
		case f.IsFlattened && isOpaque(target):
			l.add(at, "the embedded %s has no exported field, and its methods are not used: give it a field name",
				shortName(target))
		case f.IsHidden && !hasNoData(target):
			l.add(at, "another field of %s is named %q in JSON, so this one is left out: give it a json tag with "+
				"another name", shortName(t), f.Name)
		case f.HasInvalidName:
			l.add(at, "versions of Go disagree on the name in its json tag: use letters and digits")
		case f.IsQuoted && gotypes.HasMarshaler(target):
			l.add(at, `with the option "string", its unmarshaler may not get what its marshaler has written: remove `+
				"the option")
		}
		if !f.IsFlattened && !f.IsHidden {
			l.visit(f.Type(), at)
		}
	}
}

// promotingField returns the embedded field of t that has the method, or nil if t declares that itself.
func promotingField(t types.Type, method *types.Func) *types.Var {
	if method == nil {
		return nil
	}
	_, index, _ := types.LookupFieldOrMethod(t, true, nil, method.Name())
	if len(index) < 2 {
		return nil
	}
	return gotypes.Fields(t)[index[0]]
}

type typeAddress struct {
	types.Type
	hasAddress bool
}

// skippedMarshaler returns a type in t whose marshaler encoding/json would skip for want of an address, or nil.
func skippedMarshaler(t types.Type, hasAddress bool, seen map[typeAddress]bool) (skipped types.Type) {
	if t = types.Unalias(t); seen[typeAddress{t, hasAddress}] {
		return nil
	}
	seen[typeAddress{t, hasAddress}] = true

	if write := gotypes.Marshaler(t); write != nil {
		if !hasAddress && types.NewMethodSet(t).Lookup(nil, write.Name()) == nil {
			return t
		}

		// Its own marshaler may pass its fields on, unless it writes text, or wraps an embedded marshaler.
		if write.Name() == "MarshalText" || gotypes.HasMarshaler(t.Underlying()) {
			return nil
		}
		hasAddress = gotypes.IsPointer(write.Signature().Recv().Type())
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		for _, f := range gotypes.SentFields(u) {
			skipped = cmp.Or(skipped, skippedMarshaler(f.Type(), hasAddress, seen))
		}
	case *types.Array:
		return skippedMarshaler(u.Elem(), hasAddress, seen)
	case *types.Map:
		return skippedMarshaler(u.Elem(), false, seen)
	case interface{ Elem() types.Type }:
		return skippedMarshaler(u.Elem(), true, seen)
	}
	return skipped
}

// isOpaque reports whether t is a struct that has data, all of it in unexported fields.
func isOpaque(t types.Type) bool {
	isVisible := func(f *types.Var) bool {
		return f.Exported() || (f.Embedded() && gotypes.IsStruct(gotypes.WithoutPointer(f.Type())))
	}
	return !hasNoData(t) && !gotypes.IsMessage(t) && !slices.ContainsFunc(gotypes.Fields(t), isVisible)
}

// hasNoData reports whether t is a lock, or a struct of nothing else.
func hasNoData(t types.Type) bool {
	lock := gotypes.WithoutPointer(t)
	if gotypes.IsNamed(lock, "sync", "Mutex") || gotypes.IsNamed(lock, "sync", "RWMutex") {
		return true
	}
	hasData := func(f *types.Var) bool { return f.Name() != "_" && !hasNoData(f.Type()) }
	return gotypes.IsStruct(t) && !slices.ContainsFunc(gotypes.Fields(t), hasData)
}

func isNilable(t types.Type) bool {
	return gotypes.IsPointer(t) || gotypes.Is[*types.Slice](t) || gotypes.Is[*types.Map](t)
}

// counterpart returns the name of the marshaler that belongs to an unmarshaler.
func counterpart(unmarshaler *types.Func) string {
	return strings.NewReplacer("Unmarshal", "Marshal", "From", "To").Replace(unmarshaler.Name())
}

func shortName(t types.Type) string { return types.TypeString(t, (*types.Package).Name) }
