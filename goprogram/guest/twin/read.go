package twin

import (
	"strconv"
	"strings"
)

// Read reports that a message has read a source. It reaches the host as a line of the module's log.
type Read struct {
	Source Source
	// Size is the number of entries of a ranged map, or SmallMap+1 for any larger one and for a sync.Map.
	Size int
	// Site is a hash of the innermost calls on the stack. It is 0 unless the mode has Trace or Sizes.
	Site uint32
	// Stack has the frames as FILE:LINE, innermost first, if the mode has Trace.
	Stack []string
}

const readPrefix = "lockstep-twin|"

// Append appends the line for r to b.
func (r *Read) Append(b []byte) []byte {
	b = append(b, readPrefix...)
	b = append(strconv.AppendUint(b, uint64(r.Source), 10), '|')
	b = append(strconv.AppendUint(b, uint64(r.Size), 10), '|')
	b = strconv.AppendUint(b, uint64(r.Site), 10)
	for _, frame := range r.Stack {
		b = append(append(b, '|'), frame...)
	}
	return b
}

// ParseRead is the inverse of Append. ok is false for any other line.
func ParseRead(line string) (r Read, ok bool) {
	rest, found := strings.CutPrefix(line, readPrefix)
	if !found {
		return r, false
	}

	parts := strings.Split(rest, "|")
	var numbers [3]uint64
	if len(parts) < len(numbers) {
		return r, false
	}
	for i := range numbers {
		var err error
		if numbers[i], err = strconv.ParseUint(parts[i], 10, 32); err != nil {
			return r, false
		}
	}
	r = Read{Source: Source(numbers[0]), Size: int(numbers[1]), Site: uint32(numbers[2]), Stack: parts[len(numbers):]}
	return r, numbers[0] < uint64(Sources)
}
