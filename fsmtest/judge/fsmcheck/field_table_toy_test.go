package fsmcheck_test

import (
	"encoding/json"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// gate is a correct register of guests. Its traits add clutter and defects.
type gate struct {
	has  func(trait string) bool
	Data gateData

	byHall  map[string]map[string]struct{}
	cache   map[string]bool
	used    map[string]bool
	stats   struct{ hits, misses int }
	north   turnstile
	south   turnstile
	last    url.URL
	encoded []byte
}

type gateData struct {
	Guests map[string]guest
	Badges map[string]bool
}

type guest struct{ Note json.RawMessage }

type turnstile struct{ turns int }

func newGate(traits []string) raft.FSM {
	return &gate{has: func(trait string) bool { return slices.Contains(traits, trait) },
		Data:   gateData{Guests: map[string]guest{}, Badges: map[string]bool{}},
		byHall: map[string]map[string]struct{}{}, cache: map[string]bool{}, used: map[string]bool{}}
}

func (g *gate) Apply(l *raft.Log) any {
	op, name, _ := strings.Cut(string(l.Data), " ")
	if g.has("clutter") {
		g.observe(name)
	}
	if op != "revoke" || !g.has("stale-snapshot") {
		g.encoded = nil
	}

	switch op {
	case "enter":
		if g.used[name] {
			return "turned away"
		}
		if g.has("forgets-tickets") {
			g.used[name] = true
		}
		g.Data.Guests[name] = guest{Note: json.RawMessage(`"here"`)}
		g.index(name)
	case "reserve":
		g.Data.Guests[name] = guest{} // Restore makes its note "null"
		g.index(name)
	case "leave":
		delete(g.Data.Guests, name)
		if !g.has("stale-member") {
			delete(g.byHall[name[:1]], name)
		}
	case "grant":
		g.Data.Badges[name] = true
	case "revoke":
		delete(g.Data.Badges, name)
	}
	return "done"
}

func (g *gate) observe(name string) {
	if g.cache[name] {
		g.stats.hits++
		g.north.turns++
	} else {
		g.stats.misses++
		g.south.turns++
	}
	g.cache[name] = true
	g.last.Path = name
}

func (g *gate) index(name string) {
	if !g.has("clutter") {
		return
	}
	if g.byHall[name[:1]] == nil {
		g.byHall[name[:1]] = map[string]struct{}{}
	}
	g.byHall[name[:1]][name] = struct{}{}
}

func (g *gate) Snapshot() (raft.FSMSnapshot, error) {
	if g.encoded != nil {
		return gateSnapshot(g.encoded), nil
	}

	saved := gateData{Guests: maps.Clone(g.Data.Guests), Badges: g.Data.Badges}
	for name := range saved.Guests {
		if g.has("drops-notes") {
			saved.Guests[name] = guest{}
		}
	}
	data, err := json.Marshal(saved)
	if g.has("reuses-snapshot") {
		g.encoded = data
	}
	return gateSnapshot(data), err
}

func (g *gate) Restore(r io.ReadCloser) error {
	var data gateData
	if g.has("merges") {
		data = g.Data
	}
	if err := json.NewDecoder(r).Decode(&data); err != nil {
		return err
	}

	g.Data = data
	g.encoded = nil
	clear(g.used)
	clear(g.byHall)
	if !g.has("stale-cache") {
		clear(g.cache)
	}
	for name := range data.Guests {
		g.index(name)
	}
	return nil
}

type gateSnapshot []byte

func (gateSnapshot) Release() {}

func (s gateSnapshot) Persist(sink raft.SnapshotSink) error {
	_, err := sink.Write(s)
	return err
}
