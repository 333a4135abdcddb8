package image

import (
	"slices"
	"strings"
)

// A directive in the user's source can accept a difference by the field's declaration, such as "fsm.cache", in place of
// its path. This file tracks those declarations while a comparison descends.

// declaration is a field of a named struct.
type declaration struct {
	// owner is the name of the struct, as in Image.
	owner string
	// field is the field's name after a dot. It continues through unnamed structs, as in ".stats.hits".
	field string
}

// enterField updates d's declarations for a step into the named field of the struct outer.
func (d *Difference) enterField(outer *Image, name string) {
	// One type of a library may hold both a cache and the data, so the user's field stays in the name.
	switch holder, _, _ := strings.Cut(d.Declared, "/"); {
	case outer.owner == "":
		d.Declared = strings.TrimPrefix(d.Declared+name, ".")
	case outer.is(ownType) || holder == "":
		d.Declared = outer.owner + name
	default:
		d.Declared = holder + "/" + outer.owner + name
	}

	if outer.owner != "" {
		d.innermost = declaration{owner: outer.owner}
	}
	d.innermost.field += name
	if d.innermost.owner != "" && !slices.Contains(d.enclosing, d.innermost) {
		d.enclosing = append(slices.Clip(d.enclosing), d.innermost)
	}
}

// Declarations returns the names by which a directive may refer to the difference: "Type.field" for each enclosing
// field, and also Declared if the difference is inside a library. It leaves out a type that has the name of a field of
// the machine, since a directive that begins with that name means a path.
func (d Difference) Declarations() (names []string) {
	for _, field := range d.enclosing {
		if d.root.part("."+field.owner) == nil {
			names = append(names, field.owner+field.field)
		}
	}
	if strings.Contains(d.Declared, "/") {
		names = append(names, d.Declared)
	}
	return names
}
