//go:build !linux

package snapshot

import "os"

// noFollow and noWait are empty on these systems: links are followed, and their targets are verified like any file.
const noFollow, noWait = 0, 0

// writeVector writes parts consecutively.
func writeVector(o *os.File, parts [][]byte, off int64) error {
	for _, p := range parts {
		if _, err := o.WriteAt(p, off); err != nil {
			return err
		}
		off += int64(len(p))
	}
	return nil
}

// beginWriteout does nothing on this system.
func beginWriteout(File, int64, int64) {}

// yieldToOthers does nothing on this system.
func yieldToOthers() {}

func mapFile(f *os.File, size int64) ([]byte, error) {
	data := make([]byte, size)
	return data, readFull(f, f.Name(), data, 0)
}

func unmapFile([]byte) error { return nil }
