package state

import (
	"fmt"
	"slices"
)

// WarningPrefix begins each line of the program's log that has a warning of an upgrade. The commands show such lines.
const WarningPrefix = "lockstep: upgrade warning: "

// warn notes a doubt that does not refuse the upgrade.
func (l *loader) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(l.start.warnings, text) {
		l.start.warnings = append(l.start.warnings, text)
	}
}

// Warnings returns what Load has found doubtful, or could not check.
func (b *Baseline) Warnings() []string { return b.warnings }
