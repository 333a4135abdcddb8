package value

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

const (
	// NoValue is the size of a type for which no value can be generated: empty, a variant without cases, a record that
	// contains itself, or a type whose smallest value has at least this many parts.
	NoValue = 100_000
	// maxTypeSizes bounds a Sizes. Each message that is decoded has types of its own.
	maxTypeSizes = 4096
)

// Sizes caches the size of each type: the number of parts in its smallest value, or NoValue. A record, or a variant
// with its smallest case, is larger than its fields, so generation ends if it always chooses that case.
type Sizes map[*candid.Type]int

// Of returns the size of t.
func (s *Sizes) Of(t *candid.Type) int {
	if t = t.Resolved(); t.Kind == candid.Empty {
		return NoValue
	} else if t.Kind != candid.Record && t.Kind != candid.Variant {
		return 1
	}
	if size, known := (*s)[t]; known {
		return size
	}
	if *s == nil || len(*s) > maxTypeSizes {
		*s = Sizes{}
	}
	// Types may be recursive, so lower the sizes from NoValue until none changes.
	added := s.add(nil, t)
	for changed := true; changed; {
		changed = false
		for _, u := range added {
			if size := s.fromFields(u); size < (*s)[u] {
				(*s)[u], changed = size, true
			}
		}
	}
	return (*s)[t]
}

// add enters t and the records and variants among its fields with the size NoValue, unless they are known. It appends
// them to added, fields first.
func (s *Sizes) add(added []*candid.Type, t *candid.Type) []*candid.Type {
	t = t.Resolved()
	if _, known := (*s)[t]; known || t.Kind != candid.Record && t.Kind != candid.Variant {
		return added
	}
	(*s)[t] = NoValue
	for _, f := range t.Fields {
		added = s.add(added, f.Type)
	}
	return append(added, t)
}

func (s *Sizes) fromFields(t *candid.Type) int {
	sum, least := 0, NoValue
	for _, f := range t.Fields {
		size := s.Of(f.Type)
		sum, least = sum+size, min(least, size)
	}
	if t.Kind == candid.Variant {
		return 1 + least
	}
	return 1 + sum
}

// SmallestCase returns the index of the first case of the variant t that has the least size.
func (s *Sizes) SmallestCase(t *candid.Type) int {
	least := s.Of(t) - 1
	return slices.IndexFunc(t.Fields, func(f candid.Field) bool { return s.Of(f.Type) == least })
}

// HaveValues reports whether a value can be generated for each of the types.
func HaveValues(types []*candid.Type) bool {
	var sizes Sizes
	return !slices.ContainsFunc(types, func(t *candid.Type) bool { return sizes.Of(t) == NoValue })
}

// Signature describes the arguments that a method takes.
type Signature struct {
	// Canister is the name of the method's canister.
	Canister string
	// Described reports whether the module's Candid interface declares the method. If so, types are its argument types,
	// and header is the Candid type header that starts each encoded argument.
	Described bool
	Types     []*candid.Type
	Header    []byte
	// Args are prescribed arguments to choose from. Without them, arguments are generated.
	Args [][]byte
	// Samples are arguments to choose from besides generated ones.
	Samples [][]byte
}
