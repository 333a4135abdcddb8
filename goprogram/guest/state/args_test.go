package state

import "testing"

func TestProgramNameIsNoRandomness(t *testing.T) {
	const random = "depends on the time or on randomness"
	for path, isLibrary := range map[string]bool{own.ownPackage(): false, "a.org/library": true} {
		name := ""
		config := own
		config.Variables = []Variable{{Name: path + ".name", Pointer: &name, Library: isLibrary}}
		data := saveAfter(t, config, only(1), func() {})

		name = "program"
		config.ArgReaders = []string{"a.org/other"}
		expectError(t, loadInto(config, unscoped(data), only(0)), random)

		config.ArgReaders = []string{path}
		expectError(t, loadInto(config, unscoped(data), only(0)), "")
		expectError(t, loadInto(config, data, only(0)), random)
	}
}
