package fsutil

import "strings"

// ScratchPrefix begins the name of a temporary directory that a command keeps in or near the directory that it fills.
const ScratchPrefix = ".lockstep-scratch-"

// IsClutter reports whether a directory entry is one that file systems and tools put into an otherwise empty
// directory. A directory with only such entries counts as empty. They may be unreadable, and must be left alone.
func IsClutter(name string) bool {
	switch name {
	case "lost+found", ".snapshot", ".snapshots", ".zfs", ".DS_Store", ".keep", ".gitkeep":
		return true
	}
	return strings.HasPrefix(name, ScratchPrefix)
}
