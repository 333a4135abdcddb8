package machine

import (
	"fmt"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/sources"
)

func TestLocate(t *testing.T) {
	sources.Configure([]sources.Module{{Path: "app"}})
	defer sources.Configure(nil)

	in := func(call string) string { return call + "\n\tlib/lib.go:1 +0x1\n" }
	at := func(line string) string { return "app.f(...)\n\tapp/" + line + "\n" }
	write, open := in("syscall.Syscall(0x1, 0x7?, 0xc0, 0x5)"), in("machine.controlled()")
	reader := goroutine{"syscall", in("syscall.Syscall(0x0, 0x8, 0xd0, 0x5)") + at("reader.go:1")}
	const level, sqlite = "github.com/syndtr/goleveldb/leveldb.", "github.com/mattn/go-sqlite3."

	for want, all := range map[string][]goroutine{
		"{[worker.go:2] false false}": {{"select", at("a.go:1") + open}, {"syscall", write + at("worker.go:2")}},
		"{[a.go:3] true true}": {{"syscall", write + "created by " + at("b.go:1")},
			{"select", in(level+"OpenFile()") + at("a.go:3") + at("lockstep_glue0_test.go:9") + open}},
		"{[a.go:4] true false}": {{"syscall", write + in(level+"(*DB).OpenTransaction()") + at("a.go:4")}},
		"{[cgo.go:5] true true}": {
			{"syscall", in(sqlite+"_Cfunc_open()") + in(sqlite+"(*SQLiteDriver).Open()") + at("cgo.go:5")}},
		"{[a_test.go:6] false false}": {{"select", at("a_test.go:6") + in("testing.(*common).runCleanup()")}},
		"{[] false false}":            {{"syscall", write}},
		"{[a.go:7] true false}": {{"syscall", write + in(level+"(*DB).tCompaction()")},
			{"select", at("a.go:7") + open}},
	} {
		if got := fmt.Sprint(locate(append([]goroutine{reader}, all...), [3]uint64{1, 7, 0xc0})); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
