package calltext

import (
	varint "encoding/binary"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// appliedJSON returns the result of the Apply of a raft.FSM, which travels as a text with its JSON. It returns nil for
// an error, and for any other method. d may be nil, and may have the names in the source.
func appliedJSON(method string, reply []byte, d *candid.Description) []byte {
	isFSM := d != nil && (d.Methods["skip_to_index"] != nil || d.Methods["SkipToIndex"] != nil)
	if !isFSM || !strings.EqualFold(method, "apply") {
		return nil
	}

	const caseOk = 0
	parts, err := candid.Parts(nil, reply)
	hasText := err == nil && len(parts) == 2 && parts[0].Type.Kind == candid.Variant && parts[1].Type.Kind == candid.Text
	if !hasText || reply[parts[0].Start] != caseOk {
		return nil
	}
	_, width := varint.Uvarint(reply[parts[1].Start:])
	return reply[parts[1].Start+width : parts[1].End]
}
