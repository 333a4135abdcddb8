package metadata

import (
	"strings"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// InterfaceHeader begins the interface of every Go package.
const InterfaceHeader = "// The interface of a Go package.\n"

// IsInterface reports whether did is the Candid interface of a built Go package.
func IsInterface(did string) bool { return strings.HasPrefix(did, InterfaceHeader) }

// NamesSection is the custom section that maps the names in the interface to those in the source.
const NamesSection = program.PrivateSection + program.GoMetadata + ":names"
