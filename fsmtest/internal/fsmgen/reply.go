package fsmgen

import (
	"encoding/json"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// textHeader begins a Candid message that holds one text.
var textHeader = string(candid.Header([]*candid.Type{{Kind: candid.Text}}))

// replyValues returns a Candid message with the integers and strings of a reply, or nil if it has none. Later commands
// may need them, such as a new session's token. The reply is converted to JSON first, so that it takes the same path as
// the reply of a module's Apply.
func (g *generator) replyValues(reply *image.Image) []byte {
	partsLeft := maxParts
	text, _ := json.Marshal(jsonOf(reply, &partsLeft)) // its raw parts are valid
	return g.cache.InJSON(value.AppendContents([]byte(textHeader), value.Text, text))
}

// A reply may be the whole state, so only a part of it is read.
const (
	// maxParts limits the fields and elements that are read.
	maxParts = 64
	// maxText is the length of the longest text that is read, in bytes.
	maxText = 512
)

// jsonOf returns a value for json.Marshal with the integers and strings of an image, under the names of their fields.
// It decrements *partsLeft for each part that it visits, and visits no more at 0.
func jsonOf(m *image.Image, partsLeft *int) any {
	*partsLeft--
	if m == nil || m.Zero || len(m.Text) > maxText {
		return nil
	}

	// A number is JSON already, and so is a string that holds an encoded object.
	switch isJSON := json.Valid([]byte(m.Text)); {
	case m.Form == image.Leaf && isJSON, m.Form == image.Quoted && isJSON && strings.HasPrefix(m.Text, "{"):
		return json.RawMessage(m.Text)
	case m.Form == image.Quoted:
		return m.Text
	}

	var parts []any
	for i := 0; i < len(m.Parts) && *partsLeft > 0; i++ {
		part := jsonOf(m.Parts[i].Image, partsLeft)
		if name, isField := strings.CutPrefix(m.Parts[i].Name, "."); isField {
			part = map[string]any{name: part}
		}
		parts = append(parts, part)
	}
	return parts
}
