package image

import (
	"slices"
	"strings"
)

// declaration is a field of a named struct.
type declaration struct {
	// owner is as in Image. field begins with a dot, and goes on through structs without a name.
	owner, field string
}

// enterField notes that a difference lies in a field of a struct.
func (d *Difference) enterField(outer *Image, name string) {
	// One type of a library may hold both a cache and the data, so the user's field stays in the name.
	switch holder, _, _ := strings.Cut(d.Declared, "/"); {
	case outer.owner == "":
		d.Declared = strings.TrimPrefix(d.Declared+name, ".")
	case outer.is(own) || holder == "":
		d.Declared = outer.owner + name
	default:
		d.Declared = holder + "/" + outer.owner + name
	}

	if outer.owner != "" {
		d.innermost = declaration{owner: outer.owner}
	}
	d.innermost.field += name
	if d.innermost.owner != "" && !slices.Contains(d.around, d.innermost) {
		d.around = append(slices.Clip(d.around), d.innermost)
	}
}

// Declarations returns "Type.field" for each field around the difference, and Declared inside a library. It leaves out
// a type that has the name of a field of the machine, since a directive that begins so names a path.
func (d Difference) Declarations() (names []string) {
	for _, field := range d.around {
		if d.root.part("."+field.owner) == nil {
			names = append(names, field.owner+field.field)
		}
	}
	if strings.Contains(d.Declared, "/") {
		names = append(names, d.Declared)
	}
	return names
}
