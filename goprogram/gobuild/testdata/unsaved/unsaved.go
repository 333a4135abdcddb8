// Package unsaved has state that fails an upgrade, and some that only looks so.
package unsaved

import (
	"bytes"
	"container/list"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"log"
	"math/big"
	"math/rand"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unique"
)

//lockstep:drop T.dropped // but not T.callback
type T struct {
	callback func()                   // want field callback will survive no upgrade unless you give T MarshalBinary.*a function
	jobs     map[string][]chan func() // want field jobs .*a function
	outs     []io.Writer              // want its io.Writer may hold
	rules    []rule                   // want it may have the type ruleFunc, and it holds a function
	last     error                    // want it holds an error
	seed     maphash.Seed             // want field seed .*maphash.Seed
	address  uintptr                  // want it holds an address
	name     unique.Handle[string]    // want it holds the type unique.Handle
	boxes    []box[func()]
	dropped  func() // want drop T.dropped lets every upgrade

	loggers map[string]*log.Logger // want field loggers .*io.Writer

	// An upgrade takes these from New.
	orders   []func(a, b int) int
	sentinel error
	now      func() time.Time
	out      io.Writer
	rule     rule
	pool     sync.Pool
	random   *rand.Rand
	current  atomic.Pointer[func()]
	done     chan struct{}

	sync.RWMutex
	cache    sync.Map
	queues   map[string]chan int
	skipped  func() `lockstep:"-"`
	covered  covered
	refs     []ref
	parsed   parsed
	promoted promoted
	shadows  shadows
	head     atomic.Pointer[node]
	amount   *big.Int
	at       time.Time
	zone     *time.Location
	buffer   bytes.Buffer
	builder  strings.Builder
	once     sync.Once
	byAny    map[any]int
	recent   *list.List
	value    atomic.Value
	task     task
	pattern  *regexp.Regexp
}

func (t *T) Set() {
	t.callback = t.Set
	t.last = fmt.Errorf("set: %w", errEmpty)
	t.sentinel = errEmpty
	t.rules = append(t.rules, ruleFunc(func() bool { return true }))
	t.loggers["a"] = log.New(t.out, "", 0)
	t.orders = append(t.orders, t.orders[0])
	slices.SortFunc([]int{}, func(a, b int) int { return a - b })
}

func (t *T) Key() string { return fmt.Sprintf("%p", t.amount) } // want will fail, since unsaved.T.Key turns an address into data

func (t *T) Number(n *int) string { return fmt.Sprint(n) } // want unsaved.T.Number turns an address into data

func (t *T) Amount() string { return fmt.Sprint(t.amount, t.head.Load()) }

func (t *T) SetPrefix() { log.SetPrefix("") } // want calls log.SetPrefix, whose data an upgrade resets

func (t *T) SetZone() { time.Local = time.UTC } // want unsaved.T.SetZone changes time.Local

type box[V any] struct {
	value V // want field value .*give box MarshalBinary
}

type rule interface{ allows() bool }

type ruleFunc func() bool

func (f ruleFunc) allows() bool { return f() }

type task interface{ run() }

type job struct {
	seed maphash.Seed // want field seed .*give job
}

func (*job) run() {}

type entry[K any] struct{ key K }

type aliased[K any] struct{ key K }

type intAliased = aliased[int]

func (t *T) assert(parameter any) {
	type local struct{}
	_ = t.recent.Front().Value.(entry[int]) // want holds the type entry: .*an alias of each instance
	_ = t.value.Load().(local)              // want holds the type local
	_ = t.recent.Front().Value.(*entry[string])
	_, _, _ = t.value.Load().(aliased[int]), t.value.Load().(*node), parameter.(entry[int])
}

type covered struct{ f func() }

func (*covered) MarshalBinary() ([]byte, error) { return nil, nil }
func (*covered) UnmarshalBinary([]byte) error   { return nil }

type ref struct {
	name string
	hits int // want fails while the field hits holds data.*drop ref.hits
	note any
}

func (r ref) MarshalText() ([]byte, error)     { return []byte(r.name), nil }
func (r *ref) UnmarshalText(text []byte) error { r.name = string(text); return nil }

type parsed struct {
	name string
	note any
}

func (p parsed) MarshalText() ([]byte, error)     { return []byte(p.name), nil }
func (p *parsed) UnmarshalText(text []byte) error { *p = parsed{string(text), nil}; return nil }

type promoted struct {
	covered
	f []func() // want field f .*give the embedded covered a field name
}

type shadows struct {
	covered             // want would not call the marshaler of shadows
	index   map[int]int `lockstep:"-"`
}

func (*shadows) MarshalBinary() ([]byte, error) { return nil, nil }

type node struct{ next *node }

type counter struct{ n int }

func (c *counter) add()     { c.n++ }
func (c *counter) next()    { c.add() }
func (c *counter) get() int { return c.n }

var (
	total, limit int
	table        = map[string]int{}
	rows         = []counter{{1}}
	ids          counter
	hits         atomic.Int64
	plain        int64
	seen         sync.Map
	random       = rand.New(rand.NewSource(1))
	end          = &node{}
	one          = big.NewInt(1)
	word         = regexp.MustCompile(`\w+`)
	errEmpty     = errors.New("empty")
	pool         = sync.Pool{New: func() any { return new(int) }}
	once         sync.Once
	mu           sync.Mutex
	hooks        = []func(){hook, func() { limit-- }} // want variable limit may change

	//lockstep:ignore
	calls int
)

func init() { register("a") }

func register(name string) { table[name] = 1 }

func hook() { total = 0 } // want the package variable total may change here.*lockstep:ignore

func helper() { delete(table, "a") } // want variable table may change

func New() *T { limit = 1; return nil }

func (t *T) Change() {
	total++
	ids.next()                 // want variable ids may change
	hits.Add(1)                // want variable hits may change
	atomic.AddInt64(&plain, 1) // want variable plain may change
	seen.Store(1, 1)           // want variable seen may change
	random.Int()               // want variable random may change
	one.Add(one, one)          // want variable one may change
	_ = t.head.Load() == end
	helper()
}

func (t *T) Read() error {
	calls++
	mu.Lock()
	pool.Put(pool.Get())
	once.Do(func() { table["b"] = 2; register("c") })
	row := &rows[0]
	t.amount.Add(t.amount, one)
	if end == nil || t.zone == time.UTC || word.MatchString("") || row.n+ids.get()+table["a"] > limit+int(hits.Load()) {
		return errEmpty
	}
	return nil
}
