package fuzzer

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

const (
	// noValue is the size of a type for which no value can be generated: empty, a variant without cases, a record that
	// contains itself, or a type whose smallest value has at least this many parts.
	noValue = 100_000
	// maxTypeSizes bounds a typeSizes. Each message that is decoded has types of its own.
	maxTypeSizes = 4096
)

// typeSizes caches the size of each type: the number of parts in its smallest value, or noValue. A record, or a variant
// with its smallest case, is larger than its fields, so generation ends if it always chooses that case.
type typeSizes map[*candid.Type]int

// of returns the size of t.
func (s *typeSizes) of(t *candid.Type) int {
	if t = t.Resolved(); t.Kind == candid.Empty {
		return noValue
	} else if t.Kind != candid.Record && t.Kind != candid.Variant {
		return 1
	}
	if size, known := (*s)[t]; known {
		return size
	}
	if *s == nil || len(*s) > maxTypeSizes {
		*s = typeSizes{}
	}
	// Types may be recursive, so lower the sizes from noValue until none changes.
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

// add enters t and the records and variants among its fields with the size noValue, unless they are known. It appends
// them to added, fields first.
func (s *typeSizes) add(added []*candid.Type, t *candid.Type) []*candid.Type {
	t = t.Resolved()
	if _, known := (*s)[t]; known || t.Kind != candid.Record && t.Kind != candid.Variant {
		return added
	}
	(*s)[t] = noValue
	for _, f := range t.Fields {
		added = s.add(added, f.Type)
	}
	return append(added, t)
}

func (s *typeSizes) fromFields(t *candid.Type) int {
	sum, least := 0, noValue
	for _, f := range t.Fields {
		size := s.of(f.Type)
		sum, least = sum+size, min(least, size)
	}
	if t.Kind == candid.Variant {
		return 1 + least
	}
	return 1 + sum
}

// smallestCase returns the index of the first case of the variant t that has the least size.
func (s *typeSizes) smallestCase(t *candid.Type) int {
	least := s.of(t) - 1
	return slices.IndexFunc(t.Fields, func(f candid.Field) bool { return s.of(f.Type) == least })
}

// haveValues reports whether a value can be generated for each of the types.
func haveValues(types []*candid.Type) bool {
	var sizes typeSizes
	return !slices.ContainsFunc(types, func(t *candid.Type) bool { return sizes.of(t) == noValue })
}

// signature describes the arguments that a method takes.
type signature struct {
	// canister is the name of the method's canister.
	canister string
	// described reports whether the module's Candid interface declares the method. If so, types are its argument types,
	// and header is the Candid type header that starts each encoded argument.
	described bool
	types     []*candid.Type
	header    []byte
	// args are prescribed arguments to choose from. Without them, arguments are generated.
	args [][]byte
}
