package logtap

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

type entry struct {
	Index uint64
	Type  uint8
	Data  []byte
}

// logOf returns the lines that calls log.
func logOf(t *testing.T, calls func()) (lines []Line) {
	path := filepath.Join(t.TempDir(), "log")
	create = func() (*os.File, error) { return os.Create(path) }
	log = nil
	clear(machines)
	calls()
	log.Close()

	text, err := os.ReadFile(path)
	for d := json.NewDecoder(bytes.NewReader(text)); err == nil && d.More(); {
		lines = append(lines, Line{})
		err = d.Decode(&lines[len(lines)-1])
	}
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

func TestEachCommandIsLoggedOnce(t *testing.T) {
	got := logOf(t, func() {
		first, second := new(int), new(int)
		batch := []*entry{{Index: 1, Data: []byte("a")}, {Index: 2, Type: 5}}

		// ApplyBatch calls Apply itself, and from another goroutine.
		leave := Enter("", first, batch)
		Enter("", first, batch[0])()
		done := make(chan struct{})
		go func() {
			Enter("", first, batch[0])()
			close(done)
		}()
		<-done
		leave()

		Enter("", second, batch[0])()
		Enter("", struct{ state *int }{first}, &entry{Index: 3, Data: make([]byte, MaxEntryBytes+1)})()
	})

	want := []Line{{Index: 1, Data: []byte("a")}, {Machine: 1, Index: 1, Data: []byte("a")}, {Index: 3, Oversized: true}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestLongLogIsCut(t *testing.T) {
	got := logOf(t, func() {
		m := new(int)
		for range 2 * MaxEntries {
			Enter("", m, &entry{})()
		}
	})
	if len(got) != MaxEntries+1 || !got[MaxEntries].Cut {
		t.Errorf("got %d lines, and last %+v", len(got), got[len(got)-1])
	}
}
