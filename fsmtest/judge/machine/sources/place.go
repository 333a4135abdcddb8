package sources

import (
	"path"
	"runtime"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

var withoutPointer = strings.NewReplacer("(*", "", ")", "")

// PlaceOf returns up to four of the user's innermost frames in a goroutine's stack, as runtime.Stack prints it.
func PlaceOf(stack string) (at protocol.Place) {
	for _, f := range parseFrames(stack) {
		isGlue := strings.HasPrefix(path.Base(f.File), "lockstep_glue")
		if line := userLine(f); line != "" && !isGlue && len(at.Lines) < 4 {
			at.Lines = append(at.Lines, line)
		} else if at.Lines == nil {
			pkg := packageOf(f.Function)
			_, name, _ := strings.Cut(path.Base(f.Function), ".")
			at.InStore = at.InStore || library.Of(pkg).KeepsFiles()
			at.OpensStore = at.OpensStore || library.OpensStore(pkg, withoutPointer.Replace(name))
		}
	}
	return at
}

// parseFrames reads pairs of lines such as "os.Remove({0x1, 0x2})" and "\tos/file.go:12 +0x1d".
func parseFrames(stack string) (frames []runtime.Frame) {
	stack, _, _ = strings.Cut(stack, "\ncreated by ")
	call := ""
	for line := range strings.SplitSeq(stack, "\n") {
		arguments, colon := strings.LastIndexByte(call, '('), strings.LastIndexByte(line, ':')
		if strings.HasPrefix(line, "\t") && min(arguments, colon) > 0 {
			digits, _, _ := strings.Cut(line[colon+1:], " ")
			number, _ := strconv.Atoi(digits)
			frames = append(frames, runtime.Frame{Function: call[:arguments], File: line[1:colon], Line: number})
		}
		call = line
	}
	return frames
}
