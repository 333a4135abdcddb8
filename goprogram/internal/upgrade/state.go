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

// stateChecker walks the state's types, and warns of the fields whose data an upgrade cannot save, such as a function
// that a method stores. It only predicts: the upgrade itself decides by the fields' values.
type stateChecker struct {
	*Analysis
	postInit *postInitValues
	// structs is the queue of the user's structs in the state. Checked structs stay in it.
	structs []usedType
	// warned has the fields that have had their warning.
	warned map[*types.Var]bool
}

// usedType is a type in the state, with a guess at which code creates its values there.
type usedType struct {
	types.Type
	// fromNew is set if New seems to create all the values. An upgrade then takes their functions, and other parts that
	// cannot be saved, from the new version's New.
	fromNew bool
	// constructed is set if a method or migration seems to create the values anew, and with them the functions in them.
	constructed bool
	// constructions has the calls of libraries that do so, if they are known.
	constructions []construction
}

// part returns the usedType of a field or element of the type typ that is created together with t's value.
func (t usedType) part(typ types.Type) usedType {
	t.Type = typ
	return t
}

// checkFields warns of the fields in the state that would fail an upgrade.
func (a *Analysis) checkFields(d *digester) {
	c := &stateChecker{Analysis: a, postInit: d.findPostInitValues(a.Program), warned: map[*types.Var]bool{}}
	if why := c.whyUnsavable(usedType{Type: a.State, fromNew: true}, new([]usedType)); why != "" {
		a.warn(a.New.Pos(), "the state will survive no upgrade unless you give its type MarshalBinary and "+
			"UnmarshalBinary now: %s", why)
		insertSorted(&a.found.Retention.Unsavable, "the state")
	}
	for i := 0; i < len(c.structs); i++ {
		c.checkStruct(c.structs[i])
	}
}

// checkStruct warns of each field of one of the user's structs that cannot be saved.
func (c *stateChecker) checkStruct(t usedType) {
	name := structName(t.Type)
	fields, skips := savedFields(t)
	advice := "give " + name + " MarshalBinary and UnmarshalBinary now"

	// An upgrade does not use a pair of marshalers that an embedded field has too.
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
		// A dropped field is discarded whenever it cannot be saved, even long after the upgrade that needed the
		// directive. So it is checked as if methods created all its values.
		label := name + "." + f.Name()
		config := &c.found.Config
		dropped := slices.Contains(config.Dropped, label) || slices.Contains(config.DroppedIn[f.Pkg().Path()], label)
		fromNew := (t.fromNew || gotypes.IsError(f.Origin().Type())) && !c.postInit.assigned[f.Origin()]
		used := usedType{Type: f.Type(), fromNew: fromNew && !dropped, constructed: dropped}
		why := c.whyUnsavable(used, new([]usedType))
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

// whyUnsavable returns why t cannot be saved, or "". It does not descend into the user's structs, but queues them, so
// that their fields are reported one by one. seen has the types on this walk. The elements of slices, maps and channels
// never count as coming from New.
func (c *stateChecker) whyUnsavable(t usedType, seen *[]usedType) string {
	t.Type = types.Unalias(t.Type)
	if !addUsedType(seen, t) || isLockOrWaitGroup(t.Type) {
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
		isUnnamed := t.constructed && !allPassNamed(t.constructions, u)
		if !t.fromNew && (isUnnamed || c.postInit.mayCreate(u)) {
			return "it holds a function that a method may have stored"
		}
	case *types.Chan:
		return c.whyUnsavable(usedType{Type: u.Elem()}, seen)
	case *types.Interface:
		return c.whyInterfaceUnsavable(t, seen)
	case *types.Pointer:
		return c.whyUnsavable(t.part(u.Elem()), seen)
	case *types.Slice:
		return c.whyUnsavable(usedType{Type: u.Elem()}, seen)
	case *types.Array:
		return c.whyUnsavable(t.part(u.Elem()), seen)
	case *types.Map:
		return cmp.Or(c.whyUnsavable(usedType{Type: u.Key()}, seen), c.whyUnsavable(usedType{Type: u.Elem()}, seen))
	case *types.Struct:
		return c.whyStructUnsavable(t, seen)
	}
	return ""
}

// whyStructUnsavable is whyUnsavable for a struct.
func (c *stateChecker) whyStructUnsavable(t usedType, seen *[]usedType) string {
	fields, _ := savedFields(t)
	switch is := func(path, name string) bool { return gotypes.IsNamed(t.Type, path, name) }; {
	case is("sync/atomic", "Pointer"):
		return c.whyUnsavable(t.part(t.Type.(*types.Named).TypeArgs().At(0)), seen)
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
		fields = fields[1:] // the first field of a protobuf message leads to its descriptors
	case len(fields) > 0 && c.IsEditable(fields[0]):
		addUsedType(&c.structs, usedType{Type: t.Type, fromNew: t.fromNew})
		return ""
	}

	// This is a library's struct, or a generated one. Unless a method constructs such a value, it can only come from
	// New, or be a copy of one that does.
	if named, ok := t.Type.(*types.Named); ok && !t.fromNew && !t.constructed {
		t.constructions = c.postInit.constructionsOf(named)
		t.constructed = t.constructions != nil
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
		if why := c.whyUnsavable(part, seen); why != "" {
			return why
		}
	}
	return ""
}

// isEditableStruct reports whether t is a struct that the user has written, or a pointer to one.
func (c *stateChecker) isEditableStruct(t types.Type) bool {
	s, ok := gotypes.WithoutPointer(t).Underlying().(*types.Struct)
	return ok && s.NumFields() > 0 && c.IsEditable(s.Field(0))
}

// withoutContainers returns the element type of nested slices and maps, or t itself if it is neither. In a library's
// struct, such elements usually share the functions that New has given to the library.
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

// whyInterfaceUnsavable is whyUnsavable for an interface. It allows the interfaces whose dynamic types the user
// chooses. For a non-empty interface of the user's, it checks the user's types that implement it.
func (c *stateChecker) whyInterfaceUnsavable(t usedType, seen *[]usedType) string {
	c.found.HasInterfaces = true
	i := t.Underlying().(*types.Interface)
	if cases := c.OneofCases(t.Type); cases != nil {
		for _, wrapper := range cases {
			c.whyUnsavable(usedType{Type: wrapper}, seen) // finds further oneofs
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
		if why := c.whyUnsavable(usedType{Type: n.Type(), fromNew: t.fromNew}, seen); why != "" {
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

// isLockOrWaitGroup reports whether t is a mutex or a wait group. An upgrade handles those specially, and they hold no
// data.
func isLockOrWaitGroup(t types.Type) bool {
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

// hasMarshaler reports whether *t has one of marshalerPairs, and no embedded field has the same pair.
func hasMarshaler(t types.Type) bool {
	return slices.ContainsFunc(marshalerPairs, func(pair *types.Interface) bool {
		return types.Implements(types.NewPointer(t), pair) && gotypes.EmbeddedWith(t, pair) == nil
	})
}

// embeddedMarshaler returns an embedded field of t that has one of marshalerPairs, or nil. declared reports whether t
// declares one of those methods itself too.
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
