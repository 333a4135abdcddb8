package guest

import (
	"fmt"
	"path"
	"runtime"
	"runtime/metrics"
	"strings"
	"time"
)

// maxWait is how long a message may wait. A replica does not really wait: when all goroutines are blocked, the module's
// clock jumps to the next timer. So the limit is reached at once by a deadlock, and soon by a wait beside a ticker.
// It errs towards a trap: a longer wait that would have ended is also reported as blocked.
const maxWait = time.Minute

var watchdog = time.AfterFunc(maxWait, reportBlocked)

func reportBlocked() {
	trap("blocked: it would wait for ever, or for over a minute" + places(true) + ": no other message runs until this " +
		"one ends. To wait for a change, let the client watch a query")
}

func init() {
	watchdog.Stop()
	metrics.Read(runnable) // the first call builds a large table
}

// run runs the handler of a message. It turns a panic or an endless wait into a trap, which undoes the message.
func run(handler func()) {
	defer trapPanic()
	holdBackWorker()
	watchdog.Reset(maxWait) // see codec.OwnClockReads
	handler()
	watchdog.Stop()
}

// trapPanic turns a panic into a trap. It must be deferred.
func trapPanic() {
	if p := recover(); p != nil {
		trap(strings.ToValidUTF8(fmt.Sprint("panic: ", p), "\uFFFD") + places(false))
	}
}

// maxReusedStack is the largest stack on which a method begins.
const maxReusedStack = 64 << 10

// runMethod is like run, but the handler begins on a small stack. The engine limits the depth of its own stack, which
// unwinds whenever Go's stack grows. On a stack that an earlier message has grown, the same recursion would trap.
func runMethod(handler func()) {
	if internals == nil || internals.stackSize() <= maxReusedStack {
		run(handler)
		return
	}

	done := make(chan struct{})
	go func() {
		run(handler)
		close(done)
	}()
	holdBackWorker()
	<-done
}

// maxPlaces limits the source lines that a trap names.
const maxPlaces = 8

// places lists the source lines, each with its function, on the stack of this goroutine, or of all. It leaves out the
// standard library and this package.
func places(all bool) (text string) {
	stack := make([]byte, 64<<10)
	n, function := 0, ""
	for line := range strings.Lines(string(stack[:runtime.Stack(stack, all)])) {
		// A frame has two lines: the function with its arguments, and then its place after a tab.
		place, isPlace := strings.CutPrefix(line, "\t")
		if !isPlace {
			function = line
			continue
		}

		place, _, _ = strings.Cut(strings.TrimSpace(place), " +0x")
		at := ", at " + path.Base(place) + " in "
		if isUsers(place) && n < maxPlaces && !strings.Contains(text, at) {
			text += at + frameFunction(function)
			n++
		}
	}
	return text
}

// frameFunction returns a name such as leases.(*Locks).Renew, for a function's line in a stack trace.
func frameFunction(line string) string {
	if creator, ok := strings.CutPrefix(line, "created by "); ok {
		line, _, _ = strings.Cut(strings.TrimSpace(creator), " in goroutine")
	} else if arguments := strings.LastIndexByte(line, '('); arguments > 0 {
		line = line[:arguments]
	}
	return path.Base(line)
}

// Modules has the paths of the modules in the build. The generated main package sets it.
var Modules []string

// isUsers reports whether a source file belongs to the user's package or its libraries.
// A stack trace has only paths, so generated files are recognized by their name. A user's file with that name is
// missing from the text of a trap.
func isUsers(file string) bool {
	for _, module := range Modules {
		if rest, ok := strings.CutPrefix(file, module); ok && (rest[0] == '/' || rest[0] == '@') {
			return !strings.Contains(file, "/lockstep_main")
		}
	}
	return false
}

var runnable = []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}

// maxYields bounds runGoroutines, for goroutines that never block. One that needs more goes on in a later message.
const maxYields = 10_000

// runGoroutines lets the other goroutines run until all have ended or are blocked. Otherwise they would run during some
// later message.
func runGoroutines() {
	for i := 0; i < maxYields && runtime.NumGoroutine() > idleGoroutines; i++ {
		holdBackWorker()
		runtime.Gosched()
		metrics.Read(runnable)
		if runnable[0].Value.Uint64() == 0 {
			return
		}
	}
}

// idleGoroutines is the number of goroutines of a program that has started none.
const idleGoroutines = 1
