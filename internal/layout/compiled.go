package layout

import (
	"fmt"
	"strings"
)

const compiledSuffix = ".compiled"

// CompiledName returns the name of a file in a ModulesDir. module is the SHA-256 of the module's file, and key
// identifies one of its compilations.
func CompiledName(module, key [32]byte) string {
	return fmt.Sprintf("%x-%x%s", module[:8], key[:], compiledSuffix)
}

// IsCompiled reports whether name is a CompiledName.
func IsCompiled(name string) bool { return strings.HasSuffix(name, compiledSuffix) }

// IsCompiledOf reports whether name is a CompiledName of the module.
func IsCompiledOf(name string, module [32]byte) bool {
	return strings.HasPrefix(name, fmt.Sprintf("%x-", module[:8])) && IsCompiled(name)
}
