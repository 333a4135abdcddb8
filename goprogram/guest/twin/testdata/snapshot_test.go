package twin

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

var errDisk = errors.New("disk full")

// outcome returns the bytes of a snapshot, or the text of its error.
func outcome(data []byte, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	return string(data)
}

type failingCloser struct{ io.Reader }

func (failingCloser) Close() error { return errDisk }

func TestSnapshotTakesEachSignature(t *testing.T) {
	const failed = "error: disk full"
	for i, c := range []struct {
		method any
		want   string
	}{
		{func() []byte { return []byte("state") }, "state"},
		{func(context.Context) ([]byte, error) { return []byte("state"), nil }, "state"},
		{func(w io.Writer) { io.WriteString(w, "state") }, "state"},
		{func(w io.Writer) (int, error) { return io.WriteString(w, "state") }, "state"},
		{func(_ context.Context, w io.WriteCloser) error { io.WriteString(w, "state"); return w.Close() }, "state"},
		{func() io.Reader { return strings.NewReader("state") }, "state"},

		{func() ([]byte, error) { return []byte("state"), errDisk }, failed},
		{func(io.Writer) error { return errDisk }, failed},
		{func() io.Reader { return iotest.ErrReader(errDisk) }, failed},
		{func() io.ReadCloser { return failingCloser{strings.NewReader("state")} }, failed},
		{func() (io.Reader, error) { return nil, nil }, "error: its reader is nil"},
	} {
		if got := outcome(Snapshot(c.method)); got != c.want {
			t.Errorf("case %d, %T: got %q, want %q", i, c.method, got, c.want)
		}
	}
}

func TestRestoreTakesEachSignature(t *testing.T) {
	type blob []byte
	var got []byte
	start()
	for _, method := range []any{
		func(b []byte) { got = b },
		func(_ context.Context, b blob) error { got = b; return nil },
		func(r io.Reader) (err error) { got, err = io.ReadAll(r); return err },
		func(_ context.Context, r io.ReadCloser) error { got, _ = io.ReadAll(r); return r.Close() },
	} {
		got = nil
		if err := Restore(method, []byte("state")); err != nil || string(got) != "state" {
			t.Errorf("%T: got %q, %v", method, got, err)
		}
	}

	if err := Restore(func([]byte) error { return errDisk }, nil); err != errDisk {
		t.Errorf("got the error %v, want %v", err, errDisk)
	}
}

func TestShortReadsReturnHalfOfWhatIsAskedFor(t *testing.T) {
	for mode, want := range map[Mode][]string{0: {"abcd", "efg"}, ShortReads: {"ab", "cd", "ef", "g"}} {
		install(Settings{Mode: mode})
		var pieces []string
		err := Restore(func(r io.Reader) {
			buffer := make([]byte, 4)
			for n, _ := r.Read(buffer); n > 0; n, _ = r.Read(buffer) {
				pieces = append(pieces, string(buffer[:n]))
			}
		}, []byte("abcdefg"))
		if err != nil {
			t.Fatal(err)
		}
		expectEqual(t, "pieces", pieces, want...)
	}
}

// machine is a raft.FSM whose state is a string.
type machine struct {
	FSMSnapshots
	released int
}

func newMachine(persist func(sink *Sink, state string) error) *machine {
	m := &machine{}
	m.Index = new(uint64(7))
	m.Take = func(state any) (*FSMSnapshot, error) {
		return &FSMSnapshot{
			Persist: func(sink *Sink) error { return persist(sink, state.(string)) },
			Release: func() { m.released++ },
		}, nil
	}
	return m
}

func writeState(sink *Sink, state string) error {
	_, err := io.WriteString(sink, state)
	return err
}

func TestAnOpenSnapshotKeepsItsStateAndIndex(t *testing.T) {
	start()
	m := newMachine(writeState)
	if err := m.Begin("old"); err != nil {
		t.Fatal(err)
	}

	// The first Persist writes the open snapshot, and the second takes a new one.
	for _, want := range []struct {
		state string
		index uint64
	}{{"old", 7}, {"new", 8}} {
		*m.Index = 8
		data, err := m.Persist("new")
		if err != nil {
			t.Fatal(err)
		}

		*m.Index = 0
		var state []byte
		err = m.Restore(func(r io.ReadCloser) { state, _ = io.ReadAll(r) }, data)
		if err != nil || string(state) != want.state || *m.Index != want.index {
			t.Errorf("got %q at index %d with the error %v, want %+v", state, *m.Index, err, want)
		}
	}
	expectEqual(t, "releases", []int{m.released}, 2)
}

func TestTheSinkBehavesLikeThatOfRaft(t *testing.T) {
	const index = "\x07\x00\x00\x00\x00\x00\x00\x00"
	const canceled = "error: its Persist canceled the sink and returned nil, so Raft would drop the log"
	for _, c := range []struct {
		name    string
		persist func(*Sink, string) error
		want    string
	}{
		{"ID", func(s *Sink, _ string) error { return writeState(s, s.ID()) }, index + "2-7-1767225600000"},
		{"failure", func(*Sink, string) error { return errDisk }, "error: in Persist: disk full"},
		{"Cancel", func(s *Sink, _ string) error { return s.Cancel() }, canceled},
		{"Cancel twice", func(s *Sink, _ string) error { s.Cancel(); return s.Cancel() }, canceled},
		{"Close after Cancel", func(s *Sink, _ string) error { s.Cancel(); return s.Close() }, canceled},
		{"Cancel after Close", func(s *Sink, _ string) error { s.Close(); return s.Cancel() }, index},
		{"Write after Close", func(s *Sink, state string) error { s.Close(); return writeState(s, state) },
			"error: in Persist: the sink is closed"},
	} {
		m := newMachine(c.persist)
		if got := outcome(m.Persist("state")); got != c.want || m.released != 1 {
			t.Errorf("%s: got %q after %d releases, want %q after one", c.name, got, m.released, c.want)
		}
	}
}

func TestAMachineMustReturnASnapshot(t *testing.T) {
	for err, want := range map[error]string{
		errDisk: "error: disk full",
		nil:     "error: it returned neither a snapshot nor an error, and Raft would panic",
	} {
		m := newMachine(writeState)
		m.Take = func(any) (*FSMSnapshot, error) { return nil, err }
		expectEqual(t, "outcome", []string{outcome(m.Persist("state"))}, want)
	}
}
