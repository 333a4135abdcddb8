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

// DirFile, in the folder of the process, has the directory of the package.
const DirFile = "lockstep-dir"

const (
	// After maxStateCalls on a state, each of its methods has spareCalls. So the calls after a long loop are logged.
	maxStateCalls, spareCalls = 300, 10
	// A process ends after maxCalls that are logged, or maxDropped others. It may run a property test without an end.
	maxCalls, maxDropped = 2000, 100_000
)

// CutFile, in the folder of the process, is not empty if these limits have left out calls.
const CutFile = "lockstep-cut"

// ConcurrentFile, in the folder of the process, is not empty if a goroutine that is no test has made a call.
const ConcurrentFile = "lockstep-concurrent"

// tally names the spare calls of one method on a state, or its first calls if method is "".
type tally struct {
	instance int
	method   string
}

var (
	mu                    sync.Mutex
	log                   *os.File
	calls, dropped, total int
	tallies               = map[tally]int{}
	// running has the outermost call of each goroutine. Methods call each other, and a replay repeats those calls.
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

// Enter begins a call, given pointers to its arguments. The caller defers leave, with pointers to its results.
// method is "" for a function whose own calls are not the test's, such as New.
func Enter(receiver any, method string, args ...any) (leave func(results ...any)) {
	c, goroutine := &wire.Call{Method: method, Time: time.Now().UnixNano()}, goroutineID()
	if !begin(goroutine, c, receiver) {
		return func(...any) {}
	}

	if method != "" && !isTestGoroutine() {
		noteConcurrent()
	}

	fits := false
	safely(func() { c.Arg, fits = wire.Arguments(method, valuesAt(args)) })
	c.Unfit = !fits

	return func(results ...any) {
		c.Panicked = isUnwinding()
		c.Failed = c.Panicked
		if method != "" && !c.Panicked {
			safely(func() {
				reply, err := wire.Reply(method, valuesAt(results))
				c.Reply = reply
				c.Failed = err != nil
			})
		}

		mu.Lock()
		defer mu.Unlock()
		delete(running, goroutine)
		if receiver == nil {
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

// begin reports whether c is the outermost call of its goroutine.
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

// Clock notes what a replaceable clock has returned, and returns that.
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

// write logs a call at once, since the test may crash or hang later.
func write(c *wire.Call) {
	var err error
	if hasRoom(c) {
		entry := c.Append(nil)
		_, err = log.Write(entry)
		calls++
		total += len(entry)
	} else {
		dropped++
		noteCut()
	}

	isFull := calls == maxCalls || dropped == maxDropped || total >= wire.MaxLogBytes
	if err != nil || isFull {
		noteCut()
		os.Exit(0)
	}
}

// hasRoom counts a call, and reports whether it is within the limits of its state.
func hasRoom(c *wire.Call) bool {
	key, limit := tally{instance: c.Instance}, maxStateCalls
	if tallies[key] == limit {
		key.method, limit = c.Method, spareCalls
	}
	tallies[key]++
	return tallies[key] <= limit
}

var (
	noteCut        = sync.OnceFunc(func() { note(CutFile) })
	noteConcurrent = sync.OnceFunc(func() { note(ConcurrentFile) })
)

// note writes one of the files that say something of the log.
func note(name string) {
	_ = os.WriteFile(filepath.Join(filepath.Dir(log.Name()), name), []byte(name), 0o600) // the log would fail too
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

// safely keeps a panic of the user's MarshalText from the test, which has not called that.
func safely(encode func()) {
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
