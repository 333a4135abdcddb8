package states

import (
	"bytes"
	"container/list"
	"errors"
	"fmt"
	"html/template"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

type standard struct {
	times    []time.Time
	sum      *big.Int
	total    *big.Int
	ratio    big.Rat
	buffer   bytes.Buffer
	pattern  *regexp.Regexp
	peers    map[netip.Addr]*url.URL
	recent   *list.List
	elements map[string]*list.Element
	source   *rand.PCG

	count   atomic.Int64
	current atomic.Pointer[task]
	once    sync.Once
	locks   map[string]*sync.Mutex
	shared  sync.Map

	failure error
	jobs    chan int
	done    chan struct{}
	tick    *time.Ticker
	page    *template.Template
	expired int
}

func standardKind(name string) (k kind) {
	switch name {
	case "times":
		k.change = func(s *State, r *rand.Rand) {
			zone := []*time.Location{time.UTC, time.Local, time.FixedZone("east", 3600), time.FixedZone("", -60)}[r.IntN(4)]
			s.times = append(s.times, time.Unix(r.Int64N(1e9), 5).In(zone), time.Time{})
		}
		k.show = func(s *State) any { return s.times }

	case "numbers":
		k.setUp = func(s *State) { s.sum, s.source = big.NewInt(1), rand.NewPCG(1, 2) }
		k.change = func(s *State, r *rand.Rand) {
			s.sum.Mul(s.sum, big.NewInt(int64(s.source.Uint64()|1)))
			s.total = s.sum
			s.ratio.Add(&s.ratio, big.NewRat(1, 1+r.Int64N(9)))
		}
		k.show = func(s *State) any { return []any{s.total, s.ratio.String()} }

	case "texts":
		k.setUp = func(s *State) { s.peers = map[netip.Addr]*url.URL{} }
		k.change = func(s *State, r *rand.Rand) {
			s.buffer.WriteString(word(r))
			s.buffer.Next(1)
			s.pattern = regexp.MustCompile(word(r) + "+")
			address := netip.MustParseAddr(fmt.Sprint([]string{"192.0.2.", "2001:db8::"}[r.IntN(2)], r.IntN(9)))
			s.peers[address], _ = url.Parse("https://u@example.com/" + word(r))
		}
		k.show = func(s *State) any { return []any{s.buffer.String(), s.pattern, len(s.peers)} }

	case "list":
		k.setUp = func(s *State) { s.recent, s.elements = list.New(), map[string]*list.Element{} }
		k.change = func(s *State, r *rand.Rand) {
			if key := word(r); s.elements[key] == nil {
				s.elements[key] = s.recent.PushBack(key)
			} else {
				s.recent.MoveToFront(s.elements[key])
			}
		}
		k.show = func(s *State) any {
			var keys []any
			for e := s.recent.Front(); e != nil; e = e.Next() {
				keys = append(keys, e.Value)
			}
			return keys
		}

	case "sync":
		k.setUp = func(s *State) { s.locks = map[string]*sync.Mutex{} }
		k.change = func(s *State, r *rand.Rand) {
			s.once.Do(func() { s.count.Add(1000) })
			s.current.Store(&task{Done: int(s.count.Add(1))})
			s.locks[word(r)] = new(sync.Mutex)
		}
		k.show = func(s *State) any { return []any{s.count.Load(), fmt.Sprint(s.current.Load()), len(s.locks)} }

	case "sync.Map":
		k.change = func(s *State, r *rand.Rand) { s.shared.Store(word(r), r.IntN(9)) }
		k.show = func(s *State) any {
			all := map[string]any{}
			for key, value := range s.shared.Range {
				all[key.(string)] = value
			}
			return all
		}

	case "error":
		k.change = func(s *State, r *rand.Rand) { s.failure = fmt.Errorf("%s: %w", word(r), errors.ErrUnsupported) }
		k.show = func(s *State) any { return []any{s.failure, errors.Is(s.failure, errors.ErrUnsupported)} }

	case "channel":
		k.setUp = func(s *State) { s.jobs = make(chan int, 4) }
		k.change = func(s *State, r *rand.Rand) {
			if len(s.jobs) == cap(s.jobs) {
				s.limit += <-s.jobs
			}
			s.jobs <- r.IntN(99)
		}
		k.show = func(s *State) any { return []int{len(s.jobs), s.limit} }

	case "closed channel":
		k.setUp = func(s *State) { s.done = make(chan struct{}) }
		k.change = func(s *State, r *rand.Rand) { s.once.Do(func() { close(s.done) }) }
		k.show = func(s *State) any {
			select {
			case <-s.done:
				return "closed"
			default:
				return "open"
			}
		}

	case "ticker", "stopped ticker":
		k.setUp = func(s *State) { s.tick = time.NewTicker(time.Second) }
		k.change = func(s *State, r *rand.Rand) {
			if s.limit++; name == "stopped ticker" {
				s.tick.Stop()
			}
		}
		k.show = func(s *State) any { return s.limit }

	case "template", "edited template":
		k.setUp = func(s *State) { s.page = template.Must(template.New("page").Parse("<b>{{.}}</b>")) }
		k.change = func(s *State, r *rand.Rand) {
			if name == "template" {
				s.page.Execute(&s.buffer, word(r))
			} else {
				template.Must(s.page.Parse(word(r)))
			}
		}
		k.show = func(s *State) any {
			var b strings.Builder
			s.page.Execute(&b, "<")
			return b.String()
		}

	case "timer": // it is due when the upgrade begins
		k.change = func(s *State, r *rand.Rand) { time.AfterFunc(time.Millisecond, func() { s.expired++ }) }
		k.show = func(s *State) any { return "" }
	}
	return k
}
