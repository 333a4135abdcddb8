package record

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/native/record/logtap"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// vendored is an old module, whose machine is also tested from another package.
var vendored = map[string]string{
	"go.mod":             "module example.com/m\n\ngo 1.14\n\nrequire example.com/raft v1.0.0\n",
	"vendor/modules.txt": "# example.com/raft v1.0.0\n## explicit\nexample.com/raft\n",
	"vendor/example.com/raft/raft.go": `package raft
import "io"
type Log struct { Index, Term uint64; Type uint8; Data []byte }
type SnapshotSink interface { io.WriteCloser; ID() string; Cancel() error }
type FSMSnapshot interface { Persist(SnapshotSink) error; Release() }
`,
	"fsm/fsm.go": `package fsm
import ("io"; "example.com/raft")
type M struct{ inner }
type inner struct{ n [8]int }
func (*inner) Apply(*raft.Log) interface{} { return nil }
func (m *M) ApplyBatch(logs []*raft.Log) []interface{} {
	m.Apply(logs[0])
	done := make(chan interface{})
	go func() { done <- m.Apply(logs[len(logs)-1]) }()
	return []interface{}{<-done}
}
func (*M) Snapshot() (raft.FSMSnapshot, error) { return nil, nil }
func (*M) Restore(io.ReadCloser) error { return nil }
func Entry(index uint64, data string) *raft.Log { return &raft.Log{Index: index, Data: []byte(data)} }
`,
	"fsm/fsm_test.go": `package fsm
import ("runtime"; "strings"; "testing"; "example.com/raft")
func TestReplicas(*testing.T) {
	new(M).ApplyBatch([]*raft.Log{Entry(3, "a"), {Index: 4, Type: 5}, Entry(5, "b")})
	new(M).Apply(Entry(3, "a"))
}
func TestSameAddress(*testing.T) { for i := 0; i < 20; i++ { new(M).Apply(Entry(0, "alone")); runtime.GC() } }
func TestReset(*testing.T) {
	m := new(M)
	m.Apply(Entry(1, "old")); m.Apply(Entry(2, strings.Repeat("x", 1<<20))); m.Apply(Entry(3, "old"))
	*m = M{}
	m.Apply(Entry(1, "reset"))
}
`,
	"server/server_test.go": "package server\n",
	"overlay.json":          `{"Replace": {"server/server_test.go": "other.txt"}}`,
	"other.txt": `package server
import ("testing"; "example.com/m/fsm")
func TestCrash(*testing.T) { new(fsm.M).Apply(fsm.Entry(9, "overlaid")); panic("crash") }
`,
}

func TestCommandRecordsEachMachine(t *testing.T) {
	longtest.Require(t, "compiles Go tests")
	dir, link := testfiles.Write(t, vendored), filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	t.Chdir(link)

	check := func(ctx context.Context, p *gobuild.Package, command string) {
		var output bytes.Buffer
		r, err := Command{Args: strings.Fields(command), Output: &output}.Record(ctx, p, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}

		var got []string
		for _, log := range r.Logs {
			text := ""
			for _, e := range log {
				text += fmt.Sprintf("%d:%s ", e.Index, e.Data)
			}
			got = append(got, strings.TrimSpace(text))
		}
		want := []string{"0:alone", "1:old 3:old", "1:reset", "3:a 5:b", "9:overlaid"}
		if !slices.Equal(got, want) || r.Failure == nil || len(r.Problems) != 1 {
			t.Errorf("%s: recorded %q with the failure %v and the problems %q, want %q and one of each\n%s", command, got,
				r.Failure, r.Problems, want, &output)
		}
	}

	// The second command would get the result of package fsm from the cache.
	use := func(ctx context.Context, p *gobuild.Package) error {
		check(ctx, p, "go test ./... -overlay overlay.json")
		t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -cover -overlay=overlay.json")
		check(ctx, p, "go test ./...")
		return nil
	}
	if err := gobuild.Open(t.Context(), filepath.Join(dir, "fsm"), gobuild.Flags{}, use); err != nil {
		t.Fatal(err)
	}
}

func TestLongLogsLeaveRoomForShortOnes(t *testing.T) {
	var e entryLogs
	for i := range uint64(20) {
		e.logs = append(e.logs, Log{Entries: slices.Repeat([]Entry{{Index: i}}, logtap.MaxEntries)})
	}
	e.add("", []byte(`{"Index":98}`+"\n"+`{"Index":99}`+"\n"+`{"Cut":true}`+"\n"+`{"Ind`))

	chosen, problems := e.selectLogs()
	logs := entriesOf(chosen)
	if n := len(slices.Concat(logs...)); n != maxCalls || len(logs[20]) != 2 || len(problems) != 2 {
		t.Errorf("%d entries were kept, the short log is %v, and the problems are %q", n, logs[20], problems)
	}
}
