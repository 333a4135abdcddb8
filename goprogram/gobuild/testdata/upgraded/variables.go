package upgraded

import (
	"errors"
	"fmt"
	"log"
	"maps"
	"os"
	"regexp"
	"sort"
	"strings"
	"sync"
)

type putter interface{ put() int }

type tally struct{ n int }

func (t *tally) put() int { t.n++; return t.n }

type role struct{ name string }

var (
	store     putter = &tally{}
	singleton putter
	seen      = map[string]int{}
	queue     = make(chan int, 1)
	order     = []int{2, 1}
	admin     = &role{"admin"}
	rights    = map[*role]string{admin: "all"}
	hooks     = map[string]func() int{}

	once     sync.Once
	squares  map[int]int
	errEmpty = errors.New("empty")
	matches  = regexp.MustCompile(`^\w+$`).MatchString
	replacer = strings.NewReplacer("a", "b")
	logger   = log.New(os.Stderr, "", 0)
	pool     = sync.Pool{New: func() any { return new(int) }}

	//lockstep:ignore
	reads int
)

func constant(values []int) func() int { return func() int { return values[0] } }

func counter() func() int {
	counts := map[int]int{}
	return func() int {
		maps.Copy(counts, map[int]int{len(counts): 0})
		return len(counts)
	}
}

func twice(f func() int) func() int {
	return func() int { return 2 * f() }
}

// addHook gives hooks a function without state and, if name asks for it, one with state.
func addHook(name string) {
	hooks["constant"] = constant([]int{2})
	switch name {
	case "closure":
		hooks[name] = counter()
	case "leaf":
		n := 0
		hooks[name] = func() int {
			n++
			return n
		}
	case "wrapped":
		hooks[name] = twice(counter())
	case "method":
		hooks[name] = new(tally).put
	}
}

func (s *State) ReadVariables() string {
	once.Do(func() { squares = map[int]int{3: 9} })
	reads++
	pool.Put(pool.Get())
	logger.Print(errEmpty)
	return fmt.Sprintf("%v %v %v %v %v", rights[admin], squares[3], matches("a"), hooks["constant"](),
		replacer.Replace("a"))
}

func (s *State) PutThroughInterface() { store.put() }
func (s *State) CopyIntoMap()         { maps.Copy(seen, map[string]int{"a": 1}) }
func (s *State) Send()                { queue <- 1 }
func (s *State) Sort()                { sort.Ints(order) }
func (s *State) KeepSentinel()        { s.role = admin }
func (s *State) Rights() string       { return rights[s.role] }
func (s *State) CallHook()            { hooks[s.name]() }

func (s *State) ChangeSingleton() {
	once.Do(func() { singleton = &tally{} })
	singleton.put()
}
