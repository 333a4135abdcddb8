package record

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// withTests returns a module whose program has the method Put, with a test file.
func withTests(t *testing.T, tests string) string {
	longtest.Require(t, "compiles Go tests")
	return testfiles.Write(t, map[string]string{"go.mod": "module example.com/app\n\ngo 1.25\n",
		"app.go": "package app\ntype App struct{ _ int }\nfunc New() *App { return new(App) }\n" +
			"func (*App) Put(string) {}\n",
		// The name makes Go initialize this package before Lockstep's.
		"a/a.go": "package a\nimport \"math/rand/v2\"\nvar Node = rand.Uint64()\n",
		"put_test.go": "package app\nimport \"fmt\"\n" +
			"func put(values ...any) { New().Put(fmt.Sprint(values...)) }\n",
		"app_test.go": tests})
}

func recordDir(t *testing.T, dir string) (r *Recording) {
	t.Helper()
	err := gobuild.Open(t.Context(), dir, gobuild.Flags{}, func(ctx context.Context, p *gobuild.Package) (err error) {
		r, err = Tests(ctx, p, t.TempDir(), Settings{Repeats: true})
		return err
	})
	if errors.Is(err, sandbox.ErrUnavailable) {
		facility.Skip(t, err, facility.Sandbox)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// repeatable has correct tests that read all kinds of sources. Most would fail if a source were constant.
const repeatable = `package app
import (
	"context"; "crypto/ecdsa"; "crypto/elliptic"; crand "crypto/rand"; "hash/maphash"; "math/rand"; "os"; "sync"
	"testing"; "testing/quick"; "testing/synctest"; "time"
	"example.com/app/a"
)
func TestInit(t *testing.T) { put("init", a.Node) }
func TestRandom(t *testing.T) {
	if crand.Text() == crand.Text() || rand.Int() == rand.Int() || maphash.MakeSeed() == maphash.MakeSeed() { t.Fail() }
	key, _ := ecdsa.GenerateKey(elliptic.P256(), crand.Reader)
	secret, _ := key.Bytes()
	put(crand.Text(), rand.Int(), secret, maphash.String(maphash.MakeSeed(), ""))
}
func TestFirstID(t *testing.T) { put(crand.Text()) }
func TestSecondID(t *testing.T) { put(crand.Text()) }
func TestQuick(t *testing.T) { quick.Check(func(n int) bool { put(n); return true }, &quick.Config{MaxCount: 3}) }
func TestMaps(t *testing.T) {
	for _, size := range []int{5, 2000} {
		m, shared, firsts, order := map[int]bool{}, new(sync.Map), map[int]bool{}, []any{}
		for i := range size { m[i] = true; shared.Store(i, i) }
		for range 50 { for k := range m { firsts[k] = true; order = append(order, k); break } }
		shared.Range(func(k, _ any) bool { order = append(order, k); return len(order) < 60 })
		if put(order...); len(firsts) < 2 { t.Fail() }
	}
}
func TestFiles(t *testing.T) {
	for range 3 { if _, err := os.CreateTemp("", ""); err != nil { t.Fail() } }
	put("files")
}
func TestClock(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	go func() { time.Sleep(time.Hour) }()
	began := time.Now()
	time.Sleep(30 * time.Millisecond)
	if time.Since(began) < 30*time.Millisecond || time.Now().Equal(time.Now()) || ctx.Err() != nil { t.Fail() }
	for time.Since(began) < 50*time.Millisecond {}
	put(time.Now().UnixNano())
}
func TestBubble(t *testing.T) {
	synctest.Test(t, func(*testing.T) { time.Sleep(time.Hour); <-time.After(time.Hour); put(time.Now(), rand.Int()) })
}
func TestParallel(t *testing.T) {
	app, isReady := New(), false
	for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
		t.Run(name, func(t *testing.T) {
			if t.Parallel(); !isReady { t.Fail() }
			for range 2 { t.Run("", func(t *testing.T) { t.Parallel(); app.Put(t.Name() + crand.Text()) }) }
		})
	}
	isReady = true
}
func TestOfOtherCode(t *testing.T) { <-time.After(time.Millisecond) }
`

func TestRecordingsRepeat(t *testing.T) {
	dir := withTests(t, repeatable)
	first, second := recordDir(t, dir), recordDir(t, dir)
	if first.MayVary || first.Tests != 10 || len(first.Problems) > 0 {
		t.Errorf("%d tests have made calls, with the problems %q, and MayVary is %t", first.Tests, first.Problems,
			first.MayVary)
	}
	if !reflect.DeepEqual(first.Sequences, second.Sequences) {
		t.Errorf("one recording has\n%+v\nand another\n%+v", first.Sequences, second.Sequences)
	}

	// Equal sequences are kept once, so this also shows that two tests get different IDs.
	if want := 13; len(first.Sequences) != want {
		t.Errorf("got %d sequences, want %d", len(first.Sequences), want)
	}
}

func TestTestsThatMayVaryAreNoticed(t *testing.T) {
	for _, tc := range []struct {
		name, imports, body string
		// wantWait is the least time between the first call and the last.
		wantWait time.Duration
	}{
		{name: "a temporary folder", body: "put(t.TempDir())"},
		{name: "a call of another goroutine in a bubble", imports: `"testing/synctest"`,
			body: "synctest.Test(t, func(*testing.T) { go put(1); synctest.Wait() })"},
		{name: "a random number of another goroutine", imports: `"math/rand"`,
			body: "c := make(chan int); go func() { c <- rand.Int() }(); put(<-c)"},
		{name: "a timer", imports: `"time"`, wantWait: 30 * time.Millisecond,
			body: `a := New(); a.Put(""); <-time.After(30 * time.Millisecond); a.Put("")`},
		{name: "a deadline", imports: `"context"`, wantWait: 30 * time.Millisecond,
			body: `a := New(); a.Put(""); c, _ := context.WithTimeout(t.Context(), 31e6); <-c.Done(); a.Put("")`},
		{name: "a sleep of another goroutine", imports: `"time"`, wantWait: 30 * time.Millisecond,
			body: `a, c := New(), make(chan int); a.Put(""); go func() { time.Sleep(3e7); close(c) }(); <-c; a.Put("")`},
		{name: "a test that needs the real clock", imports: `"os"; "time"`,
			body: `i, _ := os.Stat(t.TempDir()); if put(1); time.Since(i.ModTime()).Abs() > time.Minute { t.Fail() }`},
		{name: "a test that waits for the real clock", imports: `"os"; "time"`,
			body: `i, _ := os.Stat(t.TempDir()); for time.Since(i.ModTime()).Abs() > time.Minute { time.Sleep(1e7) }; ` +
				"put(1); <-time.After(1)"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := recordDir(t, withTests(t, "package app\nimport (\"testing\"; "+tc.imports+")\n"+
				"func TestA(t *testing.T) { "+tc.body+" }\n"))
			if !r.MayVary || len(r.Sequences) != 1 || len(r.Problems) > 0 {
				t.Fatalf("got %+v, want one sequence that may vary, and no problem", r)
			}
			if wait := span(r.Sequences[0]); wait < tc.wantWait {
				t.Errorf("the calls span %v, want at least %v", wait, tc.wantWait)
			}
		})
	}
}

func span(calls []wire.Call) time.Duration {
	return time.Duration(calls[len(calls)-1].Time - calls[0].Time)
}

func TestAFailingTestRepeatsToo(t *testing.T) {
	r := recordDir(t, withTests(t, "package app\nimport \"testing\"\nfunc TestA(t *testing.T) { put(1); t.Fail() }\n"))
	if r.MayVary || len(r.Sequences) != 1 || !slices.Equal(r.Problems, []string{"TestA failed"}) {
		t.Errorf("got %+v", r)
	}
}

func TestRecordingWithoutThePatchMayVary(t *testing.T) {
	dir := withTests(t, "package app\nimport \"testing\"\nfunc TestA(t *testing.T) { put(1) }\n")

	// Neither folder for the mirror of the standard library can be used.
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	t.Setenv(usercache.Variable, usercache.Off)
	obstacle := filepath.Join(temporary, fmt.Sprint("lockstep-toolchains-", os.Geteuid()))
	if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	if r := recordDir(t, dir); !r.MayVary || len(r.Sequences) != 1 || len(r.Problems) > 0 {
		t.Errorf("got %+v, want one sequence that may vary, and no problem", r)
	}
}
