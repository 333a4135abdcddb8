package buildid

import (
	"crypto/sha256"
	"debug/elf"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// String returns one line that identifies the running executable, such as "5f0c9e1b7a3d2c48 go1.26.8 -trimpath".
func String() string { return describe() }

// IsRunning reports whether id is the result of String for the running executable.
func IsRunning(id string) bool { return id == String() && !strings.HasPrefix(id, unknownID) }

var describe = sync.OnceValue(func() string {
	text := HashOf("/proc/self/exe") + " " + runtime.Version()
	info, ok := debug.ReadBuildInfo()
	if ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-trimpath", Value: "true"}) {
		text += " -trimpath"
	}
	return text
})

// unknownID is the ID of an executable that cannot be read. It equals no ID, not even itself.
const unknownID = "unknown"

// HashOf returns a hash of an executable, or "unknown" if it cannot be read.
func HashOf(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return unknownID
	}
	defer f.Close()

	// The go command has put a hash of the file into this note, which saves reading all of it.
	var content io.Reader = f
	if file, err := elf.NewFile(f); err == nil {
		const shortestHashed = 64 // -ldflags=-buildid= can set a constant
		if note := file.Section(".note.go.buildid"); note != nil && note.Size >= shortestHashed {
			content = note.Open()
		}
	}

	hash := sha256.New()
	if _, err := io.Copy(hash, content); err != nil {
		return unknownID
	}
	return fmt.Sprintf("%.8x", hash.Sum(nil))
}
