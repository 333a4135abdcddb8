package kinds

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"math/big"
	"os"
	"reflect"
	"sync"
	"time"
	"unsafe"
)

//lockstep:drop desk.Scratch accepted.MarshalText

// desk has values whose changes are easy to miss.
type desk struct {
	Pair    any
	Step    func()
	Done    chan struct{}
	Jobs    chan int
	Locks   map[string]*sync.Mutex
	Guard   sync.RWMutex
	Seen    map[[81]int]bool
	Setup   sync.Once
	Tick    *time.Ticker
	Alarm   *alarm
	Since   time.Time
	Err     error
	Log     *log.Logger
	Out     *os.File
	Type    reflect.Type
	Context context.Context
	Raw     unsafe.Pointer
	Attrs   []slog.Attr
	Link    **int
	List    *[]int
	Boxed   any

	First, Second *record
	Twin          *record
	Rows, Tail    []record
	Cell          *int
	Index, Alias  map[string]int
	Recent        *list.List
	Newest        *list.Element
	Members       map[*member]int

	Cache    *record `json:"cache" lockstep:"-"`
	Scratch  int
	Hooked   hooked
	Copy     hooked
	Accepted accepted
	Text     text
	Key      []byte
	Stamped  stamped
}

type member struct {
	Name string
	Hits int `lockstep:"-"`
}

type hooked struct {
	Hits         int
	Best, Backup *record
	Outside      *record
	Key          []byte
	Sum          *big.Int
}

func (*hooked) MarshalBinary() ([]byte, error) { return nil, nil }
func (*hooked) UnmarshalBinary([]byte) error   { return nil }

type text struct{ Hits int }

func (*text) MarshalText() ([]byte, error) { return nil, nil }
func (*text) UnmarshalText([]byte) error   { return nil }

type accepted struct {
	Hits    int
	Outside *record
}

func (*accepted) MarshalText() ([]byte, error) { return nil, nil }
func (*accepted) UnmarshalText([]byte) error   { return nil }

// stamped has the marshalers of its embedded field, which are no hook.
type stamped struct {
	time.Time
	Hits int
}

func idle() {}
func busy() {}

func (r *record) touch() { r.N++ }

//go:noinline
func repeated[N int | uint](n N, f func()) func() {
	return func() {
		for i := N(0); i < n; i++ {
			f()
		}
	}
}

func clone[T any](p *T) *T {
	copied := *p
	return &copied
}

type alarm time.Timer

// Tidy replaces the desk with a new one.
func (s *State) Tidy() {
	d := &desk{Step: idle, Done: make(chan struct{}), Jobs: make(chan int, 1), Locks: map[string]*sync.Mutex{},
		Seen: map[[81]int]bool{{80: 1}: true}, Tick: time.NewTicker(time.Hour), Since: time.Unix(1, 0).UTC(),
		Err: fmt.Errorf("%.0w", io.EOF), Log: log.New(io.Discard, "a", 0), Out: os.Stdout, Type: reflect.TypeFor[int](),
		Context: context.WithValue(context.Background(), point{}, 1), First: &record{N: 1}, Twin: &record{N: 1},
		Rows: []record{{N: 1}, {N: 2}}, Index: map[string]int{}, Recent: list.New(), Members: map[*member]int{}}
	d.Second, d.Cache, d.Tail, d.Cell, d.Alias = d.First, d.First, d.Rows[1:], &d.Rows[0].N, d.Index
	d.Newest = d.Recent.PushBack(1)
	d.Members[&member{Name: "m"}] = 1
	d.Hooked.Best = &record{N: 7}
	d.Hooked.Backup, d.Hooked.Outside = d.Hooked.Best, d.First
	d.Key = []byte("key")
	d.Hooked.Key, d.Hooked.Sum = d.Key, big.NewInt(1)
	d.Copy.Best, d.Copy.Sum = d.Hooked.Best, d.Hooked.Sum
	d.Accepted.Outside = d.First
	d.Attrs = []slog.Attr{slog.String("s", "ab"), slog.Int("n", 1), slog.Group("g", "on", true),
		slog.Time("t", d.Since), slog.Any("a", []int{1})}
	d.Boxed = 1
	s.desk = d
}

// Disturb makes one change to the desk.
func (s *State) Disturb(change string) {
	switch d := s.desk; change {
	case "nothing":
	case "function":
		d.Step = busy
	case "closure":
		d.Step = func() { d.Scratch++ }
	case "nested closure":
		d.Step = repeated(3, d.First.touch)
	case "other constant":
		d.Step = repeated(4, d.First.touch)
	case "other object":
		d.Step = repeated(3, d.Twin.touch)
	case "other function":
		d.Step = repeated(3, idle)
	case "counter":
		calls := 0
		d.Step = func() { calls++ }
	case "unsafe":
		d.Raw = unsafe.Pointer(d)
	case "close":
		close(d.Done)
	case "capacity":
		d.Jobs = make(chan int, 2)
	case "new lock":
		d.Locks["a"] = new(sync.Mutex)
	case "held lock":
		d.Guard.RLock()
	case "long key":
		d.Seen = map[[81]int]bool{{80: 2}: true}
	case "long keys":
		for i := range 40 {
			d.Seen[[81]int{80: i}] = true
		}
	case "once":
		d.Setup.Do(idle)
	case "set alarm":
		d.Alarm = (*alarm)(time.AfterFunc(time.Hour, idle))
	case "stop alarm":
		(*time.Timer)(d.Alarm).Stop()
	case "ticker":
		d.Tick.Stop()
	case "location":
		d.Since = d.Since.In(time.FixedZone("", 60))
	case "wrapped":
		d.Err = fmt.Errorf("%.0w", io.ErrShortWrite)
	case "logger":
		d.Log.SetPrefix("b")
	case "file":
		d.Out = os.Stderr
	case "type":
		d.Type = reflect.TypeFor[bool]()
	case "context":
		d.Context = context.WithValue(context.Background(), point{}, 2)
	case "attr string":
		d.Attrs[0] = slog.String("s", "ac")
	case "attr number":
		d.Attrs[1] = slog.Int("n", -1)
	case "attr kind":
		d.Attrs[1] = slog.Float64("n", 1)
	case "attr group":
		d.Attrs[2] = slog.Group("g", "on", false)
	case "attr time":
		d.Attrs[3] = slog.Time("t", time.Time{})
	case "attr any":
		d.Attrs[4] = slog.Any("a", []int{2})
	case "to nil":
		d.Link = new(*int)
	case "to nil slice":
		d.List = new([]int)
	case "to interface":
		d.Boxed = clone(&d.Boxed)
	case "unwrapped":
		d.Err = errors.New(d.Err.Error())

	case "split":
		d.Second = clone(d.Second)
	case "merge":
		d.Twin = d.First
	case "split slice":
		d.Tail = []record{d.Tail[0]}
	case "split cell":
		d.Cell = clone(d.Cell)
	case "split map":
		d.Alias = map[string]int{}
	case "split element":
		d.Newest = clone(d.Newest)
	case "equal keys":
		d.Members[&member{Name: "m"}] = 1

	case "tagged":
		d.Cache = clone(d.Cache)
		d.Cache.N++
	case "tagged in key":
		for m := range d.Members {
			m.Hits++
		}
	case "behind tagged":
		d.Cache.N++
	case "dropped":
		d.Scratch++
	case "hooked":
		d.Hooked.Hits++
	case "split in hook":
		d.Hooked.Backup = clone(d.Hooked.Backup)
	case "split by hook":
		d.Hooked.Outside = clone(d.Hooked.Outside)
	case "split between hooks":
		d.Copy.Best = clone(d.Copy.Best)
	case "copies by hooks":
		d.Hooked.Key, d.Copy.Sum = []byte("key"), big.NewInt(1)
	case "accepted split":
		d.Accepted.Outside = clone(d.First)
	case "accepted omission":
		d.Accepted.Hits++
	case "text":
		d.Text.Hits++
	case "promoted":
		d.Stamped.Hits++
	default:
		panic(change)
	}
}
