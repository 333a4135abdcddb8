package demangle

import (
	"regexp"

	"github.com/ianlancetaylor/demangle"
)

// Name returns the source name of a mangled function name. Other names are returned unchanged.
func Name(name string) string {
	const longest = 10 // log2 of the longest result: 1 KiB
	return demangle.Filter(name, demangle.MaxLength(longest))
}

var mangledFrame = regexp.MustCompile(`\nat _[ZR]\S+`)

// Stack demangles the frames in the text of a trap's stack.
func Stack(text string) string {
	const at = "\nat "
	return mangledFrame.ReplaceAllStringFunc(text, func(line string) string { return at + Name(line[len(at):]) })
}
