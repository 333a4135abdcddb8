package codec

import "encoding/binary"

// An Inspection asks a module about an argument, without a call of its method. It is sent as a query, so it leaves no
// trace in the state. The module rejects it with a reason, or else replies.
type Inspection struct {
	// Method is the index of the method, in the order of the names in the interface.
	Method int
	// Unmarshalers asks whether an unmarshaler refuses a value in Arg or, if that is JSON, whether a call would
	// refuse it. Otherwise the module only decodes Arg.
	Unmarshalers bool
	Arg          []byte
}

const inspectionHeader = 3

// Encode returns the argument of the query.
func (i Inspection) Encode() []byte {
	header := binary.LittleEndian.AppendUint16(nil, uint16(i.Method))
	if i.Unmarshalers {
		return append(append(header, 1), i.Arg...)
	}
	return append(append(header, 0), i.Arg...)
}

// ParseInspection is the inverse of Encode. Arg aliases the message.
func ParseInspection(message []byte) (_ Inspection, ok bool) {
	if len(message) < inspectionHeader {
		return Inspection{}, false
	}
	return Inspection{Method: int(binary.LittleEndian.Uint16(message)), Unmarshalers: message[2] == 1,
		Arg: message[inspectionHeader:]}, true
}
