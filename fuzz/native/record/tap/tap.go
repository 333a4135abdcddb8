package tap

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// Package record inserts "defer Enter(…)(…)" at the beginning of each method of the user's program. This file logs the
// argument and the reply of each such call that a test makes, as a wire.Call.

// DirFile, in the folder of the process, has the directory of the package.
const DirFile = "lockstep-dir"

const (
	// maxStateCalls is the number of calls on one state that are all logged.
	maxStateCalls = 300
	// spareCalls is the number of further calls that are logged for each method of that state, so that the calls after
	// a long loop are not lost.
	spareCalls = 10
	// maxCalls is the number of logged calls after which the process exits. It may run a property test without an end.
	maxCalls = 2000
	// maxDropped is the number of calls that were not logged after which the process exits.
	maxDropped = 100_000
)

// CutFile, in the folder of the process, is not empty if these limits have left out calls.
const CutFile = "lockstep-cut"

// ConcurrentFile, in the folder of the process, is not empty if a goroutine other than a test's own has made a call.
const ConcurrentFile = "lockstep-concurrent"

// quotaKey identifies a quota of calls: the maxStateCalls of a state if method is "", and otherwise the spareCalls of
// that method on the state.
type quotaKey struct {
	instance int
	method   string
}

var (
	// mu guards the variables below, except that log is set once, by Start.
	mu  sync.Mutex
	log *os.File
	// calls counts the logged calls.
	calls int
	// dropped counts the calls that a quota has left out.
	dropped int
	// loggedBytes is the size of log.
	loggedBytes int
	// quotaUsed counts the calls against each quota.
	quotaUsed = map[quotaKey]int{}
	// running has the outermost call of each goroutine, by the goroutine's ID. Methods call each other, but only the
	// outermost call is logged, since its replay repeats the others.
	running = map[string]*wire.Call{}
)

// Start opens the log, and enters the package's directory, where tests expect their files. It runs before any of the
// user's packages that import this one.
func Start() {
	dir, err := os.ReadFile(DirFile)
	if err == nil {
		searchArg, err = os.ReadFile(InitFile)
	}
	if err == nil {
		log, err = os.Create(filepath.Join(os.TempDir(), wire.LogFile))
	}
	if err == nil {
		err = os.Chdir(string(dir))
	}
	if err != nil {
		panic(err)
	}
}

// Enter begins a call, given pointers to its arguments. The caller defers leave, with pointers to its results. method
// is "" for New and for a property: such a call is not logged, and only hides the calls that it makes itself.
func Enter(receiver any, method string, args ...any) (leave func(results ...any)) {
	c, goroutine := &wire.Call{Method: method, Time: time.Now().UnixNano()}, goroutineID()
	if !begin(goroutine, c, receiver) {
		return func(...any) {}
	}

	if method != "" && !isTestGoroutine() {
		noteConcurrent()
	}

	fits := false
	ignorePanic(func() { c.Arg, fits = wire.Arguments(method, valuesAt(args)) })
	c.Unfit = !fits

	return func(results ...any) {
		c.Panicked = isUnwinding()
		c.Failed = c.Panicked
		if method != "" && !c.Panicked {
			ignorePanic(func() {
				reply, err := wire.Reply(method, valuesAt(results))
				c.Reply = reply
				c.Failed = err != nil
			})
		}

		mu.Lock()
		defer mu.Unlock()
		delete(running, goroutine)
		if receiver == nil { // New has returned a state
			instanceOf(valuesAt(results)[0])
		} else if method != "" {
			write(c)
		}
	}
}

// isUnwinding reports whether a panic, and not a return, runs the deferred function that calls it.
func isUnwinding() bool {
	var stack [4]uintptr
	frames := runtime.CallersFrames(stack[:runtime.Callers(3, stack[:])])
	for {
		f, more := frames.Next()
		if !more || !strings.Contains(f.Function, ".deferwrap") {
			return f.Function == "runtime.gopanic"
		}
	}
}

// begin registers c as the outermost call of its goroutine, and sets its instance. It returns false if the goroutine is
// already in a call.
func begin(goroutine string, c *wire.Call, receiver any) bool {
	mu.Lock()
	defer mu.Unlock()
	if running[goroutine] != nil {
		return false
	}

	running[goroutine] = c
	c.Instance = instanceOf(reflect.ValueOf(receiver))
	return true
}

// Clock returns now, a reading of a clock that the test can replace. The first reading within a call becomes that
// call's time.
func Clock(now time.Time) time.Time {
	goroutine := goroutineID()
	mu.Lock()
	defer mu.Unlock()
	if c := running[goroutine]; c != nil && !c.Injected {
		c.Time = now.UnixNano()
		c.Injected = true
	}
	return now
}

// write logs a call at once, since the test may crash or hang later. It ends the process when the log is full.
func write(c *wire.Call) {
	var err error
	if hasRoom(c) {
		entry := c.Append(nil)
		_, err = log.Write(entry)
		calls++
		loggedBytes += len(entry)
	} else {
		dropped++
		noteCut()
	}

	isFull := calls == maxCalls || dropped == maxDropped || loggedBytes >= wire.MaxLogBytes
	if err != nil || isFull {
		noteCut()
		os.Exit(0)
	}
}

// hasRoom counts a call, and reports whether it is within the limits of its state.
func hasRoom(c *wire.Call) bool {
	key, limit := quotaKey{instance: c.Instance}, maxStateCalls
	if quotaUsed[key] == limit {
		key.method, limit = c.Method, spareCalls
	}
	quotaUsed[key]++
	return quotaUsed[key] <= limit
}

var (
	noteCut        = sync.OnceFunc(func() { writeMarker(CutFile) })
	noteConcurrent = sync.OnceFunc(func() { writeMarker(ConcurrentFile) })
)

// writeMarker creates one of the files that describe the log, such as CutFile. An error is ignored, since writing the
// log would fail too.
func writeMarker(name string) {
	_ = os.WriteFile(filepath.Join(filepath.Dir(log.Name()), name), []byte(name), 0o600)
}

// isTestGoroutine reports whether this is the main goroutine, or that of a test.
func isTestGoroutine() bool {
	var stack [256]uintptr
	frames := runtime.CallersFrames(stack[:runtime.Callers(2, stack[:])])
	for {
		f, more := frames.Next()
		if isTest := f.Function == "testing.tRunner" || f.Function == "runtime.main"; isTest || !more {
			return isTest
		}
	}
}

// ignorePanic calls encode, and recovers from its panic. Encoding may run the user's MarshalText, whose panic must not
// fail a test that never called it.
func ignorePanic(encode func()) {
	defer func() { _ = recover() }()
	encode()
}

func valuesAt(pointers []any) (values []reflect.Value) {
	for _, p := range pointers {
		values = append(values, reflect.ValueOf(p).Elem())
	}
	return values
}

// goroutineID returns the number in the first line of a stack trace: "goroutine 7 [running]:".
func goroutineID() string {
	var trace [32]byte
	return string(bytes.Fields(trace[:runtime.Stack(trace[:], false)])[1])
}
