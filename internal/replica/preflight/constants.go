package preflight

import (
	"fmt"
	"go/token"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/goprogram/contract"
	"github.com/lockstep-raft/lockstep/internal/goprogram/hints"
)

// renumberedConstants returns a text for each type whose constants clients send or get as numbers, if the new version
// numbers one of them differently. A migration converts the stored values, but a deployed client keeps the old numbers.
// The texts are listed by the export of a method that has the type. c is the old contract, or nil, and methods
// are those of the new version.
func renumberedConstants(before, now hints.Section, c *contract.Contract, methods []string) map[string][]string {
	if c == nil {
		return nil
	}

	texts := map[string][]string{}
	for _, place := range before.Places {
		method := c.Sent[place.Method]
		if place.Result {
			method = c.Received[place.Method]
		}
		typeName := strings.TrimPrefix(path.Ext(place.Enum), ".")
		if place.Enum == "" || method == nil || method.HasOwnJSON(typeName) {
			continue
		}

		kept := successor(place, now.Places, methods)
		text := renumbering(before.Enums.Listed(place.Enum), now.Enums[kept.Enum])
		if text != "" && !slices.Contains(texts[kept.Method], text) {
			texts[kept.Method] = append(texts[kept.Method], text)
		}
	}
	return texts
}

// successor returns where clients of the new version meet the constants of an old place. The type may have been renamed
// or moved. A struct's places are listed only for its first method, which may be gone while others still have it.
func successor(old hints.Place, now []hints.Place, methods []string) hints.Place {
	isSamePlace := func(p hints.Place) bool {
		return p.Method == old.Method && p.Result == old.Result && slices.Equal(p.Path, old.Path) && p.Enum != ""
	}
	if i := slices.IndexFunc(now, isSamePlace); i >= 0 {
		return now[i]
	}

	i := slices.IndexFunc(now, func(p hints.Place) bool { return p.Enum == old.Enum })
	if i >= 0 && !slices.Contains(methods, old.Method) {
		return now[i]
	}
	return old
}

// countName matches a constant that ends a list in order to count it. No client sends or gets it.
var countName = regexp.MustCompile(`^Num[A-Z]|Count$`)

// renumbering describes the first listed constant that has another number now, or returns "". now has the names by
// their values in decimal. Clients can name only exported constants.
func renumbering(before map[uint64]string, now map[string]string) string {
	numbers := map[string]string{}
	for n, name := range now {
		numbers[name] = n
	}

	values := slices.Sorted(maps.Keys(before))
	for i, was := range values {
		name := before[was]
		if !token.IsExported(name) || i == len(values)-1 && countName.MatchString(name) {
			continue
		}
		if is, isKept := numbers[name]; isKept && is != strconv.FormatUint(was, 10) {
			return fmt.Sprintf("now has the number %s for the constant %s, and not %d", is, name, was)
		}
	}
	return ""
}
