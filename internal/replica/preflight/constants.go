package preflight

import (
	"encoding/json"
	"fmt"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/goprogram/contract"
	"github.com/lockstep-raft/lockstep/internal/goprogram/hints"
)

// renumberedConstants returns a text for each type whose constants clients send or get as numbers, if the new version
// numbers one of them differently. A migration converts the stored values, but a deployed client keeps the old numbers.
// The texts are listed by the export of a method that has the type. c is old's contract, or nil.
func renumberedConstants(old, next *program.Program, c *contract.Contract) map[string][]string {
	var before hints.Section
	if c == nil || json.Unmarshal(old.Sections[program.PrivateSection+hints.Metadata], &before) != nil {
		return nil
	}
	now := hints.ParseEnums(next.Sections[program.PrivateSection+hints.Metadata])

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

		text := renumbering(before.Enums.Listed(place.Enum), now.Listed(place.Enum))
		if text != "" && !slices.Contains(texts[place.Method], text) {
			texts[place.Method] = append(texts[place.Method], text)
		}
	}
	return texts
}

// renumbering describes the first constant that has another number now, or returns "". Clients can name only exported
// constants, so a sentinel such as numStates does not count.
func renumbering(before, now map[uint64]string) string {
	numbers := map[string]uint64{}
	for n, name := range now {
		numbers[name] = n
	}

	for _, was := range slices.Sorted(maps.Keys(before)) {
		name := before[was]
		if is, isKept := numbers[name]; isKept && is != was && token.IsExported(name) {
			return fmt.Sprintf("now has the number %d for the constant %s, and not %d", is, name, was)
		}
	}
	return ""
}
