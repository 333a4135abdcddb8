package state

import (
	"reflect"
	"strings"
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

// linkedType returns the named type for which nameOf returns name, if the module has it and it is a library's, or an
// instance of a generic type. The program cannot list those types: it may not even be able to name them.
//
// Types of the standard library are not found. They may be compared with its variables, which are not watched.
func (c *Config) linkedType(name string) reflect.Type {
	if c.TypesByString == nil {
		return nil
	}
	own := c.Packages[len(c.Packages)-1]
	name = mapNames(name, func(name string) string {
		if strings.HasPrefix(name, ".") {
			return own + name
		}
		return name
	})

	generic, _, isGeneric := strings.Cut(name, "[")
	path, _ := splitName(generic)
	if c.PackageNames[path] == "" {
		return nil
	}

	var found reflect.Type
	for _, pointer := range c.TypesByString("*" + c.PackageNames[path] + name[len(path):]) {
		if t := pointer.Elem(); fullName(t) == name && (isGeneric || c.isLibraryType(t)) {
			if found != nil && found != t {
				return nil // functions declare types of that name
			}
			found = t
		}
	}
	return found
}
