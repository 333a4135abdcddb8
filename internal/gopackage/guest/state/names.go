package state

import (
	"cmp"
	"reflect"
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

// dataPackages has the names, by path, of the standard packages whose exported types are locks, values or containers.
var dataPackages = map[string]string{"sync": "sync", "sync/atomic": "atomic", "container/list": "list",
	"math/big": "big", "net/netip": "netip", "bytes": "bytes", "regexp": "regexp"}

// linkedType returns the named type for which nameOf returns name, if the module has it and it is a library's, or an
// instance of a generic type. The program cannot list those types: it may not even be able to name them.
//
// Of the standard library, only the exported types of dataPackages are found. Others may be compared with its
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
	path, short := splitName(generic)
	packageName := cmp.Or(c.PackageNames[path], dataPackages[path])
	isExported := strings.IndexFunc(short, unicode.IsUpper) == 0
	if packageName == "" || dataPackages[path] != "" && !isExported {
		return nil
	}

	var found reflect.Type
	for _, pointer := range c.TypesByString("*" + packageName + name[len(path):]) {
		if t := pointer.Elem(); fullName(t) == name && (isGeneric || c.isLibraryType(t)) {
			if found != nil && found != t {
				return nil // functions declare types of that name
			}
			found = t
		}
	}
	return found
}
