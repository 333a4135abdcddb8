package probe

// Blocks is the number of IDs for the blocks of the user's code. In a larger program, blocks share IDs.
const Blocks = 1 << 16

var (
	// seenIn has, for each block, the last epoch in which it has run. So Take need not clear anything.
	seenIn [Blocks]uint32
	// epoch numbers the interval between two calls of Take.
	epoch uint32 = 1
	// hit[:count] lists the blocks that have run in this epoch.
	hit   [Blocks]uint16
	count uint16
)

// Hit records that a block runs. The user's code is instrumented to call it in each block, which measures coverage.
func Hit(block uint16) {
	if seenIn[block] != epoch {
		seenIn[block] = epoch
		hit[count] = block
		count++
	}
}

// Take returns the blocks that have run since its last call, each once. The result is valid until the next Hit.
func Take() []uint16 {
	blocks := hit[:count]
	epoch++
	count = 0
	return blocks
}
