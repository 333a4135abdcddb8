package probe

// Blocks is the number of blocks that are told apart.
const Blocks = 1 << 16

var (
	// seenIn has the last epoch in which each block has run. A call of Take ends an epoch.
	seenIn [Blocks]uint32
	epoch  uint32 = 1
	// hit has the first count blocks of this epoch.
	hit   [Blocks]uint16
	count uint16
)

// Hit notes that a block runs.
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
