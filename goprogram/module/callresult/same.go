package callresult

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// SameReply reports whether two replies are equal, apart from the order within vectors: an upgrade may reorder a hash
// table.
func SameReply(a, b []byte) bool {
	return bytes.Equal(a, b) || bytes.Equal(sortVectors(a), sortVectors(b))
}

// sortVectors returns a Candid message with the elements of each vector, other than a blob, in the order of their
// bytes. It returns any other message as it is.
func sortVectors(message []byte) []byte {
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return message
	}
	sorted, elements := bytes.Clone(message), map[int][][]byte{}
	for i, p := range slices.Backward(parts) { // elements before their vector
		if own := elements[i]; len(own) > 1 {
			slices.SortFunc(own, bytes.Compare)
			joined := bytes.Join(own, nil)
			copy(sorted[p.End-len(joined):], joined)
		}
		if p.Parent >= 0 && parts[p.Parent].Type.Kind == candid.Vec {
			elements[p.Parent] = append(elements[p.Parent], sorted[p.Start:p.End])
		}
	}
	return sorted
}
