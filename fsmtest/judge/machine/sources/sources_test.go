package sources

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// The tests of package stdlib run this package with the hooks.
func TestWithoutHooksNothingIsControlled(t *testing.T) {
	Configure(nil)
	leave := Enter(Call{Now: time.Unix(1, 0)})
	now := time.Now()
	if sites := leave(); Available() || ReplaceTempDir(nil) || now.Unix() == 1 || sites != nil {
		t.Errorf("it is %v, with the sites %v", now, sites)
	}
}

func TestUserLine(t *testing.T) {
	defer func(dir string) { standardDir = dir }(standardDir)
	standardDir = "/src/app/.go/src/"
	Configure([]Module{{Path: "example.com/app", Dir: "/src/app"}, {Path: "example.com/app/api", Dir: "/src/app/api"}})

	for file, want := range map[string]string{
		"/src/app/store/a.go":                        "store/a.go:7",
		"/src/app/api/a.go":                          "a.go:7",
		"example.com/app/store/a.go":                 "store/a.go:7",
		"example.com/app/api@v0.0.0/types/a.go":      "types/a.go:7",
		"/src/application/a.go":                      "",
		"/src/app/vendor/example.com/lib/a.go":       "",
		"/src/app/_lockstep/machine/a.go":            "",
		"/src/app/.go/src/time/time.go":              "",
		"/src/app/.modules/example.com/lib@v1/a.go":  "",
		"example.com/app/client@v1.2.0/a.go":         "",
		"example.com/app/_lockstep/machine/serve.go": "",
	} {
		if got := userLine(runtime.Frame{File: file, Line: 7}); got != want {
			t.Errorf("%s: got %q, want %q", file, got, want)
		}
	}
}

// readerOf returns the reader for a stack of functions, the innermost first. Those of package app are the user's.
func readerOf(kind int, stack string) *reader {
	Configure([]Module{{Path: "app", Dir: "/app"}})
	var frames []runtime.Frame
	for function := range strings.FieldsSeq("runtime.lockstepRead " + stack) {
		frames = append(frames, runtime.Frame{Function: function, File: packageOf(function) + "/a.go", Line: 7})
	}
	return newReader(kind, frames)
}

func TestNewReader(t *testing.T) {
	for _, tc := range []struct {
		kind   int
		stack  string
		source protocol.Source
		via    string
		isReal bool
	}{
		{kind: readClock, stack: "time.Now app.Apply go.etcd.io/bbolt.(*DB).Update app.Apply", source: protocol.Clock,
			via: "time.Now"},
		{kind: readRandom, stack: "crypto/rand.Read github.com/google/uuid.New app.Apply", source: protocol.Random,
			via: "github.com/google/uuid.New"},
		{kind: readOrder, stack: "internal/runtime/maps.(*Iter).Init app.Apply", source: protocol.MapOrder},
		{kind: readSeed, stack: "sync.(*Map).Load encoding/json.Marshal app.Apply"},
		{kind: readSeed, stack: "hash/maphash.MakeSeed app.Apply", source: protocol.Random,
			via: "hash/maphash.MakeSeed"},
		{kind: readSeed, stack: "hash/maphash.MakeSeed example.com/table.New app.Apply"},
		{kind: readUnvaried, stack: "os.CreateTemp go.etcd.io/bbolt.Open app.Apply"},
		{kind: readClock, stack: "time.Now go.uber.org/zap.(*Logger).Info app.Apply"},
		{kind: readClock, stack: "time.Now log.Print go.etcd.io/bbolt.Open app.Apply", isReal: true},
		{kind: readClock, stack: "time.Now github.com/dgraph-io/badger/v4.WithTTL app.Apply", source: protocol.Clock,
			via: "github.com/dgraph-io/badger/v4.WithTTL"},
		{kind: readClock, stack: "time.Now github.com/dgraph-io/badger/v4.isExpired app/_lockstep/image.Read"},
		{kind: readClock, stack: "time.Now github.com/dgraph-io/badger/v4.(*Stream).produceKVs"},
		{kind: readRandom, stack: "math/rand.Int63 github.com/hashicorp/raft.NewRaft app.lockstepFSM", isReal: true},
		{kind: readClock, stack: "time.Now app/_lockstep/machine.Write app.Persist", isReal: true},
		{kind: readClock, stack: "time.Now example.com/lib.run", isReal: true},
	} {
		r := readerOf(tc.kind, tc.stack)
		if r.site.Source != tc.source || r.site.Via != tc.via || r.isReal != tc.isReal {
			t.Errorf("%s: got %+v", tc.stack, r)
		}
	}

	if got := packageOf("gopkg.in/yaml%2ev3.(*Encoder).Encode"); got != "gopkg.in/yaml.v3" {
		t.Errorf("the package is %s", got)
	}
}

func TestOtherReadsShiftNoNumbers(t *testing.T) {
	use := readerOf(readRandom, "math/rand.Int63 example.com/id.New app.Apply")
	setUp := readerOf(readRandom, "math/rand.Int63 example.com/id.setUp example.com/id.New app.Apply")
	plain, disturbed := newCall(Call{Key: 1}, 1), newCall(Call{Key: 1}, 1)

	seen := map[uint64]bool{disturbed.draw(setUp, 1, 0): true, disturbed.draw(use, 2, 0): true}
	seen[newCall(Call{Key: 2}, 1).draw(use, 1, 0)] = true
	for range 2 {
		want := plain.draw(use, 1, 0)
		if got := disturbed.draw(use, 1, 0); got != want {
			t.Errorf("got %x, want %x", got, want)
		}
		seen[want] = true
	}
	if len(seen) != 5 {
		t.Errorf("five draws have given %v", seen)
	}
}

func TestFirstClockVariantGains(t *testing.T) {
	early, late := newCall(Call{Key: 1}, 1), newCall(Call{Key: 2}, 1)
	first, second, nextCall := early.clockOffset(1), early.clockOffset(1), late.clockOffset(1)
	if first <= 0 || second <= first || nextCall <= second {
		t.Errorf("the clock is ahead by %v, %v and %v", first, second, nextCall)
	}
}

func TestSpinningAdvancesTheClock(t *testing.T) {
	for _, isConstructor := range []bool{false, true} {
		c, r := newCall(Call{Constructor: isConstructor}, 1), &reader{}
		c.clocks[clockKey{goroutine: 1}] = &clock{began: time.Now().Add(time.Hour)} // real time plays no part
		for range busyReads {
			if elapsed := c.elapsed(r, 1); elapsed != 0 {
				t.Fatalf("the clock has advanced by %v", elapsed)
			}
		}
		if stands := c.elapsed(r, 1) == 0; stands != isConstructor {
			t.Errorf("constructor %t: the clock stands: %t", isConstructor, stands)
		}
	}
}
