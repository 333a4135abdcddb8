package httpapi

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// maxCachedPrograms bounds a programCache.
const maxCachedPrograms = 256

// goProgram is the interface of one version of a Go package. It is immutable.
type goProgram struct {
	*candid.Description
	did string
	// invariants has the exported names of those methods.
	invariants []string
}

func newGoProgram(d *candid.Description, did string) *goProgram {
	p := &goProgram{Description: d, did: did}
	queries := slices.DeleteFunc(p.sorted(), func(method string) bool { return !isQuery(d.Methods[method]) })
	p.invariants = appproperty.Find(appproperty.Exports{Queries: queries}, d).Invariants
	return p
}

// sorted returns the exported names of the methods.
func (p *goProgram) sorted() []string { return slices.Sorted(maps.Keys(p.Methods)) }

// programCache holds parsed interfaces by their text, so an upgrade cannot make an entry stale.
type programCache struct {
	mu     sync.Mutex
	parsed map[string]*goProgram
}

// lookup returns the interface of the named canister in m's newest state. Its error is a *wire.StatusError.
func (c *programCache) lookup(m Machine, name string) (*goProgram, error) {
	did, found := m.Interface(name)
	if !found {
		return nil, notFound("there is no program %.100q: GET /v2/json lists them", name)
	}
	if !metadata.IsInterface(did) {
		return nil, notFound("%q is not a Go package, so it takes no JSON: send it bytes below /v1/canisters", name)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.parsed[did]; p != nil {
		return p, nil
	}
	d, err := candid.Parse(did)
	if err != nil {
		return nil, notFound("the list of methods in the module of %q is invalid: build it again", name)
	}
	if c.parsed == nil || len(c.parsed) >= maxCachedPrograms {
		c.parsed = map[string]*goProgram{}
	}
	c.parsed[did] = newGoProgram(d, did)
	return c.parsed[did], nil
}

func notFound(format string, args ...any) error {
	return &wire.StatusError{Code: http.StatusNotFound, Err: fmt.Errorf(format, args...)}
}

// goCall is a call of a Go program's method, as its module takes it.
type goCall struct {
	program *goProgram
	method  string
	arg     []byte
}

// newCall returns a call without its argument. method may be spelled as in Go. The error is a *wire.StatusError.
func (p *goProgram) newCall(method string) (goCall, error) {
	call := goCall{program: p, method: method}
	if p.Methods[method] == nil {
		call.method = metadata.ExportedName(method)
	}
	if p.Methods[call.method] == nil {
		return goCall{}, notFound("the program has no method %.100q: it has %s", method,
			metadata.NamesOfInterface(p.did).Join(p.sorted()))
	}
	return call, nil
}

func argumentsTooLarge(limit uint64) error {
	return &wire.StatusError{Code: http.StatusRequestEntityTooLarge,
		Err: fmt.Errorf("the arguments take more than the %d bytes that are allowed (limit ArgBytes)", limit)}
}

func entryTooLarge(limit uint64) error {
	return &wire.StatusError{Code: http.StatusRequestEntityTooLarge, Err: fmt.Errorf("the entry is sent in base64, "+
		"and then takes more than the %d bytes that are allowed (limit ArgBytes)", limit)}
}

func isQuery(m *candid.Method) bool { return slices.Contains(m.Modes, "query") }
