package record

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// awkward is a wrapper around a store, with all kinds of tests that could end a recording.
var awkward = map[string]string{
	"go.mod": "module example.com/m\n\ngo 1.21\n",
	"store/store.go": "\uFEFF" + strings.ReplaceAll(`package store
import ("context"; "errors"; "time")
type Store[T any] struct{ Now func() time.Time }
func (s *Store[T]) Put(key T) error {
	if s.Now != nil { s.Now() }
	s.Get(context.Background(), "inner")
	if any(key) == "panic" { panic(key) }
	if any(key) == "bad" { return errors.New("no") }
	return nil
}
func (*Store[T]) Get(context.Context, string) (_ int, ok bool) { return 1, true }
`, "\n", "\r\n"),
	"store/store_test.go": `package store
import (
	"os"
)
import (
	"testing"
)
func TestMain(*testing.M) { os.Exit(1) }
func TestEmbedded(*testing.T) { new(Store[string]).Put("embedded") }
`,
	"app/app.go": `package app
import (
	"example.com/m/store"
)
type App struct{ *store.Store[string] }
func New(options ...func()) *App {
	if len(options) > 1 { return nil }
	a := &App{new(store.Store[string])}; a.Put("in New"); return a
}
func (a *App) Put(key string) error { if key == "b" { New(nil) }; return a.Store.Put(key) }
func (a App) InvariantTrue() bool { _, ok := a.Get(nil, "in a property"); return ok }
`,
	"app/testdata/key": "from a file",
	"app/app_test.go": `package app
import ("flag"; "os"; "syscall"; "testing"; "time")
func TestTwo(t *testing.T) {
	a, b := New(), New()
	a.Put("a"); b.Put("b"); a.Put("bad"); b.Get(nil, "b"); a.InvariantTrue()
}
func TestClock(t *testing.T) {
	a, now := New(), time.Unix(1000, 0)
	a.Now = func() time.Time { now = now.Add(time.Hour); return now }
	a.Get(nil, "before"); a.Put("early"); a.Put("late")
}
func TestFile(t *testing.T) { key, _ := os.ReadFile("testdata/key"); New().Put(string(key) + os.Getenv("PASSWORD")) }
func TestCrash(t *testing.T) {
	t.Run("a (+)", func(t *testing.T) { t.Parallel(); New().Put("panic") })
	t.Run("b/c", func(t *testing.T) { os.Exit(1) })
	t.Run("d", func(t *testing.T) { New().Put("sibling"); New().Put("\xff") })
}
func TestSuite(t *testing.T) {
	flag.Visit(func(f *flag.Flag) { if f.Name == "test.parallel" { println("Use of go test -parallel"); os.Exit(1) } })
	New().Put("suite")
}
func TestSerial(t *testing.T) {
	t.Run("put-parallel", func(t *testing.T) { New().Put(flag.Lookup("test.parallel").Value.String()); t.Fail() })
}
var server = func() int { panic("no network") }()
func TestServer(t *testing.T) { t.Log(server) }
func TestOption(t *testing.T) { New(func() {}) }
func TestRefusedOptions(t *testing.T) { New(nil, nil) }
func TestHang(t *testing.T) { New().Put("hang"); time.Sleep(time.Hour) }
func TestEndless(t *testing.T) { for { New().Put("endless") } }
func TestSocket(t *testing.T) {
	New().Put("socket")
	if _, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0); err != nil { t.Fatal(err) }
}
`,
	"app/broken_test.go": `package app_test
import (
	"strings"
	"testing"
	"example.com/m/app"
	"example.com/m/missing"
)
func outdated() { app.New().Delete(strings.ToUpper(missing.Key)) }
func TestOutdated(t *testing.T) { outdated() }
func TestUnfinished(t *testing.T) { if {
func TestExternal(t *testing.T) { app.New().Put("external") }
`,
}

// describe returns a sequence whose arguments are one short text each.
func describe(calls []wire.Call) string {
	var parts []string
	for _, c := range calls {
		text := fmt.Sprintf("%s(%s)", c.Method, c.Arg[1:])
		if after := time.Duration(c.Time - calls[0].Time); after.Abs() >= time.Hour {
			text += " after " + after.String()
		}
		if c.Failed {
			text += " fails"
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

func TestABadTestCostsOnlyItsOwnCalls(t *testing.T) {
	longtest.Require(t, "compiles Go tests")
	t.Setenv("PASSWORD", "secret")

	r := recordDir(t, filepath.Join(testfiles.Write(t, awkward), "app"))

	var got []string
	for _, calls := range r.Sequences {
		got = append(got, describe(calls))
	}
	want := []string{"get(before), put(early), put(late) after 1h0m0s", "put(sibling)", "put(endless)", "put(external)",
		"put(from a file)", "put(hang)", "put(1)", "put(socket)", "put(suite)", "put(a), put(bad) fails",
		"put(embedded)", "put(panic) fails", "put(b), get(b)"}
	if !slices.Equal(got, want) {
		t.Errorf("recorded\n%q, want\n%q", got, want)
	}

	if !slices.Equal(r.OtherArgs, []string{"TestOption"}) {
		t.Errorf("%q give New other arguments, want only TestOption", r.OtherArgs)
	}

	for _, want := range []string{"some tests do not compile (", "TestCrash failed", "TestHang did not end in time",
		"TestSocket may not open a socket", "such as TestMain", "TestEndless makes more calls", "invalid UTF-8"} {
		if !strings.Contains(strings.Join(r.Problems, "\n"), want) {
			t.Errorf("the problems %q lack %q", r.Problems, want)
		}
	}
}

func TestLargeTestsLeaveRoomForSmallOnes(t *testing.T) {
	r := &recorder{Called: map[string]bool{}}
	var large []wire.Call
	for i := range 2 * maxCalls {
		large = append(large, wire.Call{Method: "large", Arg: fmt.Append(nil, i), Instance: i / 10})
	}
	r.addCalls("large", large)
	r.addCalls("small", []wire.Call{{Method: "small"}})
	r.selectSequences()

	if calls := len(slices.Concat(r.Sequences...)); calls > maxCalls || r.Sequences[1][0].Method != "small" {
		t.Errorf("%d calls were kept, and the second sequence is %+v", calls, r.Sequences[1])
	}
	if len(r.Problems) != 1 {
		t.Errorf("the problems are %q, want one about the size", r.Problems)
	}
}

func TestTestingTimeFollowsTheSearch(t *testing.T) {
	for _, c := range []struct {
		search   time.Duration
		packages int
		want     time.Duration
	}{
		{search: 0, packages: 2, want: time.Minute},
		{search: 2 * time.Second, packages: 1, want: 10 * time.Second},
		{search: 30 * time.Second, packages: 2, want: 15 * time.Second},
		{search: time.Hour, packages: 1, want: time.Minute},
	} {
		if got := testingTime(c.search, c.packages); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestNoTestBeginsAfterItsTime(t *testing.T) {
	r := &recorder{testingTime: -time.Second}
	if err := r.runAll(t.Context(), &testSource{}, []string{"TestA", "TestB"}); err != nil || r.Unstarted != 2 {
		t.Errorf("%d tests did not begin, want 2: %v", r.Unstarted, err)
	}
}
