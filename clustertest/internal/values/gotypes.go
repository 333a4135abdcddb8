package values

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// GoTypes describes the types of a Go program, which decide what its JSON means. It is immutable.
type GoTypes struct {
	hints hints.Hints
	// marshalers has the names of the module's marshaling methods. Every module has those of time.Time, so it is empty
	// only if the names were stripped.
	marshalers []string
}

var marshalerName = regexp.MustCompile(`[\w.]+\.(Unm|M)arshal(JSON|Text)`)

// GoTypesOf returns the types of a Go package's module, whose interface is d.
func GoTypesOf(wasm []byte, d *candid.Description) *GoTypes {
	sections := gostate.CustomSections(wasm)
	return &GoTypes{hints: hints.InSections(sections, d),
		marshalers: marshalerName.FindAllString(string(sections["name"]), -1)}
}

// mayMarshal reports whether the type PACKAGE.NAME may have a marshaling method. It ignores the package, which a
// function's name has as an import path. The linker writes an underscore for each of ( * ) [ ].
func (g *GoTypes) mayMarshal(goType string) bool {
	_, name, isNamed := strings.Cut(goType, ".")
	isOfType := func(method string) bool {
		return strings.Contains(strings.ReplaceAll(method, "_", "."), "."+strings.ReplaceAll(name, "_", ".")+".")
	}
	return isNamed && (len(g.marshalers) == 0 || slices.ContainsFunc(g.marshalers, isOfType))
}

// typeCheck finds a test's types that would read or write other JSON than the program's, without an error.
type typeCheck struct {
	*GoTypes
	// lookalike is set once the test has a type whose JSON is not known to be that of the program's.
	lookalike bool
}

// visit checks v, which stands for a value of type t, but not its parts. own reports that it has the program's type.
func (c *typeCheck) visit(v reflect.Value, t *candid.Type) (own bool, err error) {
	if !v.IsValid() || t.IsGoTime() || clientjson.IsValue(t) {
		return false, nil
	}
	isPointer := v.Kind() == reflect.Pointer
	if isPointer && t.Kind != candid.Opt { // it may have a marshaler that the program's value lacks
		c.lookalike = true
		return false, nil
	}

	hint := c.hints.Of(t)
	if name, _, _ := strings.Cut(v.Type().String(), "["); name == hint.Type && name != "" {
		return true, nil
	}
	c.lookalike = c.lookalike || hint.Type != "" || v.Kind() == reflect.Struct || mayChangeForm(v, t)

	marshals := hasMethod(reflect.PointerTo(v.Type()), "MarshalJSON", "MarshalJSONTo", "MarshalText")
	switch {
	case c.mayMarshal(hint.Type):
		return false, fmt.Errorf("%v stands for %s, which may have a marshaling method", v.Type(), hint.Type)
	case marshals || hasUnmarshaler(v.Type()):
		return false, fmt.Errorf("%v has a marshaling method, and is not the program's type", v.Type())
	case t.Kind == candid.Opt && !isPointer:
		return false, fmt.Errorf("%v cannot hold null", v.Type())
	case v.Kind() == reflect.Array && v.Len() != hint.Length, v.CanFloat() && !sameFloat(v, t):
		return false, fmt.Errorf("%v does not have the size of the program's type", v.Type())
	case v.Kind() == reflect.Struct:
		return false, checkTags(v.Type(), t)
	}
	return false, nil
}

// mayChangeForm reports whether v may have another form in JSON than the program's value, although it matches t. Bytes
// are in base64 unless they are an array, and a map is an object.
func mayChangeForm(v reflect.Value, t *candid.Type) bool {
	if t.Kind != candid.Vec || v.Kind() == reflect.Map {
		return false
	}
	isByteSlice := v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8
	return isByteSlice || t.Elem.Resolved().Kind == candid.Nat8 || isPair(t.Elem.Resolved())
}

func sameFloat(v reflect.Value, t *candid.Type) bool { return v.Kind().String() == t.Kind.String() }

// checkTags returns an error if a field of the struct s has a name in JSON that the program uses for another field.
func checkTags(s reflect.Type, t *candid.Type) error {
	for f := range s.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "" {
			name = f.Name
		}
		for _, tag := range []string{name, strings.ToLower(name), codec.SnakeCase(name)} {
			if other := t.GoField(tag); other != "" && Fold(other) != Fold(f.Name) && f.IsExported() {
				return fmt.Errorf("%v has %q as its field %s, and the program as %s", s, tag, f.Name, other)
			}
		}
	}
	return nil
}
