package program

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/internal/text/symbol"
)

// goProbed reports for each function of a built Go package whether it gets probes: those of the packages that
// GoMetadata lists do. That leaves out Go's runtime, the standard library and the generated code, whose edges would
// outnumber the program's a hundred times. It returns nil, for all functions, if p is another kind of module or its
// function names were stripped.
func (p *Program) goProbed() (probed []bool) {
	paths, ok := p.Metadata(GoMetadata)
	if !ok {
		return nil
	}
	probed = symbol.InPackages(p.FunctionNames(), frozen.Fields(string(paths)))
	if !slices.Contains(probed, true) {
		return nil
	}
	return probed
}

// appendNonZeroCount appends code that increments the counter at offset, and wraps from 255 to 1. A function that was
// called a multiple of 256 times would otherwise count as not reached, and so would the source line that it stands for.
func appendNonZeroCount(out []byte, offset int) []byte {
	out = appendProbeAccess(append(out, opI32Const, 0, opI32Const, 0), opI32Load8U, offset)
	out = append(appendS32(append(out, opI32Const), 255), opI32RemU, opI32Const, 1, opI32Add)
	return appendProbeAccess(out, opI32Store8, offset)
}
