package upgraded

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"html/template"
	"io"
	"log"
	"log/slog"
	"math/rand"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	tree "example.com/tree.v2"
)

// kind is a state whose replies an upgrade must keep, unless it is refused. The argument of New selects one.
type kind interface{ step(n int) any }

// Step changes the state, and returns a reply that depends on its history.
func (s *State) Step() string {
	s.steps++
	if s.kind == nil {
		return fmt.Sprint(s.stepOwnFields())
	}
	return fmt.Sprint(s.kind.step(s.steps))
}

// stepOwnFields uses the fields of the state's own struct that cannot be saved.
func (s *State) stepOwnFields() any {
	s.log.Info("step", "n", s.steps)
	s.buffers.Put(s.buffers.Get())
	switch s.name {
	case "own closure":
		return s.next()
	case "own channel":
		s.jobs <- s.steps
		return len(s.jobs)
	case "own replaced":
		s.now = time.Time{}.UTC
	}
	return []any{s.now().IsZero(), s.ctx.Err(), s.handlers["steps"]()}
}

func (s *State) setOwnFields() *State {
	n := 0
	s.log = slog.New(slog.NewTextHandler(os.Stderr, nil))
	s.now = time.Now
	s.next = func() int { n++; return n }
	s.jobs = make(chan int, 10)
	s.ctx = context.Background()
	s.buffers.New = func() any { return new(bytes.Buffer) }
	s.handlers = map[string]func() int{"steps": func() int { return s.steps }}
	return s
}

func newKind(name string) kind {
	switch name {
	case "trailing zeros":
		return &stock{5, 5, 5, 5}
	case "hash seed":
		return &hashed{seed: maphash.MakeSeed(), seen: map[uint64]bool{}}
	case "swapped pointers":
		return &pointers{newTariff(1), newTariff(2)}
	case "swapped values":
		return &values{*newTariff(1), *newTariff(2)}
	case "replaced object":
		return &replaced{newCache()}
	case "zone":
		return calendar{}
	case "monotonic":
		return &stamps{texts: map[time.Time]string{}}
	case "sleep":
		return new(sleeper)
	case "starting goroutine":
		s := new(settings)
		go func() { s.limit = 10 }()
		return s
	case "idle goroutine":
		s := new(settings)
		go func() { select {} }()
		return s
	case "generator":
		g := &generator{ids: make(chan int)}
		go func() {
			for id := 0; ; id++ {
				g.ids <- id
			}
		}()
		return g
	case "later goroutine":
		return new(waiter)
	case "timer":
		return new(alarm)
	case "lock of New":
		g := new(gate)
		g.Lock()
		return g
	case "closure over a map":
		counts := map[int]int{}
		return &counted{counts, func() int { return len(counts) }}
	case "closure over the time":
		start := time.Now()
		return clocked(func() time.Duration { return time.Since(start).Round(time.Hour) })
	case "closure over a number":
		start := time.Now().UnixNano()
		return clocked(func() time.Duration { return time.Since(time.Unix(0, start)).Round(time.Hour) })
	case "closure over a pointer":
		start := new(int64)
		*start = time.Now().UnixNano()
		return clocked(func() time.Duration { return time.Since(time.Unix(0, *start)).Round(time.Hour) })
	case "closure over constants":
		names, log := map[string]int{"a": 1, strings.Repeat("b", 3): 2}, slog.New(slog.NewJSONHandler(os.Stderr, nil))
		pattern := regexp.MustCompile(`b+`)
		return clocked(func() time.Duration {
			log.Info("called")
			return time.Duration(names[pattern.FindString("abbb")])
		})
	case "variable of New":
		current = new(settings)
		return &registered{current}
	case "time in a variable":
		started = time.Now()
		return new(settings)
	case "shared table":
		return &sharing{limits: limits}
	case "sentinel":
		return new(marked)
	case "library error":
		return new(failed)
	case "formatted error":
		return &failed{formats: true}
	case "standard variable":
		return new(encoded)
	case "swapped interfaces":
		return &boxed{*newTariff(1), *newTariff(2)}
	case "once":
		return new(greeted)
	case "environment":
		return environment{}
	case "changed environment":
		os.Setenv("LAST", "none")
		return environment{}
	case "removed environment", "restored environment":
		os.Setenv("MODE", "strict")
		os.Setenv("ZONE", "a")
		return &unsetter{restores: name == "restored environment"}
	case "regexp mode":
		return longest{}
	case "generator of numbers":
		return &dice{rand.New(rand.NewSource(1))}
	case "logger":
		buffer := new(bytes.Buffer)
		return &audited{buffer, log.New(buffer, "", 0)}
	case "log attributes":
		return &annotated{args: []any{service, slog.String("name", strings.ToUpper(name))}}
	case "sync.Map":
		return new(synced)
	case "executed template", "parsed template":
		return &page{template.Must(template.New("page").Parse("<p>{{.}}")), name == "parsed template"}
	case "running ticker", "stopped ticker", "reset ticker":
		return &ticking{time.NewTicker(time.Millisecond), name}
	case "comparison":
		return &sorted{live: tree.NewSet(func(a, b int) int { return cmp.Compare(b, a) })}
	case "later comparison":
		return new(sorted)
	case "library counter":
		return libraryCall(0)
	case "library registry":
		return libraryCall(1)
	case "library cache":
		return libraryCall(2)
	case "unsafe cast":
		return &leaves{tree.NewLeaf()}
	case "lossy marshaler":
		return new(versions)
	case "hook":
		return &hooked{set: &names{compare: strings.Compare}}
	case "careful hook":
		return &hooked{set: &names{compare: strings.Compare}, careful: true}
	}
	return nil
}

type stock [4]int

func (s *stock) step(n int) any {
	before := *s
	s[3-n%4] = 0
	s[3] = 0
	return before
}

type hashed struct {
	seed maphash.Seed
	seen map[uint64]bool
}

func (h *hashed) step(int) any {
	h.seen[maphash.String(h.seed, "key")] = true
	return len(h.seen)
}

type tariff struct {
	factor int
	price  func(int) int `lockstep:"-"`
}

func newTariff(factor int) *tariff { return &tariff{factor, func(n int) int { return n * factor }} }

type pointers struct{ active, spare *tariff }

func (p *pointers) step(n int) any {
	p.active, p.spare = p.spare, p.active
	return []int{p.active.factor, p.active.price(n)}
}

type values [2]tariff

func (v *values) step(n int) any {
	v[0], v[1] = v[1], v[0]
	return []int{v[0].factor, v[0].price(n)}
}

type cache struct {
	last   int
	memo   map[int]int   `lockstep:"-"`
	double func(int) int `lockstep:"-"`
}

func double(n int) int { return 2 * n }

func newCache() *cache { return &cache{memo: map[int]int{}, double: double} }

type replaced struct{ cache *cache }

func (r *replaced) step(n int) any {
	r.cache.memo[n] = r.cache.double(r.cache.last)
	reply := r.cache.memo[n]
	r.cache = newCache()
	r.cache.last = n
	return reply
}

type calendar map[time.Time]int

func (c calendar) step(int) any {
	slot, _ := time.Parse(time.RFC3339, "2030-01-31T12:00:00+02:00")
	c[slot]++
	return c[slot]
}

type stamps struct{ texts map[time.Time]string }

func (s *stamps) step(int) any {
	s.texts[time.Now()] = time.Now().String()
	var facts []string
	for t, text := range s.texts {
		facts = append(facts, fmt.Sprint(t.String() == text, time.Since(t) == time.Since(t.Round(0))))
	}
	return facts
}

type sleeper struct{ last time.Time }

func (s *sleeper) step(int) any {
	wentBack := time.Now().Round(0).Before(s.last)
	time.Sleep(30 * time.Second)
	s.last = time.Now().Round(0)
	return wentBack
}

type settings struct{ limit int }

func (s *settings) step(int) any {
	s.limit++
	return s.limit
}

type generator struct {
	ids chan int
}

func (g *generator) step(int) any { return <-g.ids }

type waiter struct {
	woken int
	wake  sync.Cond `lockstep:"-"`
}

func (w *waiter) step(int) any {
	w.wake.L = new(sync.Mutex)
	w.wake.Broadcast()
	go func() {
		w.wake.L.Lock()
		w.wake.Wait()
		w.woken++
		w.wake.L.Unlock()
	}()
	return 0
}

type alarm struct{ rung int }

func (a *alarm) step(int) any {
	time.AfterFunc(time.Hour, func() { a.rung++ })
	return a.rung
}

type gate struct{ sync.Mutex }

func (g *gate) step(int) any {
	wasOpen := g.TryLock()
	g.Unlock()
	return wasOpen
}

type counted struct {
	counts map[int]int
	size   func() int
}

func (c *counted) step(n int) any {
	c.counts[n]++
	return c.size()
}

type clocked func() time.Duration

func (c clocked) step(int) any { return c() }

var (
	current *settings
	started time.Time
	limits  = map[string]int{"a": 1}
	none    = &settings{}
	greet   sync.Once
	prefix  = regexp.MustCompile(`a|ab`)
)

func (s *State) Uptime() time.Duration { return time.Since(started) }

type registered struct{ settings *settings }

func (r *registered) step(n int) any {
	r.settings.step(n)
	return current.limit
}

type sharing struct{ limits map[string]int }

func (s *sharing) step(n int) any {
	s.limits["b"] = n
	defer delete(s.limits, "b")
	return limits["b"]
}

type marked struct {
	settings *settings
	err      error
}

func (m *marked) step(int) any {
	reply := []bool{m.settings == none, errors.Is(m.err, errEmpty)}
	m.settings = none
	m.err = errEmpty
	return reply
}

type failed struct {
	err     error
	formats bool
}

func (f *failed) step(int) any {
	wasEOF := errors.Is(f.err, io.EOF)
	f.err = io.EOF
	if f.formats {
		f.err = fmt.Errorf("read: %w", io.EOF)
	}
	return wasEOF
}

type encoded struct{ encoding *base64.Encoding }

func (e *encoded) step(int) any {
	wasURL := e.encoding == base64.URLEncoding
	e.encoding = base64.URLEncoding
	return wasURL
}

type boxed struct{ active, spare any }

func (b *boxed) step(n int) any {
	b.active, b.spare = b.spare, b.active
	return b.active.(tariff).price(n)
}

type greeted struct{ greetings int }

func (g *greeted) step(int) any {
	greet.Do(func() { g.greetings++ })
	return g.greetings
}

type environment struct{}

func (environment) step(n int) any {
	defer os.Setenv("LAST", fmt.Sprint(n))
	return os.Getenv("LAST")
}

type unsetter struct{ restores bool }

func (u *unsetter) step(int) any {
	mode := os.Getenv("MODE")
	os.Unsetenv("MODE")
	if u.restores { // at another position in os.Environ
		os.Setenv("MODE", mode)
	}
	return mode
}

type longest struct{}

func (longest) step(int) any {
	defer prefix.Longest()
	return prefix.FindString("ab")
}

type dice struct{ random *rand.Rand }

func (d *dice) step(int) any { return d.random.Int() }

type audited struct {
	buffer *bytes.Buffer
	log    *log.Logger
}

func (a *audited) step(n int) any {
	a.log.Print(n)
	return strings.Fields(a.buffer.String())
}

var service = slog.Group("service", "name", "upgraded", "port", 80)

type annotated struct{ args []any }

func (a *annotated) step(n int) any {
	a.args = append(a.args, service, slog.Group("step", "text", fmt.Sprint("number ", n), "at", time.Unix(1, 0)),
		slog.Any("amount", json.Number("1.0")), time.Month(n))
	return a.args
}

type synced struct{ seen sync.Map }

func (s *synced) step(int) any {
	_, seen := s.seen.LoadOrStore(1, 1)
	return seen
}

type page struct {
	template *template.Template
	parses   bool
}

func (p *page) step(n int) any {
	if p.parses {
		defer p.template.Parse(fmt.Sprint("edit ", n))
		return p.template.Tree.Root.String()
	}
	var text strings.Builder
	return []any{p.template.Execute(&text, "<"), &text}
}

type ticking struct {
	ticker *time.Ticker
	name   string
}

func (t *ticking) step(int) any {
	switch t.name {
	case "stopped ticker":
		defer t.ticker.Stop()
	case "reset ticker":
		defer t.ticker.Reset(time.Hour)
	}
	select {
	case <-t.ticker.C:
		return "ticks"
	case <-time.After(10 * time.Millisecond):
		return "silent"
	}
}

type sorted struct {
	live   *tree.Set[int]
	frozen []*tree.Set[int]
}

func (s *sorted) step(n int) any {
	if s.live == nil {
		s.live = tree.NewSet(func(a, b int) int { return a - b })
	}
	s.frozen = append(s.frozen, s.live.Clone())
	return [][]int{s.live.Add(n * 5 % 7), s.frozen[0].Add(n)}
}

type libraryCall int

func (c libraryCall) step(n int) any {
	switch c {
	case 0:
		return tree.NextID()
	case 1:
		return tree.Count()
	}
	return tree.SizeOf(n)
}

type leaves struct{ leaf *tree.Header }

func (l *leaves) step(n int) any { return l.leaf.Push(n) }

type versions struct{ all []tree.Version }

func (v *versions) step(n int) any {
	v.all = append(v.all, tree.Parse(fmt.Sprint("v", n)))
	return v.all[0].Original()
}

type names struct {
	compare func(a, b string) int
	list    []string
}

// hooked has an unmarshaler that needs the value from New, unless it is careful.
type hooked struct {
	set     *names
	careful bool
}

type hookedForm struct {
	List    []string
	Careful bool
}

func (h *hooked) MarshalBinary() ([]byte, error) {
	return json.Marshal(hookedForm{h.set.list, h.careful})
}

func (h *hooked) UnmarshalBinary(data []byte) error {
	var form hookedForm
	err := json.Unmarshal(data, &form)
	h.set = &names{list: form.List}
	if h.careful = form.Careful; h.careful {
		h.set.compare = strings.Compare
	}
	return err
}

func (h *hooked) step(n int) any {
	h.set.list = append(h.set.list, fmt.Sprint(-n))
	slices.SortFunc(h.set.list, h.set.compare)
	return h.set.list
}
