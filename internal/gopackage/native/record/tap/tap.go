package tap

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/internal/gopackage/native/wire"
)

// DirFile, in the folder of the process, has the directory of the package.
const DirFile = "lockstep-dir"

// MaxCalls ends a test, which may be a property test without an end.
const MaxCalls = 2000

var (
	mu           sync.Mutex
	log          *os.File
	calls, total int
	// running has the outermost call of each goroutine. Methods call each other, and a replay repeats those calls.
	running = map[string]*wire.Call{}
)

// Start opens the log, and enters the package's directory, where tests expect their files. It runs before any of the
// user's packages that import this one.
func Start() {
	dir, err := os.ReadFile(DirFile)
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

	fits := false
	safely(func() { c.Arg, fits = wire.AppendValues(nil, valuesAt(args)) })

	return func(results ...any) {
		if method != "" {
			safely(func() {
				reply, err := wire.Reply(valuesAt(results))
				c.Reply = reply
				c.Failed = err != nil
			})
		}

		mu.Lock()
		defer mu.Unlock()
		delete(running, goroutine)
		if receiver == nil {
			instanceOf(valuesAt(results)[0])
		} else if method != "" && fits {
			write(c)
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
	n, err := log.Write(c.Append(nil))
	calls++
	total += n
	if err != nil || calls == MaxCalls || total >= wire.MaxLogBytes {
		os.Exit(0)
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
