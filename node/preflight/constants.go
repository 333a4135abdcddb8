package preflight

import (
	"fmt"
	"go/token"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/contract"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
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
		text := renumbering(typeName, before.Enums.Listed(place.Enum), now.Enums, kept.Enum)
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

// renumbering describes the first listed constant of a type that has another number now, or returns "". key is the
// type's in now. Clients can name only exported constants.
func renumbering(typeName string, before map[uint64]string, now hints.Enums, key string) string {
	values := slices.Sorted(maps.Keys(before))
	listed := now.Listed(key)
	numbers := map[string]uint64{}
	for text, name := range now[key] {
		// Two settings can look like a list, until a change moves them apart.
		n, err := strconv.ParseUint(text, 10, 64)
		if err == nil && (len(listed) > 0 || !hints.IsSettingName(name)) {
			numbers[name] = n
		}
	}

	for i, was := range values {
		name := before[was]
		isSentinel := i == len(values)-1 && isCountOf(typeName, name, before[values[0]])
		if is, isKept := numbers[name]; isKept && is != was && token.IsExported(name) && !isSentinel {
			return fmt.Sprintf("now has the number %d for the constant %s, and not %d", is, name, was)
		}
	}
	return ""
}

// isCountOf reports whether the last constant of a type only counts the others, so that no client sends or gets it.
// StatusCount does so after Open. MetricCount after MetricSum may be a value, as may MaxPrice after MinPrice, and a
// refusal is the smaller harm.
func isCountOf(typeName, last, first string) bool {
	if stem, isCount := strings.CutSuffix(last, "Count"); isCount {
		return strings.HasSuffix(typeName, stem) && !strings.HasPrefix(first, stem)
	}
	isPair := strings.HasPrefix(first, "Min") && strings.HasPrefix(last, "Max")
	return hints.IsSentinelName(last) && !isPair
}
