package fsmcheck

// Block is a series of the user's statements below Apply, with a probe at its beginning.
type Block struct {
	// Statements is their number, without those of inner blocks. It may be 0.
	Statements int
	// HandlesError is set if the block runs only after an error, as the body of "if err != nil" does.
	HandlesError bool
}
