package sequence

import (
	"fmt"
	"slices"
	"strings"
)

// Set is a small set of names.
type Set[T ~string] []T

// Has reports whether the set holds name.
func (s Set[T]) Has(name T) bool { return slices.Contains(s, name) }

func (s Set[T]) String() string {
	words := make([]string, len(s))
	for i, name := range s {
		words[i] = string(name)
	}
	return strings.Join(words, ",")
}

// ParseSet returns the members of all and others that words name, in any letter case. The word "all" names the former.
func ParseSet[T ~string](words []string, all []T, others ...T) (s Set[T], err error) {
	known := slices.Concat(all, others)
	for _, word := range words {
		name := T(strings.ToLower(strings.TrimSpace(word)))
		if name == "all" {
			s = append(s, all...)
		} else if s = append(s, name); !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown name %q: want all, or some of %s", word, Set[T](known))
		}
	}
	slices.Sort(s)
	return slices.Compact(s), nil
}
