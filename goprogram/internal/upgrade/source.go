package upgrade

import (
	"fmt"
	"go/token"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// Source is the code to analyze, with the build's services that the analysis needs. All its function fields must be
// set.
type Source struct {
	*gosource.Code
	// Effects analyzes the same code.
	Effects *effects.Program
	// LinkerVariables has the linker's -X flags. They are part of the hashes.
	LinkerVariables []string
	// ReadFile returns a file of a library as the compiler sees it.
	ReadFile func(path string) ([]byte, error)
	// OneofCases returns the structs for the cases of the protobuf oneof t, and nil for any other type. It is called
	// for each interface that the state may hold.
	OneofCases func(t types.Type) []*types.Named
	// Report receives the warnings and refusals in the order in which they are found. It may receive one twice.
	Report func(Diagnostic)
}

// Diagnostic is a message about a place in the source. Its text says what to do.
type Diagnostic struct {
	Pos  token.Pos
	Text string
	// IsRefusal is set if the program must not be built. Otherwise this is a warning.
	IsRefusal bool
}

func (s *Source) refuse(pos token.Pos, format string, args ...any) {
	s.Report(Diagnostic{Pos: pos, Text: fmt.Sprintf(format, args...), IsRefusal: true})
}

func (s *Source) warn(pos token.Pos, format string, args ...any) {
	s.Report(Diagnostic{Pos: pos, Text: fmt.Sprintf(format, args...)})
}
