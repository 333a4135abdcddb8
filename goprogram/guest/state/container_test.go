//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"os"
	"sync"
	"testing"
)

// containers has each kind of marker but that of a function. testdata/version3.bin has its saved form, so its fields
// must not change.
type containers struct {
	queue    chan *item
	receiver <-chan *item
	closed   chan string
	signals  chan struct{}
	none     chan int
	first    *item
	synced   sync.Map
	nested   map[int]*sync.Map
}

func newContainers() *containers {
	c := &containers{queue: make(chan *item, 3), closed: make(chan string, 2), signals: make(chan struct{}, 9),
		first: &item{id: 1}, nested: map[int]*sync.Map{1: {}, 2: {}}}
	c.receiver = c.queue
	for range 2 { // the values wrap around the end of the buffer
		c.queue <- nil
		<-c.queue
		c.signals <- struct{}{}
	}
	c.queue <- c.first
	c.queue <- &item{id: 2}
	c.closed <- "last"
	close(c.closed)
	c.synced.Store(c.first, "first")
	c.synced.Store("key", 2)
	c.nested[1].Store(nil, c.first)
	return c
}

func checkContainers(t *testing.T, c *containers) {
	t.Helper()
	value := func(m *sync.Map, key any) any { v, _ := m.Load(key); return v }
	if cap(c.queue) != 3 || len(c.queue) != 2 || len(c.closed) != 1 {
		t.Fatalf("the channels have %d of %d values, and %d", len(c.queue), cap(c.queue), len(c.closed))
	}
	for name, ok := range map[string]bool{
		"order":    <-c.queue == c.first && (<-c.receiver).id == 2,
		"closed":   <-c.closed == "last" && <-c.closed == "",
		"signals":  len(c.signals) == 2 && cap(c.signals) == 9 && c.none == nil,
		"sync.Map": value(&c.synced, c.first) == "first" && value(&c.synced, "key") == 2,
		"nested":   value(c.nested[1], nil) == c.first && value(c.nested[2], nil) == nil,
	} {
		if !ok {
			t.Errorf("not kept: %s", name)
		}
	}
}

func TestContainersAreKept(t *testing.T) {
	data := save(t, newContainers())
	if *writeFixture != "" {
		if err := os.WriteFile(*writeFixture, data, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	checkContainers(t, load(t, data, zero[containers]))
	checkContainers(t, load(t, data, newContainers))

	stored, err := os.ReadFile("testdata/version3.bin")
	if err != nil {
		t.Fatal(err)
	}
	checkContainers(t, load(t, stored, zero[containers]))

	expectError(t, loadInto(own, data, only(1)), "containers.queue holds data")
	expectError(t, loadInto(own, data, only(1)), "containers.synced holds data")
	expectError(t, loadInto(own, save(t, only(make(chan int))), only(make(chan string))), "held a chan int")
}

func TestVersion3IsWrittenOnlyWhereNeeded(t *testing.T) {
	for want, change := range map[byte]func(*fields[chan int, sync.Map]){
		plainVersion: func(s *fields[chan int, sync.Map]) { s.b.Load(1) },
		version:      func(s *fields[chan int, sync.Map]) { s.a <- 1 },
	} {
		s := &fields[chan int, sync.Map]{a: make(chan int, 1)}
		if data := saveAfter(t, own, s, func() { change(s) }); data[len(magic)] != want {
			t.Errorf("the state has version %d, want %d", data[len(magic)], want)
		}
	}
}

// Goroutines and closures of New refer to New's channel.
func TestChannelIsFilledInPlace(t *testing.T) {
	create := func(capacity int) *onlyA[chan int] {
		s := only(make(chan int, capacity))
		s.a <- 1
		return s
	}
	old := create(2)
	load := upgrade(t, own, old, func() { <-old.a; old.a <- 2; old.a <- 3 })

	next := create(2)
	channel := next.a
	expectError(t, load(next), "")
	if next.a != channel || len(channel) != 2 || <-channel != 2 {
		t.Error("New's channel does not have the saved values")
	}
	expectError(t, load(create(1)), "onlyA.a does not fit into the channel")
}

func TestSyncMapInTheStatesOwnStruct(t *testing.T) {
	old, next := new(onlyA[sync.Map]), new(onlyA[sync.Map])
	expectError(t, upgrade(t, own, old, func() { old.a.Store(1, "one") })(next), "")
	if value, _ := next.a.Load(1); value != "one" {
		t.Errorf("the entry is %v", value)
	}

	// An earlier release has saved a full one as it does an empty one. It has watched those behind pointers.
	unused := saveAfter(t, own, new(onlyA[sync.Map]), func() {})
	expectError(t, loadInto(own, unused, new(onlyA[sync.Map])), "")
	unused = asReleased(t, unused)
	expectMatch(t, loadInto(own, unused, new(onlyA[sync.Map])), `onlyA.a holds a sync.Map.*//lockstep:drop onlyA.a$`)
	expectError(t, loadInto(own, unused, new(struct{ b int })), "onlyA.a holds data")
	migrate := func(*onlyA[sync.Map], *oldA[sync.Map]) error { return nil }
	expectError(t, loadInto(migrating(migrate), unused, new(onlyA[sync.Map])), "onlyA.a holds a sync.Map")

	dropping := own
	dropping.Dropped = []string{"onlyA.a"}
	expectError(t, loadInto(dropping, unused, new(onlyA[sync.Map])), "")
	create := func() *onlyA[*onlyA[sync.Map]] { return only(new(onlyA[sync.Map])) }
	expectError(t, loadInto(own, asReleased(t, saveAfter(t, own, create(), func() {})), create()), "")
}

func TestRandomPresetIsNotReplaced(t *testing.T) {
	type user struct {
		token string
		err   error
	}
	create := func(token string) *onlyA[map[int]*user] { return only(map[int]*user{1: {token: token}}) }
	data := saveAfter(t, own, create("old"), func() {})

	edited := own
	edited.Initializer = "edited"
	expectError(t, loadInto(edited, data, create("new")), "")
	edited.Random = map[string]bool{"onlyA.a": false}
	expectError(t, loadInto(edited, data, create("old")), "")
	expectError(t, loadInto(edited, data, create("new")), "which New builds from the time or from randomness")
	edited.Dropped = []string{"onlyA.a"}
	expectError(t, loadInto(edited, data, create("new")), "")

	key := "old"
	config := Config{Packages: own.Packages, Initializer: "wide",
		Variables: []Variable{{Name: "p.key", Pointer: &key, Definition: "all"}}}
	data = saveAfter(t, config, only(1), func() {})
	key = "new"
	config.Variables[0].Definition = "edited"
	expectError(t, loadInto(config, data, only(1)), "")
	config.Initializer = "all" // only the choice of the hash has changed
	expectError(t, loadInto(config, data, only(1)), "p.key depends on the time or on randomness")
	config.Initializer = "wide"
	config.Variables[0].Definition = "wide"
	expectError(t, loadInto(config, data, only(1)), "p.key depends on the time or on randomness")
	config.Variables[0].Definition = "edited"
	config.Random = map[string]bool{"p.key": false}
	expectError(t, loadInto(config, data, only(1)), "p.key depends on the time or on randomness")
}

func TestCorruptContainersDoNotCrash(t *testing.T) {
	data := save(t, newContainers())
	for bit := range 8 * len(data) {
		if bit%8 > 1 && bit%8 < 7 {
			continue
		}
		changed := []byte(string(data))
		changed[bit/8] ^= 1 << (bit % 8)
		var c containers
		start := starting(own, func() any { return &c })
		if newLoader(changed, 1<<20).run(start) == nil {
			newWriter(start(), nil).walk(&c) // follows every pointer
		}
	}
}
