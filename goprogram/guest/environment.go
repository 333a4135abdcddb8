package guest

import (
	"os"
	"slices"
	"strings"
)

// changedEnvironment returns the sorted names of the variables that were added, changed or removed since os.Environ
// returned before.
func changedEnvironment(before []string) (names []string) {
	now := os.Environ()
	for _, entry := range slices.Concat(before, now) {
		if !slices.Contains(before, entry) || !slices.Contains(now, entry) {
			name, _, _ := strings.Cut(entry, "=")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
