package fsmgen

import (
	"encoding/json"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

var textHeader = string(candid.Header([]*candid.Type{{Kind: candid.Text}}))

// valuesOf returns a message with the integers and strings of a reply, or nil. They take the way of a module's, whose
// Apply replies in JSON.
func (g *generator) valuesOf(reply *image.Image) []byte {
	room := maxParts
	text, _ := json.Marshal(jsonOf(reply, &room)) // its raw parts are valid
	return g.cache.InJSON(value.AppendContents([]byte(textHeader), value.Text, text))
}

// A reply may be the whole state, so only so many of its parts are read, and no text that is longer.
const maxParts, maxText = 64, 512

// jsonOf returns the integers and strings of an image under the names of their fields. It takes each part from room.
func jsonOf(m *image.Image, room *int) any {
	*room--
	if m == nil || m.Zero || len(m.Text) > maxText {
		return nil
	}

	switch isJSON := json.Valid([]byte(m.Text)); {
	case m.Form == image.Leaf && isJSON, m.Form == image.Quoted && isJSON && strings.HasPrefix(m.Text, "{"):
		return json.RawMessage(m.Text)
	case m.Form == image.Quoted:
		return m.Text
	}

	var parts []any
	for i := 0; i < len(m.Parts) && *room > 0; i++ {
		part := jsonOf(m.Parts[i].Image, room)
		if name, isField := strings.CutPrefix(m.Parts[i].Name, "."); isField {
			part = map[string]any{name: part}
		}
		parts = append(parts, part)
	}
	return parts
}
