package metadata

import "encoding/json"

// DispatchSection has a Dispatch, in JSON. Only a raft.FSM that was built for line coverage has it.
const DispatchSection = FSMSection + "-dispatch"

// Dispatch names the blocks of source that show what Apply has done with an entry, by their IDs in line coverage.
type Dispatch struct {
	// Branches is empty if the build has found no choice by the kind of command.
	Branches []Branch
	// Widest is a second guess at the kinds, by which a search may pass too. It is empty if it equals Branches.
	Widest []Branch `json:",omitempty"`
	// Rejections run only if an entry is rejected, whatever Apply then returns.
	Rejections []int
}

// Branch is the code that applies one kind of command.
type Branch struct {
	Name string
	// Block is its first block.
	Block int
}

// Encode returns the contents of DispatchSection.
func (d *Dispatch) Encode() string {
	text, _ := json.Marshal(d) // strings and integers always marshal
	return string(text)
}

// ParseDispatch is the inverse of Encode. It returns the zero Dispatch for any other text.
func ParseDispatch(section []byte) (d Dispatch) {
	if json.Unmarshal(section, &d) != nil {
		return Dispatch{}
	}
	return d
}
