package state

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

// mapNames returns the text of a type with each name, which may have a path, replaced by the result of f.
func mapNames(typ string, f func(name string) string) string {
	var b strings.Builder
	for typ != "" {
		end := strings.IndexAny(typ, "*[](){},; ")
		switch {
		case end < 0:
			return b.String() + f(typ)
		case end > 0:
			b.WriteString(f(typ[:end]))
		}
		b.WriteByte(typ[end])
		typ = typ[end+1:]
	}
	return b.String()
}

// splitName splits PATH.NAME. The path is empty for a name without a dot, and for the program's own package.
func splitName(name string) (path, short string) {
	dot := strings.LastIndexByte(name, '.')
	return name[:max(dot, 0)], name[dot+1:]
}

// dataPackages has the paths of the standard packages whose exported types are locks, values or containers.
var dataPackages = []string{"sync", "sync/atomic", "container/list", "container/ring", "math/big", "net/netip",
	"net/url", "bytes", "regexp"}

// isStandardData reports whether t, which is depth levels inside a type of the standard library, is nothing but data:
// an exported type of dataPackages, or one that hides nothing, as json.Number and sql.NullTime do. An unexported field
// or a pointer may refer to a variable of that library.
func isStandardData(t reflect.Type, depth int) bool {
	const maxDepth = 8 // a type may contain itself
	isPrivate := t.PkgPath() != "" && strings.IndexFunc(t.Name(), unicode.IsUpper) != 0
	if isPrivate || depth > maxDepth {
		return false
	}

	switch c, elem := classOf(t); {
	case slices.Contains(dataPackages, t.PkgPath()), c.isScalar(), c == asString, c == asTime:
		return true
	case c == asPointer:
		return slices.Contains(dataPackages, elem.PkgPath())
	case c == asStruct:
		return !slices.ContainsFunc(fieldsOf(t), func(f reflect.StructField) bool {
			return !f.IsExported() || !isStandardData(f.Type, depth+1)
		})
	case elem != nil:
		return isStandardData(elem, depth+1) && (c != asMap || isStandardData(t.Key(), depth+1))
	}
	return false
}

// linkedType returns the named type for which nameOf returns name, if the module has it and it is a library's, or an
// instance of a generic type. The program cannot list those types: it may not even be able to name them.
//
// Of the standard library, only the types for which isStandardData holds are found. Others may be compared with its
// variables, which are not watched.
func (c *Config) linkedType(name string) reflect.Type {
	if c.TypesByString == nil {
		return nil
	}
	own := c.ownPackage()
	name = mapNames(name, func(name string) string {
		if strings.HasPrefix(name, ".") {
			return own + name
		}
		return name
	})

	generic, _, isGeneric := strings.Cut(name, "[")
	path, _ := splitName(generic)
	if path == "" {
		return nil
	}
	isListed := c.PackageNames[path] != ""
	packageName := cmp.Or(c.PackageNames[path], path[strings.LastIndexByte(path, '/')+1:])

	var found reflect.Type
	for _, pointer := range c.TypesByString("*" + packageName + name[len(path):]) {
		t := pointer.Elem()
		isAllowed := isListed || isStandardData(t, 0)
		if fullName(t) == name && isAllowed && (isGeneric || c.isLibraryType(t)) {
			if found != nil && found != t {
				return nil // functions declare types of that name
			}
			found = t
		}
	}
	return found
}
