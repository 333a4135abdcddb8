package crashloop

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
)

// replica has a log whose entry i is round i-1, and that calls app.Add, except that entry 4 upgrades app.
type replica struct {
	t       *testing.T
	path    string
	log     *raft.InmemStore
	applied uint64
	monitor *Monitor
}

func entryOf(t *testing.T, index, term uint64, messages ...fsm.Message) *raft.Log {
	data, err := (&fsm.Round{Messages: messages}).Encode()
	if err != nil {
		t.Fatal(err)
	}
	return &raft.Log{Index: index, Term: term, Data: data}
}

func newReplica(t *testing.T) *replica {
	r := &replica{t: t, path: filepath.Join(t.TempDir(), "deaths"), log: raft.NewInmemStore()}
	r.start()
	for index := uint64(2); index <= 5; index++ {
		m := fsm.Message{Kind: fsm.KindUpdate, Canister: "app", Method: "Add"}
		if index == 4 {
			m = fsm.Message{Kind: fsm.KindUpgrade, Canister: "app", Module: []byte("module")}
		}
		_ = r.log.StoreLog(entryOf(t, index, 1, m))
	}
	return r
}

// start begins a new process. Unless the previous one was stopped, it has died.
func (r *replica) start() {
	r.monitor = Open(r.path, r.log, r.applied)
	file := r.monitor.file
	r.t.Cleanup(func() { file.Close() })
}

// run applies the log up to last. It leaves that entry unfinished unless finishes is set.
func (r *replica) run(last uint64, finishes bool) {
	for index := uint64(2); index <= last; index++ {
		var entry raft.Log
		_ = r.log.GetLog(index, &entry)
		r.monitor.Begin(&entry, index-1)
		if index < last || finishes {
			r.monitor.Passed(index)
			r.applied = max(r.applied, index)
		}
	}
}

func (r *replica) dieIn(index uint64) {
	r.run(index, false)
	r.start()
}

func (r *replica) report() string {
	if report := r.monitor.Report(); report != nil {
		return fmt.Sprint(*report)
	}
	return ""
}

func TestReports(t *testing.T) {
	const twice, thrice = "{3 2 [upgrade of app]}", "{3 3 [upgrade of app]}"
	for name, tc := range map[string]struct {
		story func(r *replica)
		want  string
	}{
		"one death":    {func(r *replica) { r.dieIn(4) }, ""},
		"two deaths":   {func(r *replica) { r.dieIn(4); r.dieIn(4) }, twice},
		"three deaths": {func(r *replica) { r.dieIn(4); r.dieIn(4); r.dieIn(4) }, thrice},
		"two rounds":   {func(r *replica) { r.dieIn(4); r.dieIn(5) }, ""},
		"idle deaths":  {func(r *replica) { r.run(5, true); r.start(); r.run(5, true); r.start() }, ""},
		"a death while it waits for a leader": {
			func(r *replica) { r.dieIn(4); r.dieIn(4); r.start() }, twice},
		"a round that it once had the memory for": {
			func(r *replica) { r.run(5, true); r.monitor.Close(); r.start(); r.dieIn(4); r.dieIn(4) }, twice},
		"orderly stops within the round": {func(r *replica) {
			for range 3 {
				r.run(4, false)
				r.monitor.Close()
				r.start()
			}
		}, ""},
		"an orderly stop after two deaths": {
			func(r *replica) { r.dieIn(4); r.dieIn(4); r.monitor.Close(); r.start() }, twice},
		"earlier rounds end no report": {func(r *replica) { r.dieIn(4); r.dieIn(4); r.run(3, true) }, twice},
		"more memory":                  {func(r *replica) { r.dieIn(4); r.dieIn(4); r.run(4, true) }, ""},
		"a leader's checkpoint": {
			func(r *replica) { r.dieIn(4); r.dieIn(4); r.monitor.Passed(9); r.start() }, ""},
		"another log": {func(r *replica) {
			r.dieIn(4)
			r.run(4, false)
			_ = r.log.StoreLog(entryOf(r.t, 4, 2))
			r.start()
		}, ""},
		"a corrupt record": {func(r *replica) {
			r.dieIn(4)
			r.run(4, false)
			_, _ = r.monitor.file.WriteAt([]byte{9}, 55)
			r.start()
		}, ""},
	} {
		r := newReplica(t)
		if tc.story(r); r.report() != tc.want {
			t.Errorf("%s: the report is %q, want %q", name, r.report(), tc.want)
		}
	}
}

func TestNewRoundsWriteNothing(t *testing.T) {
	r := newReplica(t) // its log was empty at the start
	r.run(2, true)
	if err := os.Truncate(r.path, 0); err != nil {
		t.Fatal(err)
	}
	r.run(5, true)
	if record, _ := os.ReadFile(r.path); len(record) > 0 {
		t.Error("a round after the first has written the record")
	}

	r.monitor.Close()
	if _, err := os.Stat(r.path); err == nil {
		t.Error("the record stays after an orderly stop")
	}
}

func TestRecordThatCannotBeOpened(t *testing.T) {
	m := Open(t.TempDir(), raft.NewInmemStore(), 0)
	m.Begin(&raft.Log{Index: 1}, 1)
	m.Passed(1)
	m.Close()
	if m.Watches() || m.Report() != nil {
		t.Error("a directory serves as the record")
	}
}

func TestStoredRecordOpens(t *testing.T) {
	stored, err := os.ReadFile("testdata/version1")
	want := record{IsOpen: true, Running: position{4, 1, 3}, Suspect: position{4, 1, 3}, Deaths: 2}
	if err != nil || decode(stored) != want {
		t.Errorf("got %+v, %v", decode(stored), err)
	}
}

func TestCallsOfARound(t *testing.T) {
	update := func(method string) fsm.Message {
		return fsm.Message{Kind: fsm.KindUpdate, Canister: "app", Method: method}
	}
	if got := callsOf(entryOf(t, 1, 1, update("B"), update("A"), update("B"))); fmt.Sprint(got) != "[app.A app.B]" {
		t.Errorf("got %q", got)
	}
	session := fsm.Message{Kind: fsm.KindOpenSession}
	if got := callsOf(entryOf(t, 1, 1, session)); len(got) != 1 || got[0][:6] != "timers" {
		t.Errorf("without a call: %q", got)
	}

	var many []fsm.Message
	for i := range maxCalls + 3 {
		many = append(many, update(fmt.Sprint("M", i)))
	}
	if got := callsOf(entryOf(t, 1, 1, many...)); len(got) != maxCalls+1 || got[maxCalls] != "3 more" {
		t.Errorf("with many methods: %q", got)
	}
}
