package symbol

import (
	"regexp"

	"github.com/ianlancetaylor/demangle"
)

// Demangle returns the source name of a mangled function name. Other names are returned unchanged.
func Demangle(name string) string {
	const longest = 10 // log2 of the longest result: 1 KiB
	return demangle.Filter(name, demangle.MaxLength(longest))
}

var mangledFrame = regexp.MustCompile(`\nat _[ZR]\S+`)

// DemangleStack demangles the frames in the text of a trap's stack.
func DemangleStack(text string) string {
	const at = "\nat "
	return mangledFrame.ReplaceAllStringFunc(text, func(line string) string { return at + Demangle(line[len(at):]) })
}
