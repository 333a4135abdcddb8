package fsmtest_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// closureMachine keeps its records in a closure, which the walk cannot enter.
type closureMachine struct {
	closureCase
	records func() map[string]string
	id      func() string // differs for each machine
	Touched time.Time     // saved and restored if closureCase.ignored is set
}

// closureCase says what a closureMachine stores, and how it writes snapshots.
type closureCase struct {
	value   func() string                // what Apply stores; nil for a constant
	header  func(*closureMachine) string // written to snapshots, and not restored
	zipped  bool                         // snapshots are compressed
	ignored bool                         // Apply sets Touched, which Options.Ignore hides
	// fails is a part of the expected failure. unjudged is set if a pass must say that it could not judge.
	fails    string
	unjudged bool
}

func (c closureCase) options() fsmtest.Options {
	o := fsmtest.Options{Command: keyCommand, Seeds: 1, New: func(testing.TB) raft.FSM {
		records, id := map[string]string{}, nonce()
		return &closureMachine{closureCase: c, records: func() map[string]string { return records },
			id: func() string { return id }}
	}}
	if c.ignored {
		o.Ignore = []string{"Touched"}
	}
	return o
}

func (m *closureMachine) Apply(l *raft.Log) any {
	m.records()[string(l.Data)] = "set"
	if m.value != nil {
		m.records()[string(l.Data)] = m.value()
	}
	if m.ignored {
		m.Touched = time.Now()
	}
	return nil
}

type closureSnapshot struct {
	Header  string
	Touched time.Time
	Records [][2]string // in the order of a map
}

func (m *closureMachine) Snapshot() (raft.FSMSnapshot, error) {
	s := closureSnapshot{Touched: m.Touched}
	if m.header != nil {
		s.Header = m.header(m)
	}
	for key, value := range m.records() {
		s.Records = append(s.Records, [2]string{key, value})
	}
	if !m.zipped {
		return asJSON(s)
	}
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.HuffmanOnly)
	_ = json.NewEncoder(w).Encode(s)
	err := w.Close()
	return written(b.Bytes()), err
}

func (m *closureMachine) Restore(snapshot io.ReadCloser) (err error) {
	var from io.Reader = snapshot
	if m.zipped {
		if from, err = gzip.NewReader(from); err != nil {
			return err
		}
	}
	var s closureSnapshot
	err = json.NewDecoder(from).Decode(&s)
	clear(m.records())
	for _, r := range s.Records {
		m.records()[r[0]] = r[1]
	}
	m.Touched = s.Touched
	return err
}

func nonce() string { return fmt.Sprintf("%016x", rand.Uint64()) }

func timeAs(layout string) func() string { return func() string { return time.Now().Format(layout) } }

const fineTime = "2006-01-02 15:04:05.000000000"

func timeHeader(*closureMachine) string  { return timeAs(fineTime)() }
func nonceHeader(*closureMachine) string { return nonce() }
func idHeader(m *closureMachine) string  { return m.id() }

func (c closureCase) check(t *testing.T, heard *recorder) {
	t.Helper()
	if fsmtest.Run(heard, c.options()); c.fails != "" {
		wantFailure(t, heard, c.fails, "Options.State", "to repeat it")
		return
	}
	wantFailure(t, heard)
	if notes := strings.Join(heard.notes, "\n"); c.unjudged && !strings.Contains(notes, "could not judge whether") {
		t.Errorf("no note says that the test could not judge: %s", notes)
	}
}

func TestClockInStateThatTheWalkSkips(t *testing.T) {
	const clock = "depends on the time at which commands are applied"
	for name, c := range map[string]closureCase{
		"time of day":                   {value: timeAs(fineTime), fails: clock},
		"seconds":                       {value: timeAs(time.TimeOnly), fails: clock},
		"date":                          {value: timeAs(time.DateOnly), fails: clock},
		"time of day, dated snapshots":  {value: timeAs(fineTime), header: timeHeader, fails: clock},
		"time of day, and a nonce":      {value: timeAs(fineTime), header: nonceHeader, fails: clock},
		"random number":                 {value: nonce, unjudged: true},
		"correct, in any order":         {},
		"correct, compressed":           {zipped: true},
		"correct, dated snapshots":      {header: timeHeader, unjudged: true},
		"correct, with a nonce":         {header: nonceHeader, unjudged: true},
		"correct, with its own ID":      {header: idHeader, unjudged: true},
		"correct, with an ignored time": {ignored: true, unjudged: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.check(t, &recorder{TB: t})
		})
	}
}

// benchmarkName gives a test a name with which Run uses no virtual time.
type benchmarkName struct{ testing.TB }

func (benchmarkName) Name() string { return "Benchmark" }

func TestUnseenVariationWithoutVirtualTime(t *testing.T) {
	for name, c := range map[string]closureCase{
		"time of day":                   {value: timeAs(fineTime), fails: "two machines that applied the same commands"},
		"time of day, and a nonce":      {value: timeAs(fineTime), header: nonceHeader, unjudged: true},
		"correct, in any order":         {},
		"correct, compressed":           {zipped: true},
		"correct, dated snapshots":      {header: timeHeader, unjudged: true},
		"correct, with its own ID":      {header: idHeader, unjudged: true},
		"correct, with an ignored time": {ignored: true, unjudged: true},
	} {
		t.Run(name, func(t *testing.T) {
			c.check(t, &recorder{TB: benchmarkName{t}})
		})
	}
}
