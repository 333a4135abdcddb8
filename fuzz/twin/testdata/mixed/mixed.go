// Package mixed has a method for each way to depend on a source, and for each harmless use of one. A line that a verdict
// must name ends in a comment with the method's name.
package mixed

import (
	crypto "crypto/rand"
	"hash/maphash"
	"log"
	"maps"
	oldrand "math/rand"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"time"
	"unsafe"
)

//lockstep:ignore
var dice = oldrand.New(oldrand.NewSource(time.Now().UnixNano())) // Roll

var lastVisit time.Time

type event struct{ at time.Time }

type State struct {
	bug     string
	values  map[string]int
	count   int
	shared  sync.Map
	log     []string
	boxed   any
	hidden  unsafe.Pointer
	started time.Time
	due     time.Time
	expired bool
	item    Item
	dirty   bool

	members []string //lockstep:local
	containers
}

func New(bug string) *State {
	s := &State{bug: bug, values: map[string]int{}}
	if bug == "start" {
		s.started = time.Now() // New
	}
	if bug == "planned" {
		s.Plan("2030-01-01T00:00:00+00:00")
	}
	return s
}

func (s *State) Put(key string) int {
	s.values[key] = s.count
	s.shared.Store(key, 0)
	s.count++
	return s.count
}

func (s *State) Fill(n int) {
	for i := range min(n, 20) {
		s.Put(string(rune('a' + i)))
	}
}

func (s *State) Delete(key string) bool {
	_, ok := s.values[key]
	delete(s.values, key)
	return ok
}

func (s *State) Range() {
	for _, n := range s.values {
		s.count += n
	}
	for key := range s.values { // Range
		s.log = append(s.log, key)
	}
	for _, n := range s.values {
		s.count -= n
	}
}

// Ring gives each key its successor, which is the same wherever a range begins.
func (s *State) Ring() {
	keys := slices.Collect(maps.Keys(s.values)) // Ring
	next := map[string]string{}
	for i, key := range keys {
		next[key] = keys[(i+1)%len(keys)]
	}
	s.boxed = next
}

func (s *State) Pop() string {
	s.count++
	return slices.Collect(maps.Keys(s.values))[0]
}

func (s *State) First() string {
	s.MarkAll()
	return s.members[0]
}

func (s *State) Keys() []string { return slices.Collect(maps.Keys(s.values)) } // Keys

func (s *State) Reflect() string {
	return reflect.ValueOf(s.values).MapKeys()[0].String() // Reflect
}

func (s *State) SyncRange() {
	s.shared.Range(func(key, _ any) bool { // SyncRange
		s.log = append(s.log, key.(string))
		return true
	})
}

func (s *State) Select() int {
	a, b := make(chan int, 1), make(chan int, 1)
	a <- 1
	b <- 2
	select { // Select
	case n := <-a:
		return n
	case n := <-b:
		return n
	}
}

func (s *State) Race(sorted bool) {
	results := make(chan string)
	for _, name := range []string{"a", "b"} {
		go func() { results <- name }() // Race
	}
	if s.log = []string{<-results, <-results}; sorted {
		slices.Sort(s.log)
	}
}

func (s *State) Coin() bool    { return rand.IntN(2) == 0 }    // Coin
func (s *State) OldCoin() bool { return oldrand.Intn(2) == 0 } // OldCoin
func (s *State) Token()        { s.boxed = crypto.Text() }     // Token
func (s *State) Roll() int     { return dice.Intn(1000) }

func (s *State) Hash(key string) uint64 { return maphash.String(maphash.MakeSeed(), key) } // Hash

func (s *State) Stamp() {
	s.boxed = &event{time.Now()} // Stamp
	log.Print("stamped")
}

// Guarded has a harmless timer.
func (s *State) Guarded() {
	defer time.AfterFunc(time.Hour, func() {}).Stop()
	s.started = time.Now()
}

func (s *State) Expired(unix int64) bool { return time.Now().Unix() > unix } // Expired

func (s *State) Budget() (done int) {
	for start := time.Now(); done < 10; done++ {
		if time.Since(start) > time.Second { // Budget
			break
		}
	}
	return done
}

func (s *State) Hour(unix int64) int { return time.Unix(unix, 0).Hour() } // Hour

func (s *State) Expire() {
	time.AfterFunc(time.Hour, func() { s.expired = true }) // IsExpired
}

func (s *State) IsExpired() bool {
	time.Sleep(time.Nanosecond)
	return s.expired
}

// Hide keeps a number where no comparison of fields can see it.
func (s *State) Hide() { s.hidden = unsafe.Pointer(&[]int{rand.Int()}[0]) } // Reveal

//lockstep:query
func (s *State) Reveal() int { return *(*int)(s.hidden) }

func (s *State) Visit() { lastVisit = time.Now() }

// The rest is harmless.

func (s *State) Sum() (sum int) {
	start := time.Now()
	for _, n := range s.values {
		sum += n
	}
	log.Printf("took %v, at %v", time.Since(start), start)
	return sum
}

// Churn deletes, assigns and adds during a range over n entries, with the same result in any order.
func (s *State) Churn(n int) (visited, sum int) {
	m := map[int]int{}
	for i := range n {
		m[i] = 0
	}
	for key, value := range m {
		if key < n {
			delete(m, key^1)
			for i := range 4 {
				m[n+4*key+i] = 0
			}
			if value != m[key] {
				panic("a stale value")
			}
			if _, ok := m[key^4]; ok {
				m[key^4]++
			}
			delete(m, key^2)
			delete(m, key^3)
			visited++
			sum += key / 4
		}
	}
	return visited, sum
}

func (s *State) Remember(unix int64) { s.started = time.Unix(unix, 0) }
func (s *State) MarkAll()            { s.members = slices.Collect(maps.Keys(s.values)) }

//lockstep:query
func (s *State) Members() []string { return s.members }

//lockstep:query
func (s *State) List() []string { return slices.Collect(maps.Keys(s.values)) }

//lockstep:query
func (s *State) Age() time.Duration { return time.Since(s.started) }
