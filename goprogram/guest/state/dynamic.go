package state

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// commonTypes has pointers to the types that an interface may hold in every program.
var commonTypes = []any{(*bool)(nil), (*string)(nil), (*int)(nil), (*int8)(nil), (*int16)(nil), (*int32)(nil),
	(*int64)(nil), (*uint)(nil), (*uint8)(nil), (*uint16)(nil), (*uint32)(nil), (*uint64)(nil), (*float32)(nil),
	(*float64)(nil), (*complex64)(nil), (*complex128)(nil), (*any)(nil), (*struct{})(nil), (*time.Time)(nil),
	(*time.Duration)(nil), (*sync.Mutex)(nil), (*sync.RWMutex)(nil), (*sync.WaitGroup)(nil)}

// nameTypes notes the types that a saved name can stand for: the common ones, Config.Types, those of the fields, and
// those that New has put into interfaces.
func (p *plan) nameTypes(initial []reflect.Type) {
	var types []reflect.Type
	for _, pointer := range slices.Concat(commonTypes, p.Types) {
		types = append(types, reflect.TypeOf(pointer).Elem())
	}
	for _, s := range p.shapes {
		if s.typ != nil {
			types = append(types, s.typ)
		}
	}
	for _, t := range append(types, initial...) {
		if name := p.nameOf(t); p.named[name] == nil {
			p.named[name] = t
		}
	}
}

// nameOf returns the name by which the next version finds t. It omits the path of the program's own package, which
// differs between versions that lie in different directories.
func (p *plan) nameOf(t reflect.Type) string {
	switch {
	case t.PkgPath() != "":
		return strings.ReplaceAll(t.PkgPath()+"."+t.Name(), p.ownPackage()+".", ".")
	case t.Kind() == reflect.Pointer:
		return "*" + p.nameOf(t.Elem())
	case t.Kind() == reflect.Slice:
		return "[]" + p.nameOf(t.Elem())
	case t.Kind() == reflect.Map:
		return "map[" + p.nameOf(t.Key()) + "]" + p.nameOf(t.Elem())
	}
	return t.String()
}

// typeNamed is the inverse of nameOf. It returns nil for an unknown type.
func (p *plan) typeNamed(name string) reflect.Type {
	if t := p.named[name]; t != nil {
		return t
	}
	around := func(elem string, build func(reflect.Type) reflect.Type) reflect.Type {
		if t := p.typeNamed(elem); t != nil {
			return build(t)
		}
		return nil
	}
	if elem, ok := strings.CutPrefix(name, "*"); ok {
		return around(elem, reflect.PointerTo)
	}
	if elem, ok := strings.CutPrefix(name, "[]"); ok {
		return around(elem, reflect.SliceOf)
	}
	if elem, ok := strings.CutPrefix(name, "chan "); ok {
		return around(elem, channelOf)
	}
	if rest, ok := strings.CutPrefix(name, "["); ok {
		length, elem, _ := strings.Cut(rest, "]")
		return around(elem, func(elem reflect.Type) reflect.Type { return arrayOf(length, elem) })
	}

	rest, isMap := strings.CutPrefix(name, "map[")
	for i := 0; isMap && i < len(rest); i++ {
		if rest[i] == ']' && strings.Count(rest[:i], "[") == strings.Count(rest[:i], "]") {
			if key := p.typeNamed(rest[:i]); key != nil && key.Comparable() {
				return around(rest[i+1:], func(elem reflect.Type) reflect.Type { return reflect.MapOf(key, elem) })
			}
			break
		}
	}
	return p.linkedType(name)
}

// maxBuiltSize is Go's limit on a channel's values, in bytes. It also bounds the array that a saved name can ask for.
const maxBuiltSize = 1<<16 - 1

// channelOf returns the type chan elem, or nil if there is none.
func channelOf(elem reflect.Type) reflect.Type {
	if elem.Size() > maxBuiltSize {
		return nil
	}
	return reflect.ChanOf(reflect.BothDir, elem)
}

// arrayOf returns the type [length]elem, or nil if that is invalid or too large.
func arrayOf(length string, elem reflect.Type) reflect.Type {
	n, err := strconv.ParseUint(length, 10, 16)
	if err != nil || n*uint64(elem.Size()) > maxBuiltSize {
		return nil
	}
	return reflect.ArrayOf(int(n), elem)
}

// savedType is like typeNamed, for the name of a saved value's type. A migration or an alias may have another type for
// it.
func (p *plan) savedType(name string) reflect.Type {
	return p.typeNamed(mapNames(name, func(name string) string {
		if t := p.pairedType(name); t != nil {
			return p.nameOf(t)
		}
		if target, isAlias := p.Aliases[name]; isAlias && p.named[name] == nil {
			return target
		}
		return name
	}))
}

// pairedType returns the type that a migration's pair gives to a saved name, or nil. A pair without a path applies to
// the user's types, and to those that are no longer found at their paths.
func (p *plan) pairedType(name string) reflect.Type {
	path, short := splitName(name)
	pointer := p.oldTypes[name]
	if short == name || (pointer == nil && p.oldTypes[short] == nil) {
		return nil
	}

	if pointer == nil {
		if isUsers := path == "" || slices.Contains(p.Packages, path); !isUsers && p.typeNamed(name) != nil {
			return nil
		}
		pointer = p.oldTypes[short]
	}
	return reflect.TypeOf(pointer).Elem()
}

// movedTypes returns the pairs whose types have kept their names. Those only say where a type is now, so they apply
// outside a migration's struct too.
func movedTypes(pairs map[string]any) map[string]any {
	moved := maps.Clone(pairs)
	maps.DeleteFunc(moved, func(old string, pointer any) bool {
		_, short := splitName(old)
		return reflect.TypeOf(pointer).Elem().Name() != short
	})
	return moved
}

// dynamicShape returns the shape of class asDynamic for t.
func (p *plan) dynamicShape(t reflect.Type) *shape {
	if d := p.dynamic[t]; d != nil {
		return d
	}
	name := p.nameOf(t)
	if other := p.typeNamed(name); other != nil && other != t {
		name += " (declared in a function)" // it must not be loaded as its namesake
	}
	d := &shape{class: asDynamic, name: name, index: len(p.shapes)}
	p.shapes, p.dynamic[t] = append(p.shapes, d), d
	d.elem = p.add(t, name)
	return d
}

// presetMark returns the shape that precedes the number of a preset in an interface.
func (p *plan) presetMark() *shape { return p.add(reflect.TypeFor[func()](), "") }

// isPortable reports whether the next version can rebuild a value of the type t in an interface that may hold a
// library's private types. A library's error is not: a copy would not match errors.Is.
func (p *plan) isPortable(t reflect.Type) bool {
	if portable, known := p.portable[t]; known {
		return portable
	}

	named := t
	if t.Kind() == reflect.Pointer {
		named = t.Elem()
	}
	p.portable[t] = p.typeNamed(p.nameOf(t)) == t && !(t.Implements(errorType) && p.isLibraryType(named))
	return p.portable[t]
}

// tooDeep returns the shape of class asDynamic for the values beyond maxNesting, which are not saved.
func (p *plan) tooDeep() *shape {
	if p.dynamic[nil] == nil {
		name := fmt.Sprintf("chain of over %d interfaces without a pointer", maxNesting)
		p.dynamic[nil] = &shape{class: asDynamic, name: name, index: len(p.shapes)}
		p.shapes = append(p.shapes, p.dynamic[nil])
	}
	return p.dynamic[nil]
}
