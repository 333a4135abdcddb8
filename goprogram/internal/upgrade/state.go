package upgrade

import (
	"cmp"
	"fmt"
	"go/types"
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// stateChecker warns of the fields whose data an upgrade cannot keep. The upgrade itself decides by their values.
type stateChecker struct {
	*Analysis
	later   *laterValues
	structs []usedType // the user's, checked or queued
	warned  map[*types.Var]bool
}

// usedType is a type in the state.
type usedType struct {
	types.Type
	// fromNew is set if New seems to create all its values. An upgrade keeps the functions in such a value.
	fromNew bool
	// constructed is set if a call seems to create the value anew, and with it the functions in it.
	constructed bool
	// calls has those calls, if they are known.
	calls []construction
}

// part returns the type of a field or element that is created with the value of the type t.
func (t usedType) part(typ types.Type) usedType {
	t.Type = typ
	return t
}

// checkFields warns of the fields in the state that would fail an upgrade.
func (a *Analysis) checkFields(d *digester) {
	c := &stateChecker{Analysis: a, later: d.findLaterValues(a.Program), warned: map[*types.Var]bool{}}
	if why := c.obstacle(usedType{Type: a.State, fromNew: true}, new([]usedType)); why != "" {
		a.warn(a.New.Pos(), "the state will survive no upgrade unless you give its type MarshalBinary and "+
			"UnmarshalBinary now: %s", why)
		insertSorted(&a.found.Retention.Unsavable, "the state")
	}
	for i := 0; i < len(c.structs); i++ {
		c.checkStruct(c.structs[i])
	}
}

func (c *stateChecker) checkStruct(t usedType) {
	name := structName(t.Type)
	fields, skips := savedFields(t)
	advice := "give " + name + " MarshalBinary and UnmarshalBinary now"
	if embedded, declared := embeddedMarshaler(t.Type); embedded != nil {
		advice = fmt.Sprintf("give the embedded %s a field name, and %s", embedded.Name(), advice)
		if declared && skips { // the marshaler is meant to rebuild the skipped fields
			text := fmt.Sprintf("an upgrade would not call the marshaler of %s, since the embedded %s has one too",
				name, embedded.Name())
			c.warn(embedded.Pos(), "%s, so it will fail: give the field a name", text)
			c.addHazard(state.Loss{Name: name + "." + embedded.Name(), Text: text})
		}
	}

	for _, f := range fields {
		// A dropped field is discarded whenever it cannot be saved, also long after the upgrade that needed it.
		label := name + "." + f.Name()
		config := &c.found.Config
		dropped := slices.Contains(config.Dropped, label) || slices.Contains(config.DroppedIn[f.Pkg().Path()], label)
		fromNew := (t.fromNew || gotypes.IsError(f.Origin().Type())) && !c.later.assigned[f.Origin()]
		why := c.obstacle(usedType{Type: f.Type(), fromNew: fromNew && !dropped, constructed: dropped}, new([]usedType))
		if why == "" || c.warned[f.Origin()] {
			continue
		}

		c.warned[f.Origin()] = true
		if dropped {
			c.warn(f.Pos(), "//lockstep:drop %s lets every upgrade to this version discard the field's data: remove the "+
				"line after the upgrade", label)
		} else {
			c.warn(f.Pos(), "the data of the field %s will survive no upgrade unless you %s: %s", f.Name(), advice, why)
			insertSorted(&c.found.Retention.Unsavable, label)
		}
	}
}

// obstacle returns why t cannot be saved, or "". It queues the user's structs, whose fields are reported one by one.
func (c *stateChecker) obstacle(t usedType, seen *[]usedType) string {
	t.Type = types.Unalias(t.Type)
	if !addUsedType(seen, t) || isSavedSpecially(t.Type) {
		return ""
	}
	c.noteRetention(t.Type)
	if hasMarshaler(t.Type) {
		c.checkTextHook(t.Type)
		return ""
	}

	switch u := t.Underlying().(type) {
	case *types.Basic:
		if u.Kind() == types.Uintptr || u.Kind() == types.UnsafePointer {
			return "it holds an address"
		}
	case *types.Signature:
		isUnnamed := t.constructed && !givesNamed(t.calls, u)
		if !t.fromNew && (isUnnamed || c.later.makes(u)) {
			return "it holds a function that a method may have stored"
		}
	case *types.Chan:
		return c.obstacle(usedType{Type: u.Elem()}, seen)
	case *types.Interface:
		return c.interfaceObstacle(t, seen)
	case *types.Pointer:
		return c.obstacle(t.part(u.Elem()), seen)
	case *types.Slice:
		return c.obstacle(usedType{Type: u.Elem()}, seen)
	case *types.Array:
		return c.obstacle(t.part(u.Elem()), seen)
	case *types.Map:
		return cmp.Or(c.obstacle(usedType{Type: u.Key()}, seen), c.obstacle(usedType{Type: u.Elem()}, seen))
	case *types.Struct:
		return c.structObstacle(t, seen)
	}
	return ""
}

func (c *stateChecker) structObstacle(t usedType, seen *[]usedType) string {
	fields, _ := savedFields(t)
	switch is := func(path, name string) bool { return gotypes.IsNamed(t.Type, path, name) }; {
	case is("sync/atomic", "Pointer"):
		return c.obstacle(t.part(t.Type.(*types.Named).TypeArgs().At(0)), seen)
	case is("sync", "Map") || is(library.MemDB, "MemDB"): // package state sees behind their pointers
		c.found.HasInterfaces = true
		return ""
	case is("unique", "Handle") || is("hash/maphash", "Seed") || is("time", "Timer"):
		return "it holds the type " + c.TypeName(t.Type)
	case is("sync", "Pool") || is("sync", "Cond") || is("os", "File") || is("time", "Ticker"):
		if !t.fromNew {
			return "a method may have stored its " + c.TypeName(t.Type)
		}
		return ""
	case gotypes.IsMessage(t.Type):
		fields = fields[1:]
	case len(fields) > 0 && c.IsEditable(fields[0]):
		addUsedType(&c.structs, usedType{Type: t.Type, fromNew: t.fromNew})
		return ""
	}

	// Unless a call constructs a library's value, that can only be New's, or a copy of it.
	if named, ok := t.Type.(*types.Named); ok && !t.fromNew && !t.constructed {
		t.calls = c.later.constructionsOf(named)
		t.constructed = t.calls != nil
		t.fromNew = !t.constructed && !gotypes.IsMessage(t.Type)
	}
	for _, f := range fields {
		part := t.part(withoutContainers(f.Type()))
		if gotypes.Is[*types.Signature](part.Type) && part.Type != f.Type() {
			continue // a list of callbacks, which is usually empty
		}
		if c.isEditableStruct(part.Type) { // the user's items in a container
			part = usedType{Type: part.Type}
		}
		if why := c.obstacle(part, seen); why != "" {
			return why
		}
	}
	return ""
}

func (c *stateChecker) isEditableStruct(t types.Type) bool {
	s, ok := gotypes.WithoutPointer(t).Underlying().(*types.Struct)
	return ok && s.NumFields() > 0 && c.IsEditable(s.Field(0))
}

// withoutContainers returns the type of the elements of a library's slices or maps, or t itself. The objects in those
// usually share the functions that New has given to the library.
func withoutContainers(t types.Type) types.Type {
	const maxDepth = 4 // a type may contain itself
	for range maxDepth {
		switch u := t.Underlying().(type) {
		case *types.Slice:
			t = u.Elem()
		case *types.Map:
			t = u.Elem()
		}
	}
	return t
}

// interfaceObstacle allows the interfaces whose values the user chooses. It checks the user's types that implement t,
// unless all types do.
func (c *stateChecker) interfaceObstacle(t usedType, seen *[]usedType) string {
	c.found.HasInterfaces = true
	i := t.Underlying().(*types.Interface)
	if cases := c.OneofCases(t.Type); cases != nil {
		for _, wrapper := range cases {
			c.obstacle(usedType{Type: wrapper}, seen) // finds further oneofs
		}
		return ""
	}

	named, isNamed := t.Type.(*types.Named)
	switch {
	case i.Empty():
		return ""
	case gotypes.IsError(t.Type) && !t.fromNew:
		return "it holds an error, and only those of your own types and in package variables are kept"
	case isNamed && c.Owns(named.Obj().Pkg()):
	case !t.fromNew && (!isNamed || c.IsStandard(named.Obj().Pkg().Path())):
		return "its " + c.TypeName(t.Type) + " may hold a private type of the standard library"
	default:
		return ""
	}

	for _, n := range c.Implementers(i) {
		if why := c.obstacle(usedType{Type: n.Type(), fromNew: t.fromNew}, seen); why != "" {
			return fmt.Sprintf("it may have the type %s, and %s", n.Name(), why)
		}
	}
	return ""
}

// addUsedType adds t to a set, and reports whether it is new.
func addUsedType(set *[]usedType, t usedType) bool {
	if slices.ContainsFunc(*set, func(other usedType) bool {
		return t.fromNew == other.fromNew && t.constructed == other.constructed && types.Identical(t.Type, other.Type)
	}) {
		return false
	}
	*set = append(*set, t)
	return true
}

func isSavedSpecially(t types.Type) bool {
	return gotypes.IsNamed(t, "sync", "Mutex") || gotypes.IsNamed(t, "sync", "RWMutex") ||
		gotypes.IsNamed(t, "sync", "WaitGroup")
}

// savedFields returns the fields of a struct that are saved, and whether a tag leaves any out.
func savedFields(t types.Type) (fields []*types.Var, skips bool) {
	s := t.Underlying().(*types.Struct)
	for i := range s.NumFields() {
		if state.Skipped(reflect.StructTag(s.Tag(i))) {
			skips = true
		} else if s.Field(i).Name() != "_" {
			fields = append(fields, s.Field(i))
		}
	}
	return fields, skips
}

// marshalerPairs has the pairs of methods by which package state can save a value.
var marshalerPairs = []*types.Interface{gotypes.CodecInterface("MarshalBinary", "UnmarshalBinary"),
	gotypes.CodecInterface("GobEncode", "GobDecode"), gotypes.TextCodec}

// hasMarshaler reports whether *t has a pair of methods that no embedded field has.
func hasMarshaler(t types.Type) bool {
	return slices.ContainsFunc(marshalerPairs, func(pair *types.Interface) bool {
		return types.Implements(types.NewPointer(t), pair) && gotypes.EmbeddedWith(t, pair) == nil
	})
}

// embeddedMarshaler returns an embedded field of t that has a pair of methods, or nil, and whether t declares one of
// those methods too.
func embeddedMarshaler(t types.Type) (field *types.Var, declared bool) {
	for _, pair := range marshalerPairs {
		if f := gotypes.EmbeddedWith(t, pair); f != nil {
			field = f
			for method := range pair.Methods() {
				_, path, _ := types.LookupFieldOrMethod(t, true, nil, method.Name())
				declared = declared || len(path) == 1
			}
		}
	}
	return field, declared
}
