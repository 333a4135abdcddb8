// Package large is ordinary Go that needs much memory, many objects or a deep stack.
package large

import (
	"runtime"
	"strconv"
	"strings"
)

type record struct {
	name  string
	lines []*line
}

type line struct {
	of     *record
	amount int
}

// Store holds one kind of data, which it adds and deletes in units of about a mebibyte.
type Store struct {
	kind    string
	units   int
	blocks  [][]byte
	records map[int]*record
	texts   map[string]string
	scratch []byte
	work    chan func()
}

// New starts a goroutine if worker is set. The methods then hand their work to it.
func New(kind string, worker bool) *Store {
	s := &Store{kind: kind, records: map[int]*record{}, texts: map[string]string{}}
	if worker {
		s.work = make(chan func())
		go func() {
			for f := range s.work {
				f()
			}
		}()
	}
	return s
}

func (s *Store) do(f func()) {
	if s.work == nil {
		f()
		return
	}
	done := make(chan struct{})
	s.work <- func() {
		f()
		close(done)
	}
	<-done
}

// The entries of one unit.
const unitRecords, unitTexts = 3800, 2950

// Add adds n units, and returns the total.
func (s *Store) Add(n int) int {
	s.do(func() {
		for range n {
			s.add()
			s.units++
		}
	})
	return s.units
}

func (s *Store) add() {
	switch s.kind {
	case "blocks":
		s.blocks = append(s.blocks, make([]byte, 1<<20))
	case "records":
		for i := s.units * unitRecords; i < (s.units+1)*unitRecords; i++ {
			r := &record{name: strconv.Itoa(i), lines: make([]*line, 8)}
			for j := range r.lines {
				r.lines[j] = &line{r, j}
			}
			s.records[i] = r
		}
	case "texts":
		for i := s.units * unitTexts; i < (s.units+1)*unitTexts; i++ {
			s.texts[strconv.Itoa(i)] = strings.Repeat("x", 256)
		}
	}
}

// Delete removes n units, and returns the total.
func (s *Store) Delete(n int) int {
	for range n {
		s.units--
		switch s.kind {
		case "blocks":
			s.blocks[s.units] = nil
			s.blocks = s.blocks[:s.units]
		case "records":
			for i := range unitRecords {
				delete(s.records, s.units*unitRecords+i)
			}
		case "texts":
			var key []byte
			for i := range unitTexts {
				key = strconv.AppendInt(key[:0], int64(s.units*unitTexts+i), 10)
				delete(s.texts, string(key))
			}
		}
	}
	return s.units
}

// Churn makes n mebibytes of garbage.
func (s *Store) Churn(n int) { s.do(func() { s.scratch = make([]byte, n<<20) }) }

func (s *Store) Recurse(depth int) int {
	if depth == 0 {
		return 0
	}
	return 1 + s.Recurse(depth-1)
}

// Scribble makes n mebibytes of garbage, one at a time. In an empty store, it panics if much of that stays.
//
//lockstep:query
func (s *Store) Scribble(n int) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range n {
		s.scratch = make([]byte, 1<<20)
	}
	if runtime.ReadMemStats(&after); s.units == 0 && after.Sys-before.Sys > 256<<20 {
		panic("the garbage has stayed")
	}
}

//lockstep:query
func (s *Store) Units() int { return s.units }
